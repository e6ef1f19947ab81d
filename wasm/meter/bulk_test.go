package meter

import (
	"bytes"
	"math/rand/v2"
	"testing"

	"github.com/tetratelabs/wazero/api"

	"github.com/wasmill/wasmill/wasm/wasmtest"
)

// TestMemoryInPieces compares memory.fill and memory.copy with what stands for them, on areas of all sizes
// that overlap, end where the memory does, and do not fit.
func TestMemoryInPieces(t *testing.T) {
	m := wasmtest.New().Memory(80, 80)
	args := wasmtest.I32 + wasmtest.I32 + wasmtest.I32
	m.Func("fill", args, "", 0, func(c *wasmtest.Code) { c.Get(0).Get(1).Get(2).MemoryFill() })
	m.Func("copy", args, "", 0, func(c *wasmtest.Code) { c.Get(0).Get(1).Get(2).MemoryCopy() })
	var instances [2]api.Module
	metered := newHost(t)
	for i, h := range []*host{newHost(t), metered} {
		wasm := m.Bytes()
		if h == metered {
			wasm = rewritten(t, wasm)
		}
		var err error
		if instances[i], err = h.runtime.Instantiate(t.Context(), wasm); err != nil {
			t.Fatal(err)
		}
	}
	const size = 80 << 16
	random := rand.New(rand.NewPCG(1, 2))
	address := func() uint64 {
		return [...]uint64{random.Uint64N(size), random.Uint64N(100), size - random.Uint64N(100), 1<<32 - 1 - random.Uint64N(size)}[max(random.IntN(12)-8, 0)]
	}
	same := func(name string, to, from, count uint64) (fails bool) {
		t.Helper()
		var errs [2]error
		for i, in := range instances {
			_, errs[i] = in.ExportedFunction(name).Call(t.Context(), to, from, count)
		}
		if (errs[0] == nil) != (errs[1] == nil) {
			t.Fatalf("%s(%d, %d, %d): %v, metered %v", name, to, from, count, errs[0], errs[1])
		}
		plain, _ := instances[0].Memory().Read(0, size)
		got, _ := instances[1].Memory().Read(0, size)
		if !bytes.Equal(plain, got) {
			t.Fatalf("%s(%d, %d, %d) left another memory", name, to, from, count)
		}
		return errs[0] != nil
	}
	for _, count := range []uint64{0, 1, 7, 8, 9, 15, 16, 17, 100, maxStored - 1, maxStored, maxStored + 1, small, small + 1} {
		for _, to := range []uint64{0, 3, size - count, size - count + 1, size, 1<<32 - 4} {
			same("fill", to, random.Uint64N(1<<32), count)
		}
	}
	failed := 0
	for range 300 {
		name, to, from := [...]string{"fill", "copy"}[random.IntN(2)], address(), address()
		count := [...]uint64{random.Uint64N(size - min(to, size) + 1), random.Uint64N(size), random.Uint64N(2 * small), piece, size - min(to, size), 1<<32 - 1}[random.IntN(6)]
		if same(name, to, from, count) {
			failed++
		}
	}
	if failed < 30 || failed > 270 || metered.asked < 100 {
		t.Errorf("%d calls failed, the host was asked %d times", failed, metered.asked)
	}
}
