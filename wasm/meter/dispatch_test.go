package meter

import (
	"bytes"
	"math/rand/v2"
	"testing"

	"github.com/tetratelabs/wazero"
	"github.com/tetratelabs/wazero/api"

	"github.com/wasmill/wasmill/wasm/module"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

// dispatching writes a body as Go's compiler does, for a function with at least two locals. In segment i of n, the loop
// has the label n-1-i.
func dispatching(global, n int, table []byte, segment func(c *wasmtest.Code, i int)) func(*wasmtest.Code) {
	return func(c *wasmtest.Code) {
		c.GlobalGet(global).Set(1).Block().Loop()
		for range n {
			c.Block()
		}
		c.Get(pc).Raw(module.OpBrTable, byte(len(table)-1)).Raw(table...)
		for i := range n {
			segment(c.End(), i)
		}
		c.End().End()
	}
}

func pad(c *wasmtest.Code, instructions int) *wasmtest.Code {
	return c.Raw(bytes.Repeat([]byte{module.OpNop}, instructions)...)
}

// randomDispatcher exports f(pc), which jumps around and leaves a hash of its way, and the number of instructions of
// padding that it has passed. Many jumps only resemble those of Go.
func randomDispatcher(seed uint64) []byte {
	const other, rounds = 1, 2 // locals
	random := rand.New(rand.NewPCG(seed, 0))
	m := wasmtest.New()
	hash, padding := m.Global(0), m.Global(0)
	n, table := 1+random.IntN(12), make([]byte, 1+random.IntN(20))
	for i := range table {
		table[i] = byte(random.IntN(n))
	}
	m.Func("f", wasmtest.I32, "", 2, dispatching(hash, n, table, func(c *wasmtest.Code, i int) {
		length := random.IntN(1 << random.IntN(10))
		pad(c, length).GlobalGet(padding).I32(int32(length)).Add().GlobalSet(padding)
		c.GlobalGet(hash).I32(31).Mul().I32(int32(i)).Add().Get(pc).Add().GlobalSet(hash)
		c.Get(rounds).I32(1).Add().Tee(rounds).I32(40).Gt().If().Return().End()
		depth := random.IntN(3)
		for range depth {
			c.GlobalGet(hash).I32(int32(1 + random.IntN(15))).And().If()
		}
		loop, to := n-1-i+depth, int32(random.IntN(len(table)+3)-1)
		switch random.IntN(10) {
		case 0:
			c.I32(to).Set(other).Br(loop)
		case 1:
			c.GlobalGet(hash).I32(7).And().Set(pc).Br(loop)
		case 2:
			c.I32(to).Set(pc).Br(random.IntN(loop + 3))
		case 3:
			c.I32(to).Set(pc).GlobalGet(hash).I32(1).And().BrIf(loop)
		case 4:
			c.Block().GlobalGet(hash).I32(1).And().BrIf(0).I32(to).Set(pc).End().Br(loop)
		default:
			c.I32(to).Set(pc).Br(loop)
		}
		for range depth {
			c.End()
		}
	}))
	m.Func("hash", "", wasmtest.I32, 0, func(c *wasmtest.Code) { c.GlobalGet(hash) })
	m.Func("padding", "", wasmtest.I32, 0, func(c *wasmtest.Code) { c.GlobalGet(padding) })
	return m.Bytes()
}

// measured is an instance whose fuel, if it has any, never runs out.
type measured struct {
	api.Module
	t *testing.T
}

func (h *host) measure(t *testing.T, wasm []byte) measured {
	t.Helper()
	m, err := h.runtime.InstantiateWithConfig(t.Context(), wasm, wazero.NewModuleConfig().WithName(""))
	if err != nil {
		t.Fatal(err)
	}
	return measured{m, t}
}

func (m measured) get(name string) uint64 {
	results, err := m.ExportedFunction(name).Call(m.t.Context())
	if err != nil {
		m.t.Fatal(err)
	}
	return results[0]
}

func (m measured) fuelOf(start int32) uint64 {
	const plenty = 1 << 40
	fuel, metered := m.ExportedGlobal(ExportFuel).(api.MutableGlobal)
	if metered {
		fuel.Set(plenty)
	}
	if _, err := m.ExportedFunction("f").Call(m.t.Context(), api.EncodeI32(start)); err != nil {
		m.t.Fatal(err)
	}
	if !metered {
		return 0
	}
	return plenty - fuel.Get()
}

// TestDirectJumpsChangeNoResult compares random functions with their rewritten forms, from every point of resumption. They
// must also pay for all that they run.
func TestDirectJumpsChangeNoResult(t *testing.T) {
	h := newHost(t)
	for seed := range uint64(300) {
		wasm := randomDispatcher(seed)
		plain, metered := h.measure(t, wasm), h.measure(t, rewritten(t, wasm))
		for start := int32(-1); start < 22; start++ {
			before := plain.get("padding")
			plain.fuelOf(start)
			fuel := metered.fuelOf(start)
			if got, want := metered.get("hash"), plain.get("hash"); got != want {
				t.Fatalf("seed %d, from %d: hash %d, want %d", seed, start, got, want)
			}
			if ran := plain.get("padding") - before; fuel < ran {
				t.Fatalf("seed %d, from %d: %d units of fuel for %d instructions", seed, start, fuel, ran)
			}
		}
	}
}

// TestDispatchersPayForWhatRuns has a function that makes ten jumps of three instructions, each past a long rare case.
func TestDispatchersPayForWhatRuns(t *testing.T) {
	const n = 21
	m, table := wasmtest.New(), make([]byte, n)
	for i := range table {
		table[i] = byte(i)
	}
	m.Func("f", wasmtest.I32, "", 1, dispatching(m.Global(0), n, table, func(c *wasmtest.Code, i int) {
		switch {
		case i == n-1:
			c.Return()
		case i%2 == 1:
			pad(c, 500).Unreachable()
		default:
			c.I32(int32(i + 2)).Set(pc).Br(n - 1 - i)
		}
	}))
	if fuel := newHost(t).measure(t, rewritten(t, m.Bytes())).fuelOf(0); fuel < 30 || fuel > 60 {
		t.Errorf("%d units of fuel, want 30 to 60", fuel)
	}
}
