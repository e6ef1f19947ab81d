package main

import (
	"fmt"
	"math/rand/v2"
	"strconv"
)

// The input of every job is the same endless sequence of events. Event n has the key n % keyCount and, apart from
// its id, the content n % shapeCount. All events of a key therefore have the same fate in a job.
const (
	keyCount   = 100_000
	shapeCount = 10_000
	keyPrefix  = "user-"
	keyBytes   = len(keyPrefix) + 6

	// Key k has the number k * keyStride modulo keyCount, because sorted keys would flatter a state store.
	keyStride, keyStrideInverse = 61_803, 46_467
)

// shape is an event from after its id to its end.
type shape struct {
	plain, redacted []byte
	heartbeat, eu   bool
}

// events generates the input and the expected output. It is read-only and safe for concurrent use.
type events struct {
	shapes []shape
	keys   []byte // back to back
}

func newEvents() *events {
	e := &events{}
	for k := range int64(keyCount) {
		e.keys = fmt.Appendf(e.keys, "%s%06d", keyPrefix, k*keyStride%keyCount)
	}
	return e.encodedBy(uniformJSON)
}

// encodedBy returns the same events in another encoding.
func (e *events) encodedBy(encode encoding) *events {
	content, layout := rand.New(rand.NewPCG(1, 1)), rand.New(rand.NewPCG(2, 2))
	out := &events{keys: e.keys}
	for range shapeCount {
		o, seed := newOrder(content), layout.Uint64()
		s := shape{heartbeat: o.kind == "heartbeat", eu: o.region == "eu"}
		s.plain = encode(o, rand.New(rand.NewPCG(seed, 0)))
		o.email, o.card, o.isResult = "[redacted]", "[redacted]", true
		s.redacted = encode(o, rand.New(rand.NewPCG(seed, 0)))
		out.shapes = append(out.shapes, s)
	}
	return out
}

// order is the content of an event, without its id.
type order struct {
	kind, name, email, card, region, session, agent string
	at                                              int64
	cents                                           int
	items                                           [2]item
	isResult                                        bool // it is what a job makes of the event
}

type item struct {
	sku string
	qty int
}

func newOrder(rng *rand.Rand) order {
	pick := func(from ...string) string { return from[rng.IntN(len(from))] }
	first, last := pick("Ann", "Bjorn", "Chidi", "Dolores", "Emi"), pick("Adams", "Berg", "Costa", "Dubois", "Endo")
	o := order{
		kind: pick("purchase", "purchase", "refund", "checkout", "heartbeat"), region: pick("eu", "us", "apac"),
		name: first + " " + last, email: fmt.Sprintf("%s.%s%d@example.org", first, last, rng.IntN(1000)),
		card: fmt.Sprintf("4%015d", rng.Int64N(1e15)), session: fmt.Sprintf("%016x", rng.Uint64()),
		agent: pick("shop-ios/7.2.1", "shop-android/7.1.9", "Mozilla/5.0 (X11; Linux x86_64) Firefox/140.0"),
		at:    1767225600000 + rng.Int64N(1e9), cents: rng.IntN(50_000),
	}
	for i := range o.items {
		o.items[i] = item{fmt.Sprintf("%c-%05d", 'A'+i, rng.IntN(1e5)), 1 + rng.IntN(5)}
	}
	return o
}

func (e *events) shape(n int) *shape { return &e.shapes[n%shapeCount] }

func (e *events) key(n int) []byte { return e.keys[n%keyCount*keyBytes:][:keyBytes:keyBytes] }

// keyIndex returns the number of the first event with a key. It reads no table, whose cache misses would slow the
// consumer.
func keyIndex(key []byte) (int, bool) {
	if len(key) != keyBytes || string(key[:len(keyPrefix)]) != keyPrefix {
		return 0, false
	}
	var number int64
	for _, digit := range key[len(keyPrefix):] {
		if digit < '0' || digit > '9' {
			return 0, false
		}
		number = 10*number + int64(digit-'0')
	}
	return int(number * keyStrideInverse % keyCount), number < keyCount
}

// appendEvent appends the event with the id n and the rest of a shape.
func appendEvent(dst []byte, n int, rest []byte) []byte {
	return append(strconv.AppendInt(append(dst, `{"id":`...), int64(n), 10), rest...)
}
