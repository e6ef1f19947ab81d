package engine

import (
	"errors"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/wasm/abi"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

func TestFuelGrowsWithTheRecord(t *testing.T) {
	const fuel = 1_000_000
	e, _ := newEngine(t, Options{})
	wasm := wasmtest.With(wasmtest.Parts{Memory: [2]int{64, 0}, Process: forever})
	p := newPool(t, e, wasm, PoolOptions{Limits: Limits{FuelPerRecord: fuel}})
	large := strings.Repeat("x", 10*abi.FuelRecordBytes)
	for name, c := range map[string]struct {
		values []string
		times  int64
	}{"small": {[]string{"a"}, 1}, "large": {[]string{large}, 10}, "batch": {[]string{large, "a"}, 1}} {
		var use Usage
		_, err := p.Process(t.Context(), batch(c.values...), &use, nil, nil)
		if out, ok := errors.AsType[*OutOfFuelError](err); !ok || out.Limit/fuel != c.times || use.Fuel/fuel != c.times {
			t.Errorf("%s: %v after %d units, want %d times the stage's fuel", name, err, use.Fuel, c.times)
		}
		if use.Endless/fuel != 1 {
			t.Errorf("%s: %d units count against the batch", name, use.Endless)
		}
	}
	for _, limit := range []int64{abi.MostFuel / 2, abi.MostFuel} {
		if got := limit + extraFuel(limit, 1, 16<<20); got != abi.MostFuel {
			t.Errorf("a limit of %d grows to %d", limit, got)
		}
	}
}

func TestTheMemoryLimitIsNamed(t *testing.T) {
	const most = 8 << 20
	e, _ := newEngine(t, Options{MaxMemoryBytes: most})
	for _, c := range []struct {
		limit int64
		pages int32
		want  string
	}{
		{1 << 20, 20, "the module reached its memory limit of 1048576 bytes; raise the stage's memory_bytes"},
		{most, 1000, "the module reached its memory limit of 8388608 bytes; raise the stage's memory_bytes"},
		{most, 20, "unreachable"},
	} {
		wasm := wasmtest.With(wasmtest.Parts{Process: func(code *wasmtest.Code) { code.I32(c.pages).MemoryGrow().Drop().Unreachable() }})
		_, err := process(newPool(t, e, wasm, PoolOptions{Limits: Limits{MemoryBytes: c.limit}}), batch("a"))
		if guest, ok := errors.AsType[*GuestError](err); !ok || guest.Reason() != c.want {
			t.Errorf("%d more pages with a limit of %d: %v, want %s", c.pages, c.limit, err, c.want)
		}
	}
}
