package engine

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/wasm/abi"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

func TestLeakingModuleFailsOnNoRecord(t *testing.T) {
	e, m := newEngine(t, Options{MaxInstances: 1})
	answer := wasmtest.Answer()
	leaking := wasmtest.With(wasmtest.Parts{Memory: [2]int{2, 0}, Data: string(answer), Process: func(c *wasmtest.Code) {
		c.I32(1).MemoryGrow().I32(1).Add().Eqz().If().Unreachable().End()
		c.I64(wasmtest.DataAt<<32 | int64(len(answer)))
	}})
	p := newPool(t, e, leaking, PoolOptions{Limits: Limits{MemoryBytes: 12 * abi.PageSize}})
	for i := range 25 {
		if _, err := process(p, batch("k")); err != nil {
			t.Fatalf("record %d: %v", i, err)
		}
	}
	if m.started != 3 || m.instances != 1 {
		t.Errorf("%d instances were started and %d live", m.started, m.instances)
	}
}

// secondCallTraps is a process function that leaves its instance broken, without taking any memory.
func secondCallTraps(c *wasmtest.Code) {
	c.I32(0).Load8(0).If().Unreachable().End()
	c.I32(0).I32(1).Store8(0).I64(wasmtest.NoActions)
}

func TestEarlierRecordsFailNoLaterOne(t *testing.T) {
	e, _ := newEngine(t, Options{})
	p := newPool(t, e, wasmtest.With(wasmtest.Parts{
		Imports: [][4]string{{abi.ImportModule, abi.ImportLog, i32s + i32s + i32s, ""}},
		Process: func(c *wasmtest.Code) { secondCallTraps(c.I32(1).I32(0).I32(1).Call(0)) },
	}), PoolOptions{})
	for i := range 3 {
		if _, err := process(p, batch("k")); err != nil {
			t.Fatalf("record %d: %v", i, err)
		}
	}
	if lines := e.Logs(t.Context(), "guest", 0); len(lines) != 3 {
		t.Errorf("want a line for each record, got %+v", lines)
	}
}

func TestRecordIsRetriedOnce(t *testing.T) {
	for value, calls := range map[string]int{"trap": 2, "Loop": 1} {
		e, m := newEngine(t, Options{})
		p := newPool(t, e, wasmtest.Commands(0), PoolOptions{Limits: Limits{FuelPerRecord: abi.LeastFuel}})
		if _, err := process(p, batch("k")); err != nil {
			t.Fatal(err)
		}
		if _, err := process(p, batch(value)); !errors.As(err, new(*GuestError)) || m.failed != calls {
			t.Fatalf("%s: %v after %d calls, want %d", value, err, m.failed, calls)
		}
		if lines := e.Logs(t.Context(), "guest", 0); len(lines) != 1 {
			t.Errorf("%s: the log has %+v", value, lines)
		}
	}
}

// changingPool has a used instance of a module whose function 0 returned 0 when that started, and returns 1 for later ones.
func changingPool(t *testing.T, parts wasmtest.Parts) (*Engine, *Pool) {
	t.Helper()
	now := time.UnixMilli(0)
	e, _ := newEngine(t, Options{Now: func() time.Time { return now }})
	parts.Imports = [][4]string{{abi.ImportModule, abi.ImportNow, "", wasmtest.I64}}
	parts.Memory, parts.Process = [2]int{1, 1}, secondCallTraps
	p := newPool(t, e, wasmtest.With(parts), PoolOptions{})
	if _, err := process(p, batch("k")); err != nil {
		t.Fatal(err)
	}
	now = time.UnixMilli(1)
	return e, p
}

// The size of the input is computed once: an instance that asks for more fields must not get them written behind its buffer.
func TestFirstInstanceDecidesTheFields(t *testing.T) {
	_, p := changingPool(t, wasmtest.Parts{Fields: func(c *wasmtest.Code) { c.Call(0).I64(1).Eq64().I32(int32(abi.AllFields)).Mul() }})
	in := batch("k")
	in.Records[0].Headers = []record.RecordHeader{{Key: []byte("h")}}
	if _, err := process(p, in); err != nil {
		t.Error(err)
	}
}

func TestFailedStartIsNoRecordsFailure(t *testing.T) {
	e, p := changingPool(t, wasmtest.Parts{Init: func(c *wasmtest.Code) { c.Call(0).I64(1).Eq64() }})
	for _, instance := range []string{"of a retry", "of a first attempt"} {
		if _, err := process(p, batch("k")); errors.As(err, new(*GuestError)) || !errors.Is(err, ErrStart) {
			t.Fatalf("the instance %s: %v", instance, err)
		}
	}
	if lines := e.Logs(t.Context(), "guest", 0); !strings.Contains(lines[0].Text, "refused its configuration") {
		t.Errorf("the log has %+v", lines)
	}
}
