package meter

import (
	"context"
	"errors"
	"testing"

	"github.com/tetratelabs/wazero"

	"github.com/wasmill/wasmill/wasm/module"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

var errOver = errors.New("over")

// TestEndsInTime runs programs that would take years, each from an exported function and from a start function.
func TestEndsInTime(t *testing.T) {
	endless := map[string]func(m *wasmtest.Module) int{
		"loop": func(m *wasmtest.Module) int {
			return m.Func("f", "", "", 0, func(c *wasmtest.Code) { c.Loop().Br(0).End() })
		},
		"recursion without a loop": func(m *wasmtest.Module) int {
			fib := m.Func("", wasmtest.I32, wasmtest.I32, 0, func(c *wasmtest.Code) {
				c.Get(0).I32(2).Ge().If()
				c.Get(0).I32(1).Sub().Call(0).Get(0).I32(2).Sub().Call(0).Add().Return().End()
				c.Get(0)
			})
			return m.Func("f", "", "", 0, func(c *wasmtest.Code) { c.I32(90).Call(fib).Drop() })
		},
		"loop through a dispatcher, with a step before the jump": func(m *wasmtest.Module) int {
			return m.Func("f", "", "", 2, dispatching(m.Global(0), 1, []byte{0}, func(c *wasmtest.Code, _ int) {
				pad(c, 126).I32(0).Set(pc).Br(0)
			}))
		},
		"recursion through a dispatcher": func(m *wasmtest.Module) int {
			return m.Func("f", "", "", 2, dispatching(m.Global(0), 1, []byte{0}, func(c *wasmtest.Code, _ int) {
				pad(c, 20_000).Call(0)
			}))
		},
		"filling memory": func(m *wasmtest.Module) int {
			m.Memory(1024, 1024)
			return m.Func("f", "", "", 0, func(c *wasmtest.Code) { c.Loop().I32(0).I32(1).I32(64 << 20).MemoryFill().Br(0).End() })
		},
	}
	for name, program := range endless {
		for _, start := range []bool{false, true} {
			m := wasmtest.New()
			if f := program(m); start {
				m.Start(f)
			}
			wasm, err := rewrite(m.Bytes())
			if err != nil {
				t.Fatalf("%s: %v", name, err)
			}
			if err := run(t, wasm, 10); !errors.Is(err, errOver) {
				t.Errorf("%s: %v", name, err)
			}
		}
	}
}

// run calls f in a host that gives fuel a number of times and then panics.
func run(t *testing.T, wasm []byte, slices int) error {
	t.Helper()
	ctx := t.Context()
	rt := wazero.NewRuntimeWithConfig(ctx, wazero.NewRuntimeConfigCompiler())
	defer func() { _ = rt.Close(context.Background()) }()
	linkFuel(t, rt, func(int64) int64 {
		if slices--; slices < 0 {
			panic(errOver)
		}
		return Slice
	})
	m, err := rt.InstantiateWithConfig(ctx, wasm, wazero.NewModuleConfig().WithStartFunctions(ExportStart))
	if err != nil {
		return err
	}
	_, err = m.ExportedFunction("f").Call(ctx)
	return err
}

func TestReservedNames(t *testing.T) {
	imports := wasmtest.New()
	imports.Import(ImportModule, "other", "", "")
	exports := wasmtest.New()
	exports.Func(ExportFuel, "", "", 0, func(*wasmtest.Code) {})
	for name, m := range map[string]*wasmtest.Module{"import": imports, "export": exports} {
		if _, err := rewrite(m.Bytes()); !errors.Is(err, module.ErrReserved) {
			t.Errorf("%s: %v", name, err)
		}
	}
}
