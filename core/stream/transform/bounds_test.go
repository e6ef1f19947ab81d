package transform

import (
	"crypto/sha256"
	"fmt"
	"math"
	"slices"
	"testing"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/plugins"
	"github.com/wasmill/wasmill/wasm/abi"
	"github.com/wasmill/wasmill/wasm/pipeline"
	"github.com/wasmill/wasmill/wasm/state"
)

// twoWindows counts the results of windows of 10 ms, with a grace period of 100 ms, in windows of 30 ms.
type twoWindows struct {
	*pipeline.Pipeline
	t     *testing.T
	state pipeline.State
}

func newTwoWindows(t *testing.T, l *Loader, held bool, timerBytes int) *twoWindows {
	wasm, err := plugins.Module("aggregate")
	if err != nil {
		t.Fatal(err)
	}
	hash := fmt.Sprintf("%x", sha256.Sum256(wasm))
	first := pipeline.StageSpec{Module: "aggregate", Version: 1, Hash: hash, Timing: pipeline.Timing{Known: true, OnlyTimers: true}}
	second := first
	first.Config, first.Timing.Delay, first.TimerBytes = []byte(`{"size":"10ms","grace":"100ms"}`), 100, timerBytes
	second.Config = []byte(`{"size":"30ms"}`)
	spec := pipeline.Spec{Name: "p", Place: abi.PlaceDerivation, Stages: []pipeline.StageSpec{first, second}}
	p, err := pipeline.Compile(t.Context(), l.Engine, modules{hash: wasm}, spec)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(p.Close)
	return &twoWindows{p, t, pipeline.State{Table: state.NewTable(nil, state.Usage{}), End: math.MaxInt64, Held: held}}
}

// run takes a tick, or else records at some times. It returns the results, each after the time of its source.
func (w *twoWindows) run(tick *state.Tick, times ...int64) (results []string) {
	w.t.Helper()
	in, out := pipeline.Input{Place: abi.PlaceDerivation}, new(pipeline.Result)
	for i, at := range times {
		in.Records = append(in.Records, record.Record{Timestamp: at, OffsetDelta: int32(i), Value: []byte("{}")})
	}
	if w.state.Tick = tick; tick != nil {
		in.Records = []record.Record{{}}
	}
	if err := w.Run(pipeline.WithState(w.t.Context(), &w.state), in, out); err != nil || len(out.Faults) > 0 {
		w.t.Fatal(err, out.Faults)
	}
	for _, e := range out.Own {
		results = append(results, fmt.Sprintf("%d %s", in.Records[e.Source].Timestamp, e.Value))
	}
	return results
}

func TestBounds(t *testing.T) {
	l := newLoader(t)
	const three, one = ` {"start":0,"end":30,"count":3}`, ` {"start":120,"end":150,"count":1}`
	for limit, want := range map[int][]string{0: {"131" + three, "250" + one}, 1: {"133" + three, "250" + one}} {
		times := []int64{0, 10, 20, 131, 132, 133, 249, 250}
		for size := 1; size <= len(times); size++ {
			w := newTwoWindows(t, l, false, limit)
			var got []string
			for batch := range slices.Chunk(times, size) {
				got = append(got, w.run(nil, batch...)...)
			}
			if !slices.Equal(got, want) {
				t.Errorf("timer limit %d, batches of %d: %q, want %q", limit, size, got, want)
			}
		}
	}

	w := newTwoWindows(t, l, true, 0)
	w.run(nil, 0)
	w.run(&state.Tick{Watermark: 110})
	if table := w.state.Table; w.OutputBound(table) != 10 || w.Fires(table, state.Tick{Watermark: 129}) || !w.Fires(table, state.Tick{Watermark: 130}) {
		t.Errorf("the bound is %d, or the second window is not due at 130", w.OutputBound(table))
	}

	w = newTwoWindows(t, l, true, 1) // the wall clock must not pass the results of overdue timers
	w.run(nil, 0, 10, 20)
	w.run(&state.Tick{Watermark: 110})
	got := w.run(&state.Tick{Idle: true, Elapsed: 1000})
	if got = append(got, w.run(&state.Tick{})...); !slices.Equal(got, []string{"0" + three}) {
		t.Errorf("after overdue timers: %q", got)
	}
}
