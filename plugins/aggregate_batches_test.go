//go:build !race

package plugins_test

import (
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/wasm/pipeline"
	"github.com/wasmill/wasmill/wasm/state"
)

// configure sets stages of aggregate. Each passes its bound to the next.
func (w *twins) configure(configs ...string) {
	w.t.Helper()
	var stages []pipeline.StageSpec
	for _, config := range configs {
		stages = append(stages, pipeline.StageSpec{
			ComparesKeys: true, Config: json.RawMessage(config), Counters: []string{"late"},
			ClosesWindows: true, Timing: pipeline.Timing{Known: true, OnlyTimers: !strings.Contains(config, "updates")},
		})
	}
	w.compile("aggregate", stages...)
}

// traffic makes purchases of many groups and users. One in rarely is late, invalid, large or spelled unusually.
type traffic struct {
	rng            *rand.Rand
	at             int64
	groups, rarely int
}

func (s *traffic) batch(size int) []record.Record {
	records := make([]record.Record, size)
	for i := range records {
		s.at += int64(s.rng.IntN(8) / 7)
		group, at := fmt.Sprint(s.rng.IntN(s.groups)*s.rng.IntN(2)), s.at-s.rng.Int64N(3)
		user := fmt.Sprintf("%0*d", 1+s.rng.IntN(2)*15+s.rng.IntN(8)/7, s.rng.IntN(300)*s.rng.IntN(2))
		amount := []string{"null", "1", "-2.5", fmt.Sprint(s.rng.IntN(300))}[s.rng.IntN(4)]
		odd := s.rng.IntN(7 * s.rarely)
		switch odd {
		case 0:
			at -= s.rng.Int64N(60)
		case 1:
			amount = `"text"`
		case 2:
			user = strings.Repeat("x", 20_000)
		case 3:
			group += ".0"
		case 4:
			group = `"` + group + `.0"`
		}
		value := fmt.Appendf(nil, `{"group":%s,"user":%q,"price":%d,"amount":%s}`, group, user, s.rng.IntN(50), amount)
		if odd == 5 {
			value = nil
		}
		records[i] = record.Record{Key: []byte(group), Timestamp: at, Value: value}
	}
	return records
}

func TestAggregateDoesNotDependOnBatches(t *testing.T) {
	load(t, "aggregate", `{}`) // keeps the module compiled
	all := aggregations()
	for i, a := range all {
		for seed := range (*aggregateSeeds + 2) / 3 {
			t.Run(fmt.Sprintf("%d/seed=%d", i, seed), func(t *testing.T) {
				rng, held := rand.New(rand.NewPCG(seed, uint64(i))), seed%2 == 0
				w, s := newTwins(t, held), traffic{rng, 100, []int{3, 40, 5000}[rng.IntN(3)], []int{5, 100}[rng.IntN(2)]}
				for round := range 3 {
					if a.grace = rng.Int64N(3) * 10; round > 0 && rng.IntN(2) == 0 { // open windows get other totals
						a.computing = all[rng.IntN(5)].computing
					}
					setting := []string{`"late":"drop"`, `"by":"value.group"`, `"by":"value.group","late":"route","late_topic":"late"`}[rng.IntN(3)]
					w.configure("{" + setting + "," + a.config()[1:])
					for range 2 {
						w.decodes, w.leave = rng.IntN(3) == 0, []func(*pipeline.Leaving) error{nil, refuseSome}[rng.IntN(2)]
						w.send(s.batch(1 + rng.IntN(300)))
						w.tick(state.Tick{Watermark: s.at - 5})
					}
				}
				if w.tick(lastTick); w.results == 0 {
					t.Error("no results")
				}
			})
		}
	}
}

func TestAggregateSharesWorkInBatches(t *testing.T) {
	load(t, "aggregate", `{}`)
	for _, c := range []struct {
		configs []string
		groups  int
		savings float64
	}{
		{[]string{`{"size":"1h","fields":["price"]}`}, 3, 0.5},
		{[]string{`{"size":"1h","fields":["price"]}`}, 100_000, 1}, // more groups than stay open
		{[]string{`{"size":"1h","distinct":["user","price"]}`}, 1, 0.7},
		{[]string{`{"gap":"1h","grace":"5ms"}`}, 3, 0.5},
		{[]string{`{"size":"1h","top_groups":1}`}, 3, 0.5},
		{[]string{`{"size":"1h","emit":"updates"}`}, 3, 0.7},
		{[]string{`{"fields":["price"]}`}, 3, 0.7},
		{[]string{`{"size":"20ms","grace":"5ms","emit":"updates"}`, `{"gap":"30ms","grace":"5ms","fields":["count"]}`}, 3, 0.9},
	} {
		w, s := newTwins(t, false), traffic{rand.New(rand.NewPCG(1, 2)), 100, c.groups, math.MaxInt32}
		w.configure(c.configs...)
		for range 4 {
			w.send(s.batch(700))
		}
		if w.tick(lastTick); w.savings() > c.savings || w.results == 0 {
			t.Errorf("%s: %d results; batches take %.2f of the fuel, want at most %.2f", c.configs, w.results, w.savings(), c.savings)
		}
	}
}
