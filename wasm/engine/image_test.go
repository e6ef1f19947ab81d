package engine

import (
	"testing"

	"github.com/wasmill/wasmill/wasm/abi"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

// telling returns a module that counts its starts in a metric. A start grows the memory, and copies 4 bytes of its passive
// segment there. Each call fails with those as its message, and changes them.
func telling(segment string, restorable, draws bool) []byte {
	const i32, at = wasmtest.I32, 1 << 16
	m := wasmtest.New().Data(0, "starts").Passive([]byte(segment))
	metric, random := m.Import(abi.ImportModule, abi.ImportMetricAdd, i32+i32+wasmtest.I64, ""), m.Import(abi.ImportModule, abi.ImportRandom, i32+i32, "")
	m.Func(abi.ExportInitialize, "", "", 0, func(c *wasmtest.Code) {
		c.I32(0).I32(6).I64(1).Call(metric).I32(1).MemoryGrow().Drop()
		c.I32(at).I32(0).I32(4).Raw(0xfc, 8, 1, 0) // memory.init
		if draws {
			c.I32(8).I32(8).Call(random)
		}
	})
	m.Func(abi.ExportAlloc, i32, i32, 0, func(c *wasmtest.Code) { c.I32(2048) })
	m.Func(abi.ExportProcess, i32+i32, wasmtest.I64, 0, func(c *wasmtest.Code) {
		c.I32(16).I32(at).Load32(0).Store32(0).I32(at).I32(0).Store32(0).I64(-1<<63 | 16<<32 | 4)
	})
	if restorable {
		m.Func(abi.ExportRestorable, "", "", 0, func(*wasmtest.Code) {})
	}
	return m.Bytes()
}

func wantFailure(t *testing.T, p *Pool, message string) {
	t.Helper()
	if _, err := process(p, batch("a")); err == nil || err.Error() != "guest@1: answer: "+message {
		t.Fatalf("got %v, want %q", err, message)
	}
}

func TestFailedInstancesAreRestored(t *testing.T) {
	for name, c := range map[string]struct {
		restorable, draws bool
		starts            int64
	}{"restorable": {true, false, 2}, "unmarked": {false, false, 5}, "with random bytes": {true, true, 5}} {
		e, seen := newEngine(t, Options{})
		p := newPool(t, e, telling("text", c.restorable, c.draws), PoolOptions{})
		for range 5 {
			wantFailure(t, p, "text")
		}
		if got := seen.metrics["guest@1/starts"]; got != c.starts {
			t.Errorf("%s: %d starts, want %d", name, got, c.starts)
		}
		if p.shutdown(); e.budget.memory.Load() != 0 {
			t.Errorf("%s: %d bytes are still counted", name, e.budget.memory.Load())
		}
	}
}

func TestModulesThatDifferInTheirLastSegmentCompileOnce(t *testing.T) {
	var made compilations
	e, _ := newEngine(t, Options{CacheDir: t.TempDir(), Compile: made.compile})
	first, second := newPool(t, e, telling("abcd", false, false), PoolOptions{}), newPool(t, e, telling("longer", false, false), PoolOptions{})
	wantFailure(t, first, "abcd")
	wantFailure(t, second, "long")
	if n := made.n.Load(); n != 1 {
		t.Errorf("%d compilations", n)
	}
}
