package pipeline

import (
	"strings"
	"testing"

	"github.com/wasmill/wasmill/wasm/abi"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

func TestEachBatchHasItsOwnPrincipal(t *testing.T) {
	f := newFixture(t, nil, 1)
	p := f.compile(t, abi.PlaceWrite, StageSpec{Module: "probe", Version: 1, Hash: f.shelf.put(wasmtest.Probe())})
	for _, principal := range []string{"User:alice", "", "User:CN=app,O=acme"} {
		in := input("p")
		in.Principal = principal
		if got := mustRun(t, p, in).Own[0].Value; string(got) != principal {
			t.Errorf("the module read %q, want %q", got, principal)
		}
	}
}

// The module refuses its configuration with the result of the import as the code.
func TestOptionalPrincipalIsWithheld(t *testing.T) {
	m := wasmtest.New()
	principal := m.Import(abi.ImportModule, abi.ImportPrincipal, wasmtest.I32+wasmtest.I32, wasmtest.I32)
	m.Func(abi.ExportOptionalPrincipal, "", "", 0, func(*wasmtest.Code) {})
	m.Func(abi.ExportAlloc, wasmtest.I32, wasmtest.I32, 0, func(c *wasmtest.Code) { c.I32(2048) })
	m.Func(abi.ExportProcess, wasmtest.I32+wasmtest.I32, wasmtest.I64, 0, func(c *wasmtest.Code) { c.I64(0) })
	m.Func(abi.ExportInit, wasmtest.I32+wasmtest.I32, wasmtest.I32, 0, func(c *wasmtest.Code) {
		c.I32(0).I32(0).Call(principal)
	})
	f := newFixture(t, nil)
	stage := StageSpec{Module: "m", Version: 1, Hash: f.shelf.put(m.Bytes()), Capabilities: []string{"principal"}}
	f.compile(t, abi.PlaceWrite, stage)
	stage.Capabilities = []string{}
	_, err := Compile(t.Context(), f.engine, f.shelf, Spec{Stages: []StageSpec{stage}})
	if err == nil || !strings.Contains(err.Error(), "code -1") {
		t.Errorf("without the capability: %v", err)
	}
}
