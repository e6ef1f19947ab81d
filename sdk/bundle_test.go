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
		t.Skip("compiles the JavaScript engine several times")
	}
	for name, c := range map[string]struct {
		lang, output, want string
		files              map[string]string
	}{
		"no imports": {"js", "my.js", "", nil},
		"template":   {"typescript", "dist/my.js", "", nil},
		"data files": {"js", "dist/my.js", "Paris x,y 3000000 255", map[string]string{
			"my.js": `import codes from "./codes.json";
				import text from "./a.csv" with { type: "text" };
				import table from "./geo.bin" with { type: "bytes" };
				export const transform = (r, out) => out.keepValue([codes[r.value], text, table.length, table.at(-1)].join(" "))`,
			"codes.json": `{"a": "Paris"}`, "a.csv": "x,y", "geo.bin": strings.Repeat("\xff", 3_000_000),
		}},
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
			if c.files == nil {
				conformance.TypedProject(t, wasm)
				return
			}
			got := conformance.Run(t, wasm, `{}`, record.Record{Value: []byte("a")})
			if len(got.Own) != 1 || string(got.Own[0].Value) != c.want {
				t.Errorf("records %+v, verdicts %+v", got.Own, got.Verdicts)
			}
		})
	}
}

func TestErrorsReferToTheSources(t *testing.T) {
	p, err := buildScript(t, "typescript", map[string]string{
		"index.ts": `import { check } from "./lib/check";
interface Unused { a: number }
export function transform(record: wasmill.Record, out: wasmill.Output): void {
  if (record.key === "caught") try { check(record.value) } catch (e) { return out.keepValue(e.stack) }
  check(record.value);
}`,
		"lib/check.ts": `import { fail } from "deep";

export function check(value: string): void {
  fail(Number(value));
}`,
		"node_modules/deep/index.js": strings.Repeat("globalThis.padding = 1;\n", 20_000) + `export function fail(n) {
  if (n === 0) throw new Error("no");
  again(n);
}
function again(n) { fail(n - 1); }`,
	})
	if err != nil {
		t.Fatal(err)
	}
	script, err := os.ReadFile(p.Output())
	if err != nil {
		t.Fatal(err)
	}
	wasm, err := javascript.Module("my.js", script)
	if err != nil {
		t.Fatal(err)
	}
	got := conformance.Run(t, wasm, `{}`, record.Record{Value: []byte("0")}, record.Record{Value: []byte("20")},
		record.Record{Key: []byte("caught"), Value: []byte("0")})
	const thrown, own = "Error: no at fail (node_modules/deep/index.js:20002:26)", " at check (lib/check.ts:4:15) at transform (index.ts:5:9)"
	for i, want := range []string{thrown + own, thrown + " ..." + own} {
		if message := got.Verdicts[i].Message; message != want {
			t.Errorf("got %q\nwant %q", message, want)
		}
	}
	if len(got.Own) != 1 || !strings.Contains(string(got.Own[0].Value), "at transform (index.ts:4:") {
		t.Errorf("error.stack is not translated: %+v", got.Own)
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
