package e2e

import (
	"os"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/wasmill/wasmill/tests/harness"
)

// TestPythonModules checks that push, apply and export agree on the module of a script, and that a new project passes its tests.
func TestPythonModules(t *testing.T) {
	if testing.Short() {
		t.Skip("compiles the Python interpreter")
	}
	t.Parallel()
	dir := t.TempDir()
	const single = "def transform(record, out): out.keep_value(record.value + '!')"
	err := os.CopyFS(dir, fstest.MapFS{
		"src/upper.py":  {Data: []byte("import helper\r\ndef transform(record, out): out.keep_value(helper.up(record.value))\r\n")},
		"src/helper.py": {Data: []byte("def up(text): return text.upper()\n")},
		"src/bad.py":    {Data: []byte("\ndef transform(:\n")},
		"records":       {Data: []byte("hello\n")},
		"setup.yaml": {Data: []byte(`topics: [{name: t, partitions: 2}]
modules: [{name: loud, file: src/upper.py}, {name: inline, language: python, script: "` + single + `"}]
pipelines: [{topic: t, stages: [{module: loud}, {module: inline}]}]`)},
	})
	if err != nil {
		t.Fatal(err)
	}
	b := harness.Start(t, harness.Options{})
	for _, step := range []struct {
		command, want string
		fails         bool
	}{
		{"module push DIR/src/bad.py", "SyntaxError: invalid syntax at bad.py:2", true},
		{"apply -f DIR/setup.yaml", "", false},
		{"module push loud DIR/src/upper.py", "loud@1, unchanged", false},
		{"produce t --file DIR/records", "", false},
		{"consume t", "HELLO!", false},
		{"export DIR/exported", "", false},
		{"module push inline DIR/exported/modules/inline/inline.py", "inline@1, unchanged", false},
		{"module push loud DIR/exported/modules/loud.wasm", "loud@1, unchanged", false},
		{"plugin new mine --lang python --dir DIR/mine", "", false},
		{"plugin test DIR/mine", "ok", false},
	} {
		args := []string{"--server", b.URL, "--timeout", "10m"}
		for word := range strings.FieldsSeq(step.command) {
			args = append(args, strings.Replace(word, "DIR", dir, 1))
		}
		if r := harness.Run(t, nil, args...); (r.Code != 0) != step.fails || !strings.Contains(r.Stdout+r.Stderr, step.want) {
			t.Fatalf("%s: exit %d, %s%s", step.command, r.Code, r.Stdout, r.Stderr)
		}
	}
}
