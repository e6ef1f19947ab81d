package engine

import (
	"errors"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/wasm/module"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

// growing takes n pages of memory in its process function, and fails when it gets none.
func growing(n int32) []byte {
	return wasmtest.With(wasmtest.Parts{Process: func(c *wasmtest.Code) {
		c.I32(n).MemoryGrow().I32(-1).Eq().If().Unreachable().End().I64(512<<32 | 16)
	}})
}

// TestMemoryOfAllModulesIsBounded: idle instances give theirs up for who needs it, and when calls under way have all of it that
// is no fault of the module.
func TestMemoryOfAllModulesIsBounded(t *testing.T) {
	e, m := newEngine(t, Options{MaxMemoryBytes: 64 << 20, TotalMemoryBytes: 64 << 20})
	wasm := growing(600) // more than half of it
	first, second := newPool(t, e, wasm, PoolOptions{Label: "first@1"}), newPool(t, e, wasm, PoolOptions{Label: "second@1"})
	for _, p := range []*Pool{first, second, first} {
		if _, err := process(p, batch("a")); err != nil {
			t.Fatal(err)
		}
	}
	busy, err := first.acquire(t.Context()) // as in a call: it has more than half of the memory
	if err != nil {
		t.Fatal(err)
	}
	var guest *GuestError
	if _, err := process(second, batch("a")); !errors.Is(err, ErrFull) || errors.As(err, &guest) || !strings.Contains(err.Error(), "67108864") {
		t.Errorf("got %v, want that there is no memory", err)
	}
	first.release(busy)
	if _, err := process(second, batch("a")); err != nil {
		t.Errorf("when there is memory again: %v", err)
	}
	if m.memory > 64<<20 || e.budget.memory.Load() != m.memory {
		t.Errorf("%d bytes are in use, %d are counted", m.memory, e.budget.memory.Load())
	}
}

// TestMachineCodeOfAllModulesIsBounded: idle modules go first, and what is used stays.
func TestMachineCodeOfAllModulesIsBounded(t *testing.T) {
	wasm := wasmtest.Commands(0)
	e, _ := newEngine(t, Options{TotalCodeBytes: 2*codePerByte*int64(len(wasm))*2 + 1000})
	newPool(t, e, wasm, PoolOptions{})
	for at := 1; at < 4; at++ { // each takes the place of the one before
		m, err := e.Compile(t.Context(), wasmtest.Commands(at))
		if err != nil {
			t.Fatalf("module %d: %v", at, err)
		}
		m.Release()
	}
	for at := 4; ; at++ {
		_, err := openPool(e, wasmtest.Commands(at), PoolOptions{})
		if errors.Is(err, ErrFull) {
			break
		}
		if err != nil || at > 10 {
			t.Fatalf("module %d in use: %v", at, err)
		}
	}
}

// TestIdleInstancesEnd: a pool keeps as many instances as it has needed lately, and one that nobody uses ends.
func TestIdleInstancesEnd(t *testing.T) {
	e, m := newEngine(t, Options{MaxInstances: 3})
	p, err := openPool(e, wasmtest.Identity(), PoolOptions{})
	if err != nil {
		t.Fatal(err)
	}
	var busy []*instance
	for range 3 {
		in, err := p.acquire(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		busy = append(busy, in)
	}
	for _, in := range busy {
		p.release(in)
	}
	for i, want := range []int{3, 1, 1, 0, 0} { // one more is used after the first rest and after the second
		p.rest()
		if m.instances != want {
			t.Fatalf("after %d rests there are %d instances, want %d", i+1, m.instances, want)
		}
		if i < 2 {
			if _, err := process(p, batch("a")); err != nil {
				t.Fatal(err)
			}
		}
	}
	if _, err := process(p, batch("a")); err != nil || m.instances != 1 {
		t.Errorf("%d instances, %v", m.instances, err)
	}
	p.Close()
	again, err := openPool(e, wasmtest.Identity(), PoolOptions{})
	if err != nil || again != p || m.started != 4 {
		t.Errorf("who asks for the same gets another pool (%v), %d instances were started", err, m.started)
	}
	again.Close()
	for range 3 {
		p.rest()
	}
	if m.instances != 0 || len(p.code.pools) != 0 {
		t.Errorf("nobody uses the pool, and it has %d instances", m.instances)
	}
}

// The module drops the record when it gets no memory. That must not count as its decision.
func TestResultIsDiscardedWhenTheHostDeniedMemory(t *testing.T) {
	e, _ := newEngine(t, Options{TotalMemoryBytes: 16 << 20})
	wasm := wasmtest.With(wasmtest.Parts{Process: func(c *wasmtest.Code) { c.I32(600).MemoryGrow().Drop().I64(512<<32 | 16) }})
	if _, err := process(newPool(t, e, wasm, PoolOptions{}), batch("a")); !errors.Is(err, ErrFull) {
		t.Errorf("got %v, want ErrFull", err)
	}
}

func TestUploadIsNotInvalidWhenTheBudgetIsFull(t *testing.T) {
	e, _ := newEngine(t, Options{TotalMemoryBytes: 1})
	if _, err := e.Compile(t.Context(), wasmtest.Identity()); !errors.Is(err, ErrFull) || errors.Is(err, module.ErrInvalid) {
		t.Errorf("got %v, want only ErrFull", err)
	}
}
