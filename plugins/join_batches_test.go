//go:build !race

package plugins_test

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/wasm/pipeline"
	"github.com/wasmill/wasmill/wasm/state"
)

func (w *twins) join(c joining) {
	w.t.Helper()
	w.topic = "a"
	w.compile("join", pipeline.StageSpec{Config: json.RawMessage(c.config()), Counters: []string{"matched", "unmatched", "late"}})
}

// joinTraffic makes records for a join. One in rarely is late, invalid, large or without a key.
type joinTraffic struct{ traffic }

func (s *joinTraffic) batch(size int) []record.Record {
	records := make([]record.Record, size)
	for i := range records {
		s.at += int64(s.rng.IntN(4) / 3)
		j := joined{key: fmt.Sprint(s.rng.IntN(s.groups) * s.rng.IntN(2)), at: s.at, n: s.rng.Int64(), pad: s.rng.IntN(100)}
		records[i] = record.Record{Key: []byte(j.key), Timestamp: j.at, Value: []byte(j.value())}
		switch r := &records[i]; s.rng.IntN(6 * s.rarely) {
		case 0:
			r.Timestamp -= s.rng.Int64N(300)
		case 1:
			r.Value = []byte("{")
		case 2:
			r.Value = []byte(joined{pad: 4000 + j.pad}.value())
		case 3:
			r.Key = nil
		case 4:
			r.Value = nil
		case 5:
			r.Value = []byte(`{"price":49}`)
		}
	}
	return records
}

func TestJoinDoesNotDependOnBatches(t *testing.T) {
	t.Parallel()
	for seed := range uint64(24) {
		r := rand.New(rand.NewPCG(seed, 2))
		w, s := newTwins(t, seed%8 > 0), joinTraffic{traffic{r, 1000, []int{3, 40, 5000}[r.IntN(3)], []int{5, 100}[r.IntN(2)]}}
		kind, unique := []string{"inner", "left", "right", "full"}[seed%4], []string{"", "", "", "", "a", "b"}[seed/4]
		w.join(joining{kind, r.Int64N(2) * 100, 100, r.Int64N(2) * 20, -1, unique})
		for round := range 10 {
			w.topic, w.decodes, w.leave = "b", r.IntN(3) == 0, []func(*pipeline.Leaving) error{nil, refuseSome}[r.IntN(2)]
			size := 1 + r.IntN(700)
			if round%2 == 0 {
				w.topic, size = "a", 1+r.IntN(20)
			}
			w.send(s.batch(size))
			w.tick(state.Tick{Watermark: s.at - 50})
		}
		if w.tick(lastTick); w.results == 0 {
			t.Errorf("seed %d has no results", seed)
		}
	}
}

func TestJoinSharesWorkInBatches(t *testing.T) {
	t.Parallel()
	for keys, savings := range map[int]float64{3: 0.5, 100_000: 0.8} { // more keys than a call keeps
		w, s := newTwins(t, true), joinTraffic{traffic{rand.New(rand.NewPCG(1, 2)), 1000, keys, 1 << 20}}
		w.join(joining{"inner", 0, 100_000, 0, -1, ""})
		w.send(s.batch(4))
		for w.topic = "b"; w.offset < 3000; {
			w.send(s.batch(1000))
		}
		if w.savings() > savings || w.results == 0 {
			t.Errorf("%d keys: %d results; batches take %.2f of the fuel, want at most %.2f", keys, w.results, w.savings(), savings)
		}
	}
}
