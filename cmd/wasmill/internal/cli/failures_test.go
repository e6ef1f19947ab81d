package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/wasm/wasmtest"
)

// TestFailingStagesAreShown: a module that fails on everything is told wherever somebody looks.
func TestFailingStagesAreShown(t *testing.T) {
	must(t, "", "module", "push", moduleFile(t, "failing", wasmtest.Commands(0)))
	name := topic(t)
	must(t, "", "pipeline", "set", name, "--stage", "failing,on_error=drop")
	if out := must(t, "", "pipeline", "get", name); strings.Contains(out, "breaker") {
		t.Errorf("before anything failed:\n%s", out)
	}
	at(t, server, strings.Repeat("trap\n", 20), "produce", name)
	out := must(t, "", "pipeline", "get", name)
	for _, want := range []string{"failing@1", "20", "open", "unreachable"} {
		if !strings.Contains(out, want) {
			t.Errorf("no %q in\n%s", want, out)
		}
	}
	if r := at(t, server, "", "status"); r.code == 0 || !strings.Contains(r.out, "stage 0 (failing@1) fails on all records") {
		t.Errorf("%+v", r)
	}
	must(t, "", "topic", "delete", name)
	must(t, "", "module", "delete", "failing")
}

// What a module says is shown, and not obeyed by the terminal.
func TestModulesDoNotControlTheTerminal(t *testing.T) {
	const text, i32 = "\x1b]0;title\a", wasmtest.I32
	say := func(c *wasmtest.Code) *wasmtest.Code {
		return c.I32(3).I32(wasmtest.DataAt).I32(int32(len(text))).Call(0)
	}
	must(t, "", "module", "push", moduleFile(t, "escaping", wasmtest.With(wasmtest.Parts{
		Imports: [][4]string{{"wasmill_v1", "log", i32 + i32 + i32, ""}}, Data: text,
		Init:    func(c *wasmtest.Code) { say(c).Get(1).I32(2).Gt() }, // it refuses all but {}
		Process: func(c *wasmtest.Code) { say(c).Unreachable() },
	})))
	name := topic(t)
	must(t, "", "pipeline", "set", name, "--stage", "escaping")
	for _, args := range [][]string{
		{"produce", name}, {"pipeline", "get", name}, {"module", "test", "escaping"}, {"module", "logs", "escaping"},
		{"pipeline", "set", name, "--stage", `escaping,config={"a":1}`},
	} {
		r := at(t, server, `{"value":"v"}`, args...)
		if shown := r.out + r.err; strings.ContainsAny(shown, "\x1b\a") || !strings.Contains(shown, `\x1b]0;title\a`) {
			t.Errorf("%s: %q", args, shown)
		}
	}
	must(t, "", "topic", "delete", name)
	must(t, "", "module", "delete", "escaping")
}

func moduleFile(t *testing.T, name string, wasm []byte) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), name+".wasm")
	if err := os.WriteFile(file, wasm, 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}
