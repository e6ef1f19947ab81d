//go:build !race

package plugins_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"maps"
	"math"
	"slices"
	"testing"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/sdk/conformance"
	"github.com/wasmill/wasmill/wasm/abi"
	"github.com/wasmill/wasmill/wasm/pipeline"
	"github.com/wasmill/wasmill/wasm/state"
)

// twins runs the same records through a pipeline in batches, which lead to calls with several records, and one by one.
type twins struct {
	t       *testing.T
	stages  [2]*pipeline.Pipeline
	states  [2]pipeline.State
	offset  int64
	results int
	decodes bool
	topic   string
	leave   func(*pipeline.Leaving) error // may be nil
}

func newTwins(t *testing.T, held bool) *twins {
	w := &twins{t: t, topic: "test"}
	for i := range w.states {
		w.states[i] = pipeline.State{Table: state.NewTable(nil, state.Usage{}), End: math.MaxInt64, Held: held, Keys: &map[string][]byte{"1": []byte("2")}}
	}
	return w
}

// renaming is a codec that changes each value, and fails on the price 49.
type renaming struct{}

func (renaming) Decode(dst, value []byte) ([]byte, error) {
	if bytes.Contains(value, []byte(`"price":49`)) {
		return nil, errors.New("cannot decode")
	}
	return append(dst, bytes.Replace(value, []byte(`"user":"`), []byte(`"user":"u`), 1)...), nil
}

func (renaming) Encode(made, _ []byte) ([]byte, error) { return made, nil }

func (renaming) Close() {}

func (w *twins) codec(context.Context) pipeline.Codec {
	if w.decodes {
		return renaming{}
	}
	return nil
}

// compile sets stages of a plugin.
func (w *twins) compile(plugin string, stages ...pipeline.StageSpec) {
	w.t.Helper()
	wasm := moduleOf(w.t, plugin)
	for i := range stages {
		stages[i].Module, stages[i].Hash, stages[i].OptionalCodec = plugin, conformance.Hash(wasm), w.codec
	}
	for i := range w.stages {
		p, err := pipeline.Compile(w.t.Context(), shared, moduleSource(wasm), pipeline.Spec{Name: "test", Topic: w.topic, Place: abi.PlaceDerivation, Stages: stages})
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
	in := pipeline.Input{Topic: w.topic, BaseOffset: offset, Records: records, Leave: w.leave}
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

// refuseSome fails about one output in a hundred.
func refuseSome(l *pipeline.Leaving) error {
	if crc32.ChecksumIEEE(l.Value)%100 == 0 {
		return errors.New("refused")
	}
	return nil
}
