//go:build unix

package compat

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/tests/harness"
	"github.com/wasmill/wasmill/wasm/validate"
)

func TestProgramOfFirstRelease(t *testing.T) {
	const want = `policy skip
dry run "trial"
consumed 0 first
fetched orders 1
batch 4 -973932308
invalid true true
`
	if got := run(t, "go", "run", "./testdata/program", harness.Start(t, harness.Options{}).URL); got != want {
		t.Errorf("got:\n%s\nwant:\n%s", got, want)
	}
}

func TestNewprojectCommand(t *testing.T) {
	dir := t.TempDir()
	run(t, "go", "-C", root, "run", "./sdk/newproject", "-lang", "rust", "-name", "mask", dir)
	if manifest := read(t, dir, "Cargo.toml"); !strings.Contains(manifest, `name = "mask"`) {
		t.Errorf("the project has the wrong name:\n%s", manifest)
	}
}

func TestPluginBuildCommand(t *testing.T) {
	if testing.Short() {
		t.Skip("compiles three Go modules to WebAssembly")
	}
	dir := t.TempDir()
	run(t, "go", "-C", root, "run", "./plugins/build", "-o", dir)
	for _, name := range []string{"filter-field", "redact-email", "route-by-field"} {
		wasm, err := os.ReadFile(filepath.Join(dir, name+".wasm"))
		if err == nil {
			_, _, err = validate.Check(wasm, validate.DefaultLimits())
		}
		if err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}
