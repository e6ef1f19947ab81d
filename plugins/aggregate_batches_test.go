//go:build !race

package plugins_test

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/wasm/abi"
	"github.com/wasmill/wasmill/wasm/pipeline"
	"github.com/wasmill/wasmill/wasm/state"
)

// twins runs the same records through a pipeline in batches, which aggregate may absorb, and one by one.
type twins struct {
	t       *testing.T
	stages  [2]*pipeline.Pipeline
	states  [2]pipeline.State
	offset  int64
	results int
	decodes bool
}

func newTwins(t *testing.T, held bool) *twins {
	w := &twins{t: t}
	for i := range w.states {
		w.states[i] = pipeline.State{Table: state.NewTable(nil, state.Usage{}), End: math.MaxInt64, Held: held, Keys: &map[string][]byte{"1": []byte("2")}}
	}
	return w
}

// renaming is a codec that changes each value, and fails on the price 49.
type renaming struct{ pipeline.Codec }

func (renaming) Decode(dst, value []byte) ([]byte, error) {
	if bytes.Contains(value, []byte(`"price":49`)) {
		return nil, errors.New("cannot decode")
	}
	return append(dst, bytes.Replace(value, []byte(`"user":"`), []byte(`"user":"u`), 1)...), nil
}

func (renaming) Close() {}

func (w *twins) codec(context.Context) pipeline.Codec {
	if w.decodes {
		return renaming{}
	}
	return nil
}

// configure sets stages of aggregate. Each passes its bound to the next.
func (w *twins) configure(configs ...string) {
	w.t.Helper()
	wasm, spec := moduleOf(w.t, "aggregate"), pipeline.Spec{Name: "test", Topic: "test", Place: abi.PlaceDerivation}
	for _, config := range configs {
		spec.Stages = append(spec.Stages, pipeline.StageSpec{
			ComparesKeys: true, OptionalCodec: w.codec,
			Module: "aggregate", Hash: fmt.Sprintf("%x", sha256.Sum256(wasm)), Config: json.RawMessage(config), Counters: []string{"late"},
			ClosesWindows: true, Timing: pipeline.Timing{Known: true, OnlyTimers: !strings.Contains(config, "updates")},
		})
	}
	for i := range w.stages {
		p, err := pipeline.Compile(w.t.Context(), shared, moduleSource(wasm), spec)
		if err != nil {
			w.t.Fatal(err)
		}
		w.t.Cleanup(p.Close)
		w.stages[i] = p
	}
}

// run describes what becomes of each record.
func (w *twins) run(twin int, offset int64, records []record.Record) []string {
	w.t.Helper()
	var result pipeline.Result
	for i := range records {
		records[i].OffsetDelta = int32(i)
	}
	in := pipeline.Input{Topic: "test", BaseOffset: offset, Records: records}
	if err := w.stages[twin].Run(pipeline.WithState(w.t.Context(), &w.states[twin]), in, &result); err != nil {
		w.t.Fatal(err)
	}
	texts := make([]string, len(records))
	for i := range texts {
		texts[i] = fmt.Sprintf("outcome %d, %+v", result.Outcome(i), result.Verdicts[i])
	}
	for _, e := range slices.Concat(result.Own, result.Routed) {
		texts[e.Source] += fmt.Sprintf(" > %s %d %s %s", e.Topic, e.Timestamp, e.Key, e.Value)
		w.results++
	}
	return texts
}

func (w *twins) send(records []record.Record) {
	w.t.Helper()
	for i, got := range w.run(0, w.offset, records) {
		if want := w.run(1, w.offset, records[i:i+1])[0]; got != want {
			w.t.Fatalf("record %d:\nin a batch: %.500s\nalone:      %.500s", w.offset, got, want)
		}
		w.offset++
	}
	got, want := maps.Collect(w.states[0].Table.Changes()), maps.Collect(w.states[1].Table.Changes())
	for _, key := range slices.Concat(slices.Collect(maps.Keys(got)), slices.Collect(maps.Keys(want))) {
		if string(got[key]) != string(want[key]) {
			w.t.Fatalf("before record %d, the state under %q:\nin batches: %.500q\nalone:      %.500q", w.offset, key, got[key], want[key])
		}
	}
}

func (w *twins) tick(tick state.Tick) {
	w.t.Helper()
	w.states[0].Tick, w.states[1].Tick = &tick, &tick
	w.send(make([]record.Record, 1))
	w.states[0].Tick, w.states[1].Tick = nil, nil
}

var lastTick = state.Tick{Idle: true, Elapsed: math.MaxInt32}

// savings returns the fuel of the last stage in batches, relative to that for single records.
func (w *twins) savings() float64 {
	last := w.stages[0].StageCount() - 1
	return float64(w.stages[0].Stats()[last].Fuel) / float64(w.stages[1].Stats()[last].Fuel)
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
						a.computing = all[rng.IntN(4)].computing
					}
					setting := []string{`"late":"drop"`, `"by":"value.group"`, `"by":"value.group","late":"route","late_topic":"late"`}[rng.IntN(3)]
					w.configure("{" + setting + "," + a.config()[1:])
					for range 2 {
						w.decodes = rng.IntN(3) == 0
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

func TestAggregateAbsorbsBatches(t *testing.T) {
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
		{[]string{`{"size":"1h","emit":"updates"}`}, 3, 1.05},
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
