//go:build unix

package compat

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/wasmill/wasmill/tests/harness"
	"github.com/wasmill/wasmill/wasm/validate"
)

func TestDocumentedProgram(t *testing.T) {
	const want = `policy skip
dry run "trial"
consumed 0 first
fetched orders 1
`
	if got := run(t, "go", "run", "./testdata/program", harness.Start(t, harness.Options{}).URL); got != want {
		t.Errorf("got:\n%s\nwant:\n%s", got, want)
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
