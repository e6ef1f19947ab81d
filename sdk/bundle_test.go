//go:build !race

package sdk_test

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/sdk"
	"github.com/wasmill/wasmill/sdk/conformance"
	"github.com/wasmill/wasmill/wasm/javascript"
)

// buildScript builds a new project after adding files to it.
func buildScript(t *testing.T, lang string, files map[string]string) (*sdk.Project, error) {
	t.Helper()
	dir := t.TempDir()
	if err := sdk.NewProject(dir, "my", lang); err != nil {
		t.Fatal(err)
	}
	for name, text := range files {
		file := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	p, err := sdk.OpenProject(dir)
	if err != nil {
		t.Fatal(err)
	}
	return p, p.RunBuild(t.Context(), io.Discard)
}

func TestScriptsAreBundled(t *testing.T) {
	if testing.Short() {
		t.Skip("compiles the JavaScript engine four times")
	}
	for name, c := range map[string]struct {
		lang, output, want string
		files              map[string]string
	}{
		"no imports": {"js", "my.js", "a", nil},
		"template":   {"typescript", "dist/my.js", "a", nil},
		"package": {"js", "dist/my.js", "A", map[string]string{
			"my.js":                        `import up from "up"; export const transform = (r, out) => out.keepValue(up(r.value))`,
			"node_modules/up/package.json": `{"main": "node.js", "browser": "web.js"}`,
			"node_modules/up/web.js":       `if (process.env.NODE_ENV) module.exports = (s) => global.String(s).toUpperCase()`,
		}},
		"typescript": {"typescript", "dist/my.js", "High", map[string]string{
			"index.ts": `import { Level } from "./level";
				export const transform = (_: wasmill.Record, out: wasmill.Output) => out.keepValue(Level[1] satisfies string)`,
			"level.ts": `export enum Level { Low, High }`,
		}},
	} {
		t.Run(name, func(t *testing.T) {
			p, err := buildScript(t, c.lang, c.files)
			if err != nil || p.Output() != p.Path(c.output) {
				t.Fatalf("built %s: %v", p.Output(), err)
			}
			script, err := os.ReadFile(p.Output())
			if err != nil {
				t.Fatal(err)
			}
			wasm, err := javascript.Module("my.js", script)
			if err != nil {
				t.Fatal(err)
			}
			got := conformance.Run(t, wasm, `{}`, record.Record{Value: []byte("a")})
			if len(got.Own) != 1 || string(got.Own[0].Value) != c.want {
				t.Errorf("records %+v, verdicts %+v", got.Own, got.Verdicts)
			}
		})
	}
}

func TestBundleErrors(t *testing.T) {
	for source, want := range map[string]string{
		"\nlet = ;":             "index.ts:2:",
		`import "zod"`:          "it has no node_modules directory",
		`import "node:fs"`:      "no Node.js modules",
		`import "./dist/my.js"`: "would overwrite its source",
	} {
		_, err := buildScript(t, "typescript", map[string]string{"index.ts": source, "dist/my.js": "console.log()"})
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", source, err, want)
		}
	}
}

func TestOnlyImportStatementsMustResolve(t *testing.T) {
	p, err := buildScript(t, "js", map[string]string{"my.js": `if (globalThis.process) require("crypto"); export {}`})
	if err != nil || p.Output() != p.Path("my.js") {
		t.Errorf("a guarded require: built %s, %v", p.Output(), err)
	}
	if _, err := buildScript(t, "js", map[string]string{"my.js": `import "zod"`}); err == nil {
		t.Error("a missing package is accepted")
	}
}
