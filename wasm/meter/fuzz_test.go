package meter

import (
	"context"
	"errors"
	"os"
	"testing"

	"github.com/tetratelabs/wazero"
	"github.com/tetratelabs/wazero/api"

	"github.com/wasmill/wasmill/wasm/module"
	"github.com/wasmill/wasmill/wasm/validate"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

// FuzzRewrite rewrites whatever is valid and runs it. wazero must accept the result whenever it accepts the
// module, and everything must end: a loop that the meter overlooks, because it reads a byte in another way
// than wazero does, hangs the test.
func FuzzRewrite(f *testing.F) {
	scripts, _ := wasmtest.SpecTests(f)
	for _, script := range scripts {
		for i, c := range script.Commands {
			if len(c.Wasm) > 0 && len(c.Wasm) < 400 && i%7 == 0 {
				f.Add(c.Wasm)
			}
		}
	}
	filter, err := os.ReadFile("../../sdk/c/examples/filter/filter.wasm")
	if err != nil {
		f.Fatal(err)
	}
	f.Add(filter)
	f.Add(wasmtest.Commands(0))
	f.Add(randomDispatcher(1))
	f.Fuzz(func(t *testing.T, wasm []byte) {
		metered, err := rewrite(wasm)
		if err != nil {
			if !errors.Is(err, module.ErrInvalid) {
				t.Errorf("%v is not an ErrInvalid", err)
			}
			return
		}
		if _, err := validate.Read(metered, validate.Limits{}); err != nil {
			t.Fatalf("the rewritten module is refused: %v", err)
		}
		ctx := t.Context()
		rt := wazero.NewRuntimeWithConfig(ctx, wazero.NewRuntimeConfigCompiler().WithMemoryLimitPages(100))
		defer func() { _ = rt.Close(context.Background()) }()
		if _, err := rt.CompileModule(ctx, wasm); err == nil {
			runAll(t, rt, metered)
		}
	})
}

// runAll calls every function that a module exports, with little fuel.
func runAll(t *testing.T, rt wazero.Runtime, metered []byte) {
	ctx := t.Context()
	linkFuel(t, rt, func(int64) int64 { panic(errOver) })
	compiled, err := rt.CompileModule(ctx, metered)
	if err != nil {
		t.Fatalf("wazero refuses the rewritten module: %v", err)
	}
	m, err := rt.InstantiateModule(ctx, compiled, wazero.NewModuleConfig())
	if err != nil {
		return // imports that are not there, or a start function that fails
	}
	fuel := m.ExportedGlobal(ExportFuel).(api.MutableGlobal)
	for name, f := range compiled.ExportedFunctions() {
		fuel.Set(Slice)
		_, _ = m.ExportedFunction(name).Call(ctx, make([]uint64, paramWords(f))...)
	}
}

func paramWords(f api.FunctionDefinition) int {
	n := len(f.ParamTypes())
	for _, t := range f.ParamTypes() {
		if t == 0x7b { // v128
			n++
		}
	}
	return n
}
