package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// projectOf makes a project whose module is built already: a filter that keeps values with "error" in them.
func projectOf(t *testing.T, cases string) (dir string) {
	t.Helper()
	module, err := filepath.Abs("../../sdk/c/examples/filter/filter.wasm")
	if err != nil {
		t.Fatal(err)
	}
	dir = t.TempDir()
	if err := os.Symlink(module, filepath.Join(dir, "filter.wasm")); err != nil {
		t.Fatal(err)
	}
	for name, text := range map[string]string{"plugin.json": `{"name":"filter","module":"filter.wasm","test":[["go","version"]]}`, "cases.json": cases} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func TestPluginTest(t *testing.T) {
	good := projectOf(t, `[
		{"name":"keeps errors","config":{"contains":"error"},"records":[
			{"value":"an error","becomes":"kept","outputs":[{"value":"an error"}]}, {"value":"fine","becomes":"dropped"}]},
		{"name":"wants a text","refused":"needs a \"contains\""}]`)
	code, out, errs := run(t, "plugin", "test", good)
	if code != 0 || !strings.Contains(out, "ok      keeps errors\nok      wants a text\n") || !strings.Contains(errs, "go version") {
		t.Errorf("exit %d\n%s%s", code, out, errs)
	}

	bad := projectOf(t, `[
		{"name":"verdict","config":{"contains":"error"},"records":[{"value":"fine","becomes":"kept"}]},
		{"name":"output","config":{"contains":"error"},"records":[{"value":"error","outputs":[{"value":"other"}]}]},
		{"name":"accepted","config":{"contains":"error"},"refused":"no"},
		{"name":"refused","config":{}}]`)
	code, out, errs = run(t, "plugin", "test", bad)
	if code != 1 || !strings.Contains(errs, "4 of 4 cases failed") {
		t.Errorf("exit %d\n%s%s", code, out, errs)
	}
	for _, want := range []string{"record 0 is dropped, not kept", `record 0 becomes test: "error", not "other"`, "the configuration is accepted", `needs a "contains"`} {
		if !strings.Contains(out, want) {
			t.Errorf("%q is not in\n%s", want, out)
		}
	}
}

func TestPluginTestIgnoresNoExpectation(t *testing.T) {
	cases := func(outputs ...string) string {
		for i, o := range outputs {
			outputs[i] = `{"config":{"contains":"e"},"records":[{"key":"k","value":"e","headers":{"a":"b"},"timestamp":5,"outputs":[{` + o + `}]}]}`
		}
		return projectOf(t, "["+strings.Join(outputs, ",")+"]")
	}
	const right = `"headers":{"a":"b"},"timestamp":5,"partition":-1,"key_b64":"aw==","value_b64":"ZQ=="`
	_, out, errs := run(t, "plugin", "test", cases(right, `"headers":{"a":"c"}`, `"timestamp":6`, `"partition":0`, `"key_b64":"ZQ=="`, `"value_b64":"aw=="`))
	if !strings.HasPrefix(out, "ok") || !strings.Contains(errs, "5 of 6 cases failed") {
		t.Errorf("%s%s", out, errs)
	}
	if code, _, errs := run(t, "plugin", "test", cases(`"valeu":"x"`)); code == 0 || !strings.Contains(errs, "valeu") {
		t.Errorf("a misspelled member: exit %d\n%s", code, errs)
	}
}

func TestPluginDeploySaysWhatIsUnchanged(t *testing.T) {
	p := serve(t, t.TempDir())
	dir := projectOf(t, `[]`)
	for _, want := range []string{"module filter@1: ", "module filter@1, unchanged: "} {
		if code, out, errs := run(t, "plugin", "deploy", dir, "--server", p.url); code != 0 || !strings.HasPrefix(out, want) {
			t.Errorf("exit %d, want %q\n%s%s", code, want, out, errs)
		}
	}
}

func TestPluginWithoutItsToolchain(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "p")
	if code, _, errs := run(t, "plugin", "new", "p", "--lang", "c", "--dir", dir); code != 0 {
		t.Fatal(errs)
	}
	t.Setenv("CLANG", "no-such-clang")
	if code, _, errs := run(t, "plugin", "build", dir); code != 1 || !strings.Contains(errs, "no-such-clang is not installed: install clang and lld") {
		t.Errorf("exit %d\n%s", code, errs)
	}
	if code, _, errs := run(t, "plugin", "build", t.TempDir()); code != 2 || !strings.Contains(errs, "plugin new") {
		t.Errorf("without a project: exit %d\n%s", code, errs)
	}
}
