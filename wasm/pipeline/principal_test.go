package pipeline

import (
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
