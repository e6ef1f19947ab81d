package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/exit"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

func TestPipelineTestRunsTheWholeChain(t *testing.T) {
	for at, name := range []string{"chain-first", "chain-second"} { // they obey the first and second byte
		file := filepath.Join(t.TempDir(), name+".wasm")
		if err := os.WriteFile(file, wasmtest.Commands(at), 0o644); err != nil {
			t.Fatal(err)
		}
		must(t, "", "module", "push", file)
	}
	must(t, "", "topic", "create", "chain", "--partitions", "1")
	must(t, "e-stored!\n{\"a\":\"<&>\"}\n", "produce", "chain")
	must(t, "", "pipeline", "set", "chain", "--stage", "chain-first,routes=none", "--stage", "chain-second,on_error=drop")

	const want = `record 2: changed
- ee-12
+ ee-

record 3: rejected
  stage 1 (chain-second@1): not wanted (code 7)
- fr

record 4: routed
  stage 0 (chain-first@1): would fail: topic other is not in the stage's routes
- x
+ to other: x

record 5: dropped
  stage 1 (chain-second@1): failed: cannot go on
- -b

5 records: 1 kept, 1 changed, 1 routed, 1 dropped, 1 rejected; nothing was written
`
	if got := must(t, "{\"a\": \"<&>\"}\r\nee-12\nfr\nx\n-b\n", "pipeline", "test", "chain"); got != want {
		t.Errorf("got\n%s", got)
	}
	const stored = "record 1: changed\n- e-stored!\n+ e-stored\n\n2 records: 1 kept, 1 changed; nothing was written\n"
	if got := must(t, "", "pipeline", "test", "chain", "--last", "5", "--stage", "chain-first"); got != stored {
		t.Errorf("got\n%s", got)
	}
	got := must(t, `{"key":"k","value":"e!"}`, "pipeline", "test", "chain", "--format", "ndjson", "--json")
	if !strings.Contains(got, `"changed"`) || strings.Count(got, `"k"`) != 2 {
		t.Errorf("got %s", got)
	}
	if r := at(t, server, "d", "pipeline", "test", "chain", "-s", "chain-first", "-s", "chain-none"); r.code == exit.OK {
		t.Error("a stage that no record reaches is not checked")
	}
	if got := must(t, "", "consume", "chain"); strings.Count(got, "\n") != 2 {
		t.Errorf("the topic has %q", got)
	}
}

func TestPipelineTestFailsOnRequest(t *testing.T) {
	dir := t.TempDir()
	write := func(name, text string) string {
		file := filepath.Join(dir, name)
		if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
		return file
	}
	must(t, "", "module", "push", write("judged.wasm", string(wasmtest.Commands(0))))
	must(t, "", "topic", "create", "judged", "--partitions", "1")
	for i, c := range []struct {
		input, flags, expected string
		code                   int
		want                   string
	}{
		{"r\n", "", "", exit.OK, "1 rejected"},
		{"keep\ndrop\n", "--strict", "", exit.OK, "1 dropped"},
		{"r\nbad\nx\nkeep\n", "--strict", "", exit.Failure, "3 failed or rejected records"},
		{"{\"a\":1.0,\"b\":[]}\ndrop\nedit!\n", "", "\ufeff{\"b\": [], \"a\": 1}\r\nedit\r\n\r\n", exit.OK, "1 changed"},
		{"k\n", "", "\xff\xfek\x00\r\x00\n\x00", exit.OK, "1 kept"},
		{"[9007199254740993]\n", "", "[9007199254740992]", exit.Failure, "line 1: record 1 becomes judged: [9007199254740993], not [9007199254740992]"},
		{"k1\ndrop\nk3\nk4\n", "", "k1\nk2\nk3\nk4\n", exit.Failure, "line 2: no record becomes \"k2\"\nwasmill: the test failed: 1 difference"},
		{"k1\nk2\n", "", "k2\n", exit.Failure, `record 1 becomes judged: "k1", which is not expected`},
		{`{"key":"a","value":"x"}`, "--format=ndjson", `{"topic":"other","key":"a"}`, exit.OK, "1 routed"},
		{`{"key":"a","value":"x"}`, "--format=ndjson", `{"value":"x"}`, exit.Failure, "becomes other"},
		{`{"value":"k"}`, "--format=ndjson", `{"vaule":"k"}`, exit.Usage, "line 1"},
	} {
		args := append([]string{"pipeline", "test", "judged", "--stage", "judged"}, strings.Fields(c.flags)...)
		if c.expected != "" {
			args = append(args, "--expect", write("expected", c.expected))
		}
		if r := at(t, server, c.input, args...); r.code != c.code || !strings.Contains(r.out+r.err, c.want) {
			t.Errorf("case %d: %+v", i, r)
		}
	}
}

func TestFindingsArePrintedAndStrictRefuses(t *testing.T) {
	file := filepath.Join(t.TempDir(), "checked.wasm")
	if err := os.WriteFile(file, wasmtest.Commands(0), 0o644); err != nil {
		t.Fatal(err)
	}
	must(t, "", "module", "push", file)
	must(t, "", "topic", "create", "checked", "--partitions", "1")
	must(t, "", "topic", "create", "checked-out", "--partitions", "1")
	must(t, "bad\n", "produce", "checked")
	for _, command := range []string{
		"pipeline try checked", "view create checked-view -t checked", "derive create checked -t checked -o checked-out", "pipeline set checked",
	} {
		for _, c := range []struct {
			flag string
			code int
		}{{"--strict", exit.Refused}, {"--strict=false", exit.OK}} {
			r := at(t, server, "", append(strings.Fields(command), "--stage", "checked", c.flag)...)
			if r.code != c.code || !strings.Contains(r.err, "warning: ") || !strings.Contains(r.err, "fails on 1 of 1") {
				t.Errorf("%s %s: %+v", command, c.flag, r)
			}
		}
	}
	must(t, "", "derive", "delete", "checked")
	must(t, "", "view", "delete", "checked-view")
}
