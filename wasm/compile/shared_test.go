package compile

import (
	"bytes"
	"errors"
	"os"
	"testing"

	"github.com/wasmill/wasmill/wasm/wasmtest"
)

func TestSharedCode(t *testing.T) {
	defer func(dir string) { sharedDir = dir }(sharedDir)
	sharedDir = t.TempDir()
	t.Setenv(Always, "")
	large, small := wasmtest.With(wasmtest.Parts{Data: string(make([]byte, minSharedBytes))}), wasmtest.Identity()
	code := func(p Process, wasm []byte) []byte {
		t.Helper()
		dir, err := fill(t, p, wasm)
		if err != nil {
			t.Fatal(err)
		}
		b, err := os.ReadFile(files(t, dir)[0])
		if err != nil {
			t.Fatal(err)
		}
		return b
	}
	missing := Process{Program: "/missing"}
	wantCompilation := func(what string, p Process, wasm []byte) {
		t.Helper()
		if _, err := fill(t, p, wasm); !errors.Is(err, os.ErrNotExist) {
			t.Errorf("%s: got %v, want an attempt to start the compiler", what, err)
		}
	}
	if err := InProcess(t.Context(), Job{Wasm: large, Dir: t.TempDir()}); err != nil {
		t.Fatal(err)
	}
	wantCompilation("compiled without limits", missing, large)
	if !bytes.Equal(code(Process{}, large), code(missing, large)) {
		t.Error("the shared code differs from the compiled code")
	}
	code(Process{}, small)
	wantCompilation("a small module", missing, small)
	wantCompilation("other limits", Process{Program: missing.Program, Limits: Limits{CodeBytes: 1}}, large)
	t.Setenv(Always, "1")
	wantCompilation(Always, missing, large)
	t.Setenv(Always, "")
	sharedDir = ""
	code(Process{}, large)
	wantCompilation("a release", missing, large)
}
