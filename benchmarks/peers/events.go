package main

import (
	"fmt"
	"math/rand/v2"
	"strconv"
)

// The input of every job is the same endless sequence of JSON events. Event n has the key n % keyCount and, apart from
// its id, the content n % shapeCount. All events of a key therefore have the same fate in a job.
const (
	keyCount   = 100_000
	shapeCount = 10_000
	keyPrefix  = "user-"
)

// shape is an event from after its id to its end.
type shape struct {
	plain, redacted []byte
	heartbeat, eu   bool
}

// events generates the input and the expected output. It is read-only and safe for concurrent use.
type events struct {
	shapes []shape
	keys   [][]byte
	index  []int // of a key in keys, by the number in its name
}

func newEvents() *events {
	rng := rand.New(rand.NewPCG(1, 1))
	e := &events{index: make([]int, keyCount)}
	for k, number := range rng.Perm(keyCount) { // sorted keys would flatter a state store
		e.keys, e.index[number] = append(e.keys, fmt.Appendf(nil, "%s%06d", keyPrefix, number)), k
	}
	for range shapeCount {
		e.shapes = append(e.shapes, newShape(rng))
	}
	return e
}

func newShape(rng *rand.Rand) shape {
	pick := func(from ...string) string { return from[rng.IntN(len(from))] }
	kind, region := pick("purchase", "purchase", "refund", "checkout", "heartbeat"), pick("eu", "us", "apac")
	first, last := pick("Ann", "Bjorn", "Chidi", "Dolores", "Emi"), pick("Adams", "Berg", "Costa", "Dubois", "Endo")
	head := fmt.Sprintf(`,"type":%q,"at":%d,"user":{"name":"%s %s","email":`,
		kind, 1767225600000+rng.IntN(1e9), first, last)
	tail := fmt.Sprintf(`,"region":%q,"total":%d.%02d,"items":[{"sku":"A-%05d","qty":%d},{"sku":"B-%05d","qty":%d}],`+
		`"session":"%016x","agent":%q}`,
		region, rng.IntN(500), rng.IntN(100), rng.IntN(1e5), 1+rng.IntN(5), rng.IntN(1e5), 1+rng.IntN(5), rng.Uint64(),
		pick("shop-ios/7.2.1", "shop-android/7.1.9", "Mozilla/5.0 (X11; Linux x86_64) Firefox/140.0"))
	with := func(email, card string) []byte { return fmt.Appendf(nil, `%s%q},"card":%q%s`, head, email, card, tail) }
	email, card := fmt.Sprintf("%s.%s%d@example.org", first, last, rng.IntN(1000)), fmt.Sprintf("4%015d", rng.Int64N(1e15))
	return shape{with(email, card), with("[redacted]", "[redacted]"), kind == "heartbeat", region == "eu"}
}

func (e *events) shape(n int) *shape { return &e.shapes[n%shapeCount] }

func (e *events) key(n int) []byte { return e.keys[n%keyCount] }

// keyIndex returns the number of the first event with a key.
func (e *events) keyIndex(key []byte) (int, bool) {
	if len(key) <= len(keyPrefix) {
		return 0, false
	}
	number, err := strconv.Atoi(string(key[len(keyPrefix):]))
	if err != nil || number < 0 || number >= keyCount {
		return 0, false
	}
	k := e.index[number]
	return k, string(e.keys[k]) == string(key)
}

// appendEvent appends the event with the id n and the rest of a shape.
func appendEvent(dst []byte, n int, rest []byte) []byte {
	return append(strconv.AppendInt(append(dst, `{"id":`...), int64(n), 10), rest...)
}
