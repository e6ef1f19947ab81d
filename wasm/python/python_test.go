package python

import (
	"errors"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/sdk/conformance"
	"github.com/wasmill/wasmill/wasm/interpreter"
	"github.com/wasmill/wasmill/wasm/validate"
)

func TestCoreIsBuiltFromItsSources(t *testing.T) {
	lock, err := os.ReadFile("core/core.lock")
	if err != nil {
		t.Fatal(err)
	}
	different, err := conformance.Stale("core", lock, "*.sh", "*.[ch]", "*.py", "lib/*.py", "*.gz", "*.bin", "*.txt", "LICENSES",
		"../../interpreter/stub/script.c", "../../../sdk/c/wasmill.h", "../../../sdk/c/wasmill_state.h", "../../../sdk/c/wasmill_table.h")
	if err != nil || len(different) > 0 {
		t.Errorf("%s changed without the module (%v): run wasm/python/core/build.sh and commit its results", strings.Join(different, ", "), err)
	}
}

// TestModule looks at the module's form. What it does is tested in sdk/python.
func TestModule(t *testing.T) {
	const script = "import counting"
	for helper, stateful := range map[string]bool{"": false, "from wasmill import state": true} {
		wasm, err := Module("my.py", []byte(script), map[string][]byte{"counting.py": []byte(helper)})
		if err != nil {
			t.Fatal(err)
		}
		_, info, err := validate.Check(wasm, validate.DefaultLimits())
		if err != nil || slices.Contains(info.Imports, "wasmill_v1.state_put") != stateful {
			t.Errorf("with %q: imports %v, %v", helper, info.Imports, err)
		}
		file, _ := File(wasm)
		if got, _ := interpreter.Script(wasm); file != "my.py" || string(got) != script {
			t.Errorf("the module has %q in %q", got, file)
		}
	}
}

func TestRefusedScripts(t *testing.T) {
	for want, script := range map[string]string{"is empty": "", "the limit is": strings.Repeat("x", MaxScriptBytes+1), "as UTF-8": "x\x00"} {
		if _, err := Module("my.py", []byte(script), nil); !errors.Is(err, interpreter.ErrScript) || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestUsedNames(t *testing.T) {
	for source, want := range map[string]string{
		"import wasmill\nwasmill.state.get(order.table)":                                              "state",
		"import os, wasmill as w\r\nx = f'{w.principal()} w.state'":                                   "principal",
		"from wasmill import (\n  state as s,  # a)\n  table,\n)":                                     "state table",
		"try: from wasmill import \\\n table\nexcept: pass":                                           "table",
		"import wasmill # wasmill.state\n'''\nwasmill.table''' 'wasmill.state' \"\\\"wasmill.state\"": "",
	} {
		if got := strings.Join(slices.Sorted(maps.Keys(usedNames([]byte(source)))), " "); got != want {
			t.Errorf("%q: got %q, want %q", source, got, want)
		}
	}
}

func TestImports(t *testing.T) {
	const source = "import a.b as c, d; import e\nfrom f.g import h\nfrom . import i\nfrom .j import k\n'import l'\nimportant = 1\nif x:\n\timport m"
	if got := strings.Join(Imports([]byte(source)), " "); got != "a d e f m" {
		t.Error(got)
	}
}
