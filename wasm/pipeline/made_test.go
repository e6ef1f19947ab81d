package pipeline

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/wasm/abi"
	"github.com/wasmill/wasmill/wasm/engine"
	"github.com/wasmill/wasmill/wasm/state"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

// fillerModule returns a module that stores a number of new four-byte keys with empty values in each call.
func fillerModule(keysPerCall int32) []byte { return writerModule(keysPerCall, 1) }

// writerModule is fillerModule with a step from one key to the next.
func writerModule(keysPerCall, step int32) []byte {
	const key, none, left = 8, 32, 2
	m := wasmtest.New().Data(none, string(wasmtest.Answer()))
	f := abi.HostFunctions[slices.IndexFunc(abi.HostFunctions, func(f abi.Function) bool { return f.Name == abi.ImportStatePut })]
	put := m.Import(abi.ImportModule, f.Name, f.Params, f.Results)
	m.Func(abi.ExportAlloc, wasmtest.I32, wasmtest.I32, 0, func(c *wasmtest.Code) { c.I32(1024) })
	m.Func(abi.ExportProcess, wasmtest.I32+wasmtest.I32, wasmtest.I64, 1, func(c *wasmtest.Code) {
		c.I32(keysPerCall).Set(left).Block().Loop().Get(left).Eqz().BrIf(1)
		c.I32(key).I32(key).Load32(0).I32(step).Add().Store32(0)
		c.I32(key).I32(4).I32(0).I32(0).I64(0).Call(put)
		c.Get(left).I32(1).Sub().Set(left).Br(0).End().End()
		c.I64(none<<32 | 16)
	})
	return m.Bytes()
}

// Each input would add more than 50 MiB to the next checkpoint.
func TestARunIsSplitBeforeItOverfillsACheckpoint(t *testing.T) {
	for name, c := range map[string]struct {
		keysPerCall int32
		timers      int
	}{"tiny keys": {keysPerCall: 100_000}, "fired timers": {timers: 14_000}} {
		t.Run(name, func(t *testing.T) {
			f, table := newFixture(t, nil), state.NewTable(nil, state.Usage{})
			for n := range c.timers {
				table.Stage("f").SetTimer(fmt.Appendf(nil, "%*d", abi.MaxStateKeyBytes, n), 0)
			}
			stage := StageSpec{Module: "f", Hash: f.shelf.put(fillerModule(c.keysPerCall)), Limits: engine.Limits{FuelPerRecord: 1e9}}
			in := input(slices.Repeat([]string{"v"}, 32)...)
			in.MaySplit = true
			ctx := WithState(t.Context(), &State{Table: table, Begin: math.MinInt64, End: math.MaxInt64})
			if err := f.compile(t, abi.PlaceDerivation, stage).Run(ctx, in, new(Result)); !errors.Is(err, ErrSplit) {
				t.Errorf("the run returned %v", err)
			}
		})
	}
}

func TestThePartsOfOneRecordCannotOverfillACheckpoint(t *testing.T) {
	const parts, fitting = 23, 21 // each adds 2.4 MB
	f := newFixture(t, nil)
	p := f.compile(t, abi.PlaceDerivation,
		StageSpec{Module: "copies", Hash: f.shelf.put(wasmtest.Copies(parts))},
		StageSpec{Module: "f", Hash: f.shelf.put(fillerModule(100_000)), Limits: engine.Limits{FuelPerRecord: 1e9}, OnError: abi.OnErrorDrop})
	table, out := state.NewTable(nil, state.Usage{}), new(Result)
	if err := p.Run(WithState(t.Context(), &State{Table: table, Begin: math.MinInt64, End: math.MaxInt64}), input("v"), out); err != nil {
		t.Fatal(err)
	}
	if calls := table.Usage().Keys / 100_000; calls != fitting || len(out.Faults) == 0 || !strings.Contains(out.Faults[0].Message, "changes of state") {
		t.Errorf("%d parts have changed the state; faults: %+v", calls, out.Faults)
	}
}

func TestRepeatedChangesOfAKeyDoNotCountAsFraming(t *testing.T) {
	const parts = 30 // they write 24 MB; with framing for each change, it would be 72 MB
	f := newFixture(t, nil)
	p := f.compile(t, abi.PlaceDerivation,
		StageSpec{Module: "copies", Hash: f.shelf.put(wasmtest.Copies(parts))},
		StageSpec{Module: "f", Hash: f.shelf.put(writerModule(100_000, 0)), Limits: engine.Limits{FuelPerRecord: 1e9}})
	s, out := &State{Table: state.NewTable(nil, state.Usage{}), Begin: math.MinInt64, End: math.MaxInt64}, new(Result)
	if err := p.Run(WithState(t.Context(), s), input("v"), out); err != nil || len(out.Faults) > 0 {
		t.Errorf("%v; faults: %+v", err, out.Faults)
	}
}

func TestTimersWaitRatherThanOverfillACheckpoint(t *testing.T) {
	const timers = 20 // each adds 2.4 MB; all are within maxTimerBytes
	f, table := newFixture(t, nil), state.NewTable(nil, state.Usage{})
	for n := range timers {
		table.Stage("f").SetTimer([]byte{byte(n)}, 0)
	}
	stage := StageSpec{Module: "f", Hash: f.shelf.put(fillerModule(100_000)), Limits: engine.Limits{FuelPerRecord: 1e9}}
	p, ctx := f.compile(t, abi.PlaceDerivation, stage), WithState(t.Context(), &State{Table: table, Begin: math.MinInt64, End: math.MaxInt64})
	for _, remain := range []bool{true, false} {
		var out Result
		if err := p.Run(ctx, input("v"), &out); err != nil || len(out.Faults) > 0 {
			t.Fatalf("%v; faults: %+v", err, out.Faults)
		}
		if got := table.Stage("f").NextTimer() != math.MaxInt64; got != remain {
			t.Errorf("timers remain: %t, want %t", got, remain)
		}
	}
}
