package engine

import (
	"errors"
	"fmt"
	"runtime"
	"testing"

	"github.com/wasmill/wasmill/wasm/wasmtest"
)

// descending calls itself n levels deep and then runs bottom.
func descending(n int32, bottom func(c *wasmtest.Code)) []byte {
	return wasmtest.With(wasmtest.Parts{Process: func(c *wasmtest.Code) {
		c.Get(1).I32(n).Gt().If()
		bottom(c)
		c.I64(wasmtest.NoActions).Return().End()
		c.Get(0).Get(1).I32(1).Add().Call(1)
	}})
}

// TestStacksAreCounted: the stack of a call is memory of its instance, and given back after it.
func TestStacksAreCounted(t *testing.T) {
	const levels = 10_000
	e, m := newEngine(t, Options{})
	p := newPool(t, e, descending(levels, func(*wasmtest.Code) {}), PoolOptions{})
	before := m.memory
	if _, err := process(p, batch("a")); err != nil {
		t.Fatal(err)
	}
	if in := p.idle[0]; in.process.stackBytes() > smallStack || m.memory != before {
		t.Errorf("a stack of %d bytes is left, %d bytes are counted instead of %d", in.process.stackBytes(), m.memory, before)
	}
	if !p.idle[0].process.stack.IsValid() {
		t.Fatal("the stack of a function is not where wazero had it: see stackOf")
	}
	var guest *GuestError
	for _, end := range []func(*wasmtest.Code){forever, func(*wasmtest.Code) {}} {
		if _, err := process(newPool(t, e, descending(30*levels, end), PoolOptions{Label: "deep@1"}), batch("a")); !errors.Is(err, errStackOverflow) || !errors.As(err, &guest) {
			t.Errorf("far too deep: %v", err)
		}
	}
	e, _ = newEngine(t, Options{MaxMemoryBytes: 1 << 19, TotalMemoryBytes: 1 << 19})
	deep := newPool(t, e, descending(levels, forever), PoolOptions{})
	guest = nil
	if _, err := process(deep, batch("a")); !errors.Is(err, ErrFull) || errors.As(err, &guest) {
		t.Errorf("with a stack larger than all memory: %v", err)
	}
}

// TestInstancesAreCounted: what an instance takes of the host counts, so that there are not endlessly many without memory.
func TestInstancesAreCounted(t *testing.T) {
	e, _ := newEngine(t, Options{MaxMemoryBytes: 1 << 20, TotalMemoryBytes: 4 << 20, MaxInstances: 1000})
	p := newPool(t, e, wasmtest.Identity(), PoolOptions{})
	var busy []*instance
	for len(busy) < 1000 {
		in, err := p.acquire(t.Context())
		if errors.Is(err, ErrFull) {
			break
		}
		if err != nil {
			t.Fatal(err)
		}
		busy = append(busy, in)
	}
	if len(busy) == 0 || len(busy) > 40 { // 64 pages fit
		t.Errorf("%d instances in 4 MiB", len(busy))
	}
	for _, in := range busy {
		p.release(in)
	}
}

// TestReferencesTakeNoMemory: wazero keeps an object for every reference that code takes, so that it must not take any.
func TestReferencesTakeNoMemory(t *testing.T) {
	e, _ := newEngine(t, Options{})
	p := newPool(t, e, wasmtest.Hostile()["references"], PoolOptions{Limits: small})
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	if _, err := process(p, batch("a")); !IsOutOfFuel(err) {
		t.Fatal(err)
	}
	runtime.ReadMemStats(&after)
	if n := after.TotalAlloc - before.TotalAlloc; n > 10<<20 {
		t.Errorf("%d bytes were allocated", n)
	}
}

// TestUnusedPoolsAreFew: a fetch may name another configuration each time.
func TestUnusedPoolsAreFew(t *testing.T) {
	e, m := newEngine(t, Options{})
	for i := range 3 * unusedPools {
		p, err := openPool(e, wasmtest.Identity(), PoolOptions{Config: fmt.Appendf(nil, `{"n":%d}`, i)})
		if err != nil {
			t.Fatal(err)
		}
		p.Close()
	}
	if n := len(e.pools()); n != unusedPools || m.instances != n {
		t.Errorf("%d pools and %d instances are left, want %d", n, m.instances, unusedPools)
	}
}
