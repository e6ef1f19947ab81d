//go:build !race

package plugins_test

import (
	"encoding/json"
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/record"
)

// countedAtOnce are the windows whose distinct values are inline or in pages.
var countedAtOnce = map[string]aggregation{
	"fixed":  {tumbling, computing{distinct: true}},
	"ranked": {tumbling, computing{distinct: true, topGroups: 2}},
}

// stateSize returns the number of stored values, and the size of the largest.
func (h *aggregateRun) stateSize() (values, largest int) {
	for key, value := range h.state.Table.Changes() {
		if value != nil && strings.HasPrefix(key, "aggregate\x00k") {
			values, largest = values+1, max(largest, len(value))
		}
	}
	return values, largest
}

// Users and amounts have values in common. The sizes lie around the limits of the inline list and of a deletion without steps.
func TestAggregateCountsDistinctValuesInFewKeys(t *testing.T) {
	for name, a := range countedAtOnce {
		for _, size := range []int64{20, 200, 2000, 9000} {
			t.Run(fmt.Sprint(name, size), func(t *testing.T) {
				h, rng := newAggregateRun(t), rand.New(rand.NewPCG(1, uint64(size)))
				h.fuel = 30_000_000
				h.use(a)
				for range 2 * size {
					user := strings.Repeat("x", 40*(rng.IntN(10)/9)) + fmt.Sprint(rng.Int64N(size))
					h.send(purchase{group: "g", user: user, amount: new(rng.Int64N(size))})
				}
				if values, largest := h.stateSize(); values > 3+int(size)/20 || largest > 2048 {
					t.Errorf("the state has %d values of up to %d bytes", values, largest)
				}
				h.expect(a)
			})
		}
	}
}

// pageHash is the hash of docs/formats/state.md for a value of the first eight sets of new totals.
func pageHash(value string) uint32 {
	h := fnv.New32a()
	h.Write([]byte("\x08" + value[:len(value)-1]))
	mixed := (h.Sum32() ^ h.Sum32()>>16) * 0x9e3779b1
	return mixed ^ mixed>>16
}

func TestAggregateBoundsAPageOfCollidingValues(t *testing.T) {
	var users []string
	for i := 0; len(users) < 1500; i++ {
		if user := fmt.Sprint("user", i); pageHash(user)%256 == 0 {
			users = append(users, user)
		}
	}
	for name, a := range countedAtOnce {
		t.Run(name, func(t *testing.T) {
			h := newAggregateRun(t)
			h.use(a)
			for i := range int64(2 * len(users)) {
				h.send(purchase{group: "g", user: users[int(i)%len(users)], amount: new(i)})
			}
			if _, largest := h.stateSize(); largest < 7000 || largest > 8192+64 {
				t.Errorf("the largest value has %d bytes", largest)
			}
			h.expect(a)
		})
	}
}

// With more than eight columns, a value has several entries.
func TestAggregateKeepsItsSetsWhenColumnsMove(t *testing.T) {
	p := newPartition(t, "aggregate")
	var last []string
	for round, columns := range []string{"abcdefghij", "jkcb", "aj"} {
		p.configure(compactJSON(map[string]any{"distinct": strings.Split(columns, "")}))
		for i := range 300 {
			value := map[string]int{}
			for _, column := range columns {
				value[string(column)] = 100*round + i
			}
			last = p.process(record.Record{Key: []byte("g"), Value: []byte(compactJSON(value))})
		}
	}
	if want := `g {"count":900,"distinct":{"a":300,"j":500},"partial":true}`; len(last) != 1 || last[0] != want {
		t.Errorf("got %q, want %s", last, want)
	}
}

// keyedPurchases are the records whose state is in testdata/aggregate-keyed.json. Commit fa0b6a18 wrote it.
var keyedPurchases = []purchase{
	{group: "g", user: "1", amount: new(int64(2))}, {group: "g", user: strings.Repeat("x", 40)}, {group: "idle", user: "1"},
}

// restore loads one of the states in a file, which an earlier version of the plugin has written.
func (p *partition) restore(file, name string) {
	p.t.Helper()
	var states map[string][]struct {
		Key, Value []byte
		Timer      int64
	}
	if text, err := os.ReadFile(file); err != nil || json.Unmarshal(text, &states) != nil {
		p.t.Fatal("cannot read the state: ", err)
	}
	stage := p.state.Table.Stage(p.plugin)
	for _, e := range states[name] {
		if e.Timer != 0 {
			stage.SetTimer(e.Key, e.Timer)
		} else {
			stage.Put(e.Key, e.Value, 0)
		}
	}
}

func TestAggregateContinuesDistinctValuesWithTheirOwnKeys(t *testing.T) {
	for name, a := range countedAtOnce {
		t.Run(name, func(t *testing.T) {
			h := newAggregateRun(t)
			h.restore("testdata/aggregate-keyed.json", name)
			h.accepted = append(h.accepted, keyedPurchases...)
			h.use(a)
			for i := range int64(400) {
				h.send(purchase{group: "g", user: fmt.Sprint(i % 300), amount: new(i % 7)})
				h.send(keyedPurchases[i%2])
			}
			h.expect(a)
		})
	}
}

// A tumbling window leaves new values pending. Other settings must count them.
func TestAggregateCountsPendingValuesAfterAChange(t *testing.T) {
	const before = `{"size":"1h","distinct":["a","b"]}`
	for after, want := range map[string]string{
		before: `"distinct":{"a":1000,"b":3}}`,
		`{"size":"1h","distinct":["b","a"],"emit":"updates"}`: `"distinct":{"b":3,"a":1000}}`,
		`{"size":"1h","distinct":["c","a"]}`:                  `"distinct":{"c":0,"a":1000},"partial":true}`,
		`{"size":"1h","advance":"30m","distinct":["a"]}`:      `"distinct":{"a":1000}}`,
	} {
		p := newPartition(t, "aggregate")
		p.configure(before)
		for i := range 1500 {
			p.process(record.Record{Key: []byte("g"), Value: fmt.Appendf(nil, `{"a":%d,"b":%d}`, (i+500)%1500*2/3, i%3)})
		}
		if stored, _ := p.state.Table.Stage("aggregate").Get([]byte("g@0/3600000")); stored[0] != 3 {
			t.Fatalf("totals of version %d have no pending values", stored[0])
		}
		p.configure(after)
		results := p.process(record.Record{Key: []byte("g"), Value: []byte(`{}`)})
		results = append(results, p.process(record.Record{Key: []byte("h"), Timestamp: 7_200_000, Value: []byte(`{}`)})...)
		if !slices.Contains(results, `g {"start":0,"end":3600000,"count":1501,`+want) {
			t.Errorf("%s: got %q, want %s", after, results, want)
		}
	}
}
