package javascript

import (
	"bytes"
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/sdk/conformance"
	"github.com/wasmill/wasmill/wasm/interpreter"
	"github.com/wasmill/wasmill/wasm/validate"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

// TestModule looks at the module's form: what it does is tested in sdk/js.
func TestModule(t *testing.T) {
	for _, size := range []int{1, 100, 20_000, MaxBytes} {
		script := bytes.Repeat([]byte("x"), size)
		wasm, err := Module("my.js", script)
		if err != nil {
			t.Fatal(err)
		}
		if _, _, err := validate.Check(wasm, validate.DefaultLimits()); err != nil {
			t.Errorf("a script of %d bytes: %v", size, err)
		}
		if !bytes.Contains(wasm, append([]byte("my.js\x00"), script...)) {
			t.Errorf("a script of %d bytes is not in its module", size)
		}
	}
}

func TestRefusedScripts(t *testing.T) {
	for name, c := range map[string]struct {
		script []byte
		want   string
	}{
		"empty":     {nil, "my.js is empty"},
		"too large": {make([]byte, MaxBytes+1), "the limit is"},
		"binary":    {[]byte("a\xff"), "not UTF-8"},
	} {
		if _, err := Module("my.js", c.script); !errors.Is(err, interpreter.ErrScript) || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestCoreIsBuiltFromItsSources(t *testing.T) {
	lock, err := os.ReadFile("core/core.lock")
	if err != nil {
		t.Fatal(err)
	}
	different, err := conformance.Stale("core", lock,
		"build.sh", "*.sed", "*.[ch]", "*.js", "*.txt", "hash/*", "*.wasm", "LICENSES", "../../../sdk/c/wasmill.h",
		"../../../sdk/c/wasmill_state.h", "../../../sdk/c/wasmill_table.h")
	if err != nil || len(different) > 0 {
		t.Errorf("%s changed without the module (%v): run wasm/javascript/core/build.sh and commit the module with core.lock", strings.Join(different, ", "), err)
	}
}

func TestScript(t *testing.T) {
	for _, script := range []string{"x", "wasmill.state.get('k')"} {
		wasm, err := Module("my.js", []byte(script))
		if got, ok := interpreter.Script(wasm); err != nil || !ok || string(got) != script {
			t.Errorf("got %q, %t, %v, want %q", got, ok, err, script)
		}
	}
	for _, other := range [][]byte{nil, wasmtest.Lookup("table")} {
		if got, ok := interpreter.Script(other); ok {
			t.Errorf("another module has the script %q", got)
		}
	}
}
