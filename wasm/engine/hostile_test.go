package engine

import (
	"context"
	"errors"
	"runtime"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/wasm/module"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

// forever is a function's code that never ends.
func forever(c *wasmtest.Code) { c.Forever().Unreachable() }

// endless are modules that do not come to an end when they get a record.
func endless() map[string][]byte {
	process := func(code func(c *wasmtest.Code)) []byte { return wasmtest.With(wasmtest.Parts{Process: code}) }
	return map[string][]byte{
		"loop":          process(forever),
		"loop in alloc": wasmtest.With(wasmtest.Parts{Alloc: forever}),
		// Function 1 is the process function itself: two calls of it, for hundreds of levels, without a loop.
		"recursion": process(func(c *wasmtest.Code) {
			c.Get(1).I32(500).Gt().If().I64(0).Return().End()
			c.Get(0).Get(1).I32(1).Add().Call(1).Drop()
			c.Get(0).Get(1).I32(1).Add().Call(1)
		}),
		"memory.fill": wasmtest.With(wasmtest.Parts{Memory: [2]int{1024, 0}, Process: func(c *wasmtest.Code) {
			c.Loop().I32(0).I32(1).I32(64 << 20).MemoryFill().Br(0).End().Unreachable()
		}}),
		"memory.grow": process(func(c *wasmtest.Code) { c.Loop().I32(1).MemoryGrow().Drop().Br(0).End().Unreachable() }),
		"table.grow": wasmtest.With(wasmtest.Parts{Tables: []int{1}, Process: func(c *wasmtest.Code) {
			c.Loop().TableGrow(0, 1<<20).Drop().Br(0).End().Unreachable()
		}}),
		"log": wasmtest.With(wasmtest.Parts{
			Imports: [][4]string{{"wasmill_v1", "log", i32s + i32s + i32s, ""}},
			Process: func(c *wasmtest.Code) { c.Loop().I32(1).I32(0).I32(4096).Call(0).Br(0).End().Unreachable() },
		}),
	}
}

// small is a budget that no good module of these tests comes near.
var small = Limits{FuelPerRecord: 50_000_000}

// TestEndlessModulesAreStopped: whatever a module does without end, it runs out of fuel, the garbage collector, which must
// stop every goroutine, runs meanwhile, and the next record finds an instance.
func TestEndlessModulesAreStopped(t *testing.T) {
	e, m := newEngine(t, Options{MaxInstances: 1})
	for name, wasm := range endless() {
		t.Run(name, func(t *testing.T) {
			p := newPool(t, e, wasm, PoolOptions{Limits: small})
			done := make(chan error, 1)
			go func() {
				_, err := process(p, batch("a"))
				done <- err
			}()
			runtime.GC()
			for range 2 {
				err := <-done
				var guest *GuestError
				var out *OutOfFuelError
				if !errors.As(err, &guest) || !errors.As(err, &out) || out.Limit != small.FuelPerRecord {
					t.Fatalf("got %v, want that it ran out of %d units of fuel", err, small.FuelPerRecord)
				}
				if !strings.Contains(err.Error(), "guest@1") || !strings.Contains(err.Error(), "50000000") {
					t.Errorf("%q does not name the module and its budget", err)
				}
				go func() {
					_, err := process(p, batch("a"))
					done <- err
				}()
			}
			<-done
		})
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.memory > 128<<20 {
		t.Errorf("%d bytes of memory are left", m.memory)
	}
}

// TestEndlessStarts: a module that never starts is refused, at the upload or with its configuration.
func TestEndlessStarts(t *testing.T) {
	if testing.Short() {
		t.Skip("slow; make test-full runs it")
	}
	start := wasmtest.New()
	start.Func("wasmill_alloc", i32s, i32s, 0, func(c *wasmtest.Code) { c.I32(8) })
	start.Func("wasmill_process_v1", i32s+i32s, i64s, 0, func(c *wasmtest.Code) { c.I64(0) })
	start.Start(start.Func("", "", "", 0, forever))
	e, _ := newEngine(t, Options{})
	for name, wasm := range map[string][]byte{
		"start function": start.Bytes(),
		"_initialize":    wasmtest.With(wasmtest.Parts{Initialize: forever}),
		"fields":         wasmtest.With(wasmtest.Parts{Fields: forever}),
	} {
		if _, err := e.Compile(t.Context(), wasm); !errors.Is(err, module.ErrInvalid) || !IsOutOfFuel(err) {
			t.Errorf("%s: %v", name, err)
		}
	}
	if _, err := openPool(e, wasmtest.With(wasmtest.Parts{Init: forever}), PoolOptions{}); !IsOutOfFuel(err) || strings.Contains(err.Error(), "fuel_per_record") {
		t.Errorf("init: %v", err)
	}
}

// TestCallsEndWithTheirContext: who no longer waits does not keep an instance, however much fuel there is, and that is no
// fault of the module.
func TestCallsEndWithTheirContext(t *testing.T) {
	e, _ := newEngine(t, Options{})
	p := newPool(t, e, wasmtest.With(wasmtest.Parts{Process: forever}), PoolOptions{Limits: Limits{FuelPerRecord: 1 << 60}})
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error)
	go func() {
		_, err := p.Process(ctx, batch("a"), new(Usage), nil, nil)
		done <- err
	}()
	for len(p.slots) == 0 { // until it has an instance
		runtime.Gosched()
	}
	cancel()
	err := <-done
	var guest *GuestError
	if !errors.Is(err, context.Canceled) || errors.As(err, &guest) {
		t.Errorf("got %v", err)
	}
}

// TestBatchesHaveABudget: when calls that do not come to an end have used up the fuel of a batch, each of the others gets a
// little.
func TestBatchesHaveABudget(t *testing.T) {
	e, _ := newEngine(t, Options{})
	limits := Limits{FuelPerRecord: 10_000_000, FuelPerBatch: 15_000_000}
	p := newPool(t, e, wasmtest.With(wasmtest.Parts{Process: forever}), PoolOptions{Limits: limits})
	var use Usage
	for i, want := range []int64{10_000_000, 10_000_000, 100_000, 100_000} {
		_, err := p.Process(t.Context(), batch("a"), &use, nil, nil)
		var out *OutOfFuelError
		if !errors.As(err, &out) || out.Limit != want {
			t.Fatalf("call %d: %v, want a limit of %d", i, err, want)
		}
		if i > 1 && !strings.Contains(err.Error(), "others of its batch have used 15000000") {
			t.Errorf("%q does not tell of the batch", err)
		}
	}
	if use.Fuel < 20_200_000 || use.Fuel > 20_300_000 || use.Endless != use.Fuel {
		t.Errorf("%d units were used", use.Fuel)
	}
}

// Calls in the place of the caller need neither a loop nor a stack. They are not part of what modules may use.
func TestTailCallsAreRefused(t *testing.T) {
	e, _ := newEngine(t, Options{})
	wasm := wasmtest.With(wasmtest.Parts{Process: func(c *wasmtest.Code) { c.Get(0).Get(1).ReturnCall(1) }})
	if _, err := e.Compile(t.Context(), wasm); !errors.Is(err, module.ErrInvalid) || !strings.Contains(err.Error(), "tail calls") {
		t.Errorf("got %v", err)
	}
}

func TestBadConstantsOfFuel(t *testing.T) {
	if l := (Limits{FuelPerRecord: 5, FuelPerBatch: 1}).next(1); l.Limit != 1 {
		t.Errorf("a record gets %d units", l.Limit)
	}
}

// TestInterrupt: a shutdown need not wait for a module that loops, and that is no fault of the module. Short calls succeed.
func TestInterrupt(t *testing.T) {
	e, _ := newEngine(t, Options{})
	p := newPool(t, e, wasmtest.With(wasmtest.Parts{Process: forever}), PoolOptions{Limits: Limits{FuelPerRecord: 1 << 60}})
	short := newPool(t, e, wasmtest.Identity(), PoolOptions{})
	done := make(chan error)
	go func() {
		_, err := process(p, batch("a"))
		done <- err
	}()
	for len(p.slots) == 0 { // until it has an instance
		runtime.Gosched()
	}
	e.Interrupt()
	var guest *GuestError
	if err := <-done; !errors.Is(err, ErrClosed) || errors.As(err, &guest) {
		t.Errorf("got %v", err)
	}
	if _, err := process(p, batch("a")); !errors.Is(err, ErrClosed) {
		t.Errorf("a later call: %v", err)
	}
	if got, err := process(short, batch("a")); err != nil {
		t.Errorf("a short call: %s, %v", got, err)
	}
}
