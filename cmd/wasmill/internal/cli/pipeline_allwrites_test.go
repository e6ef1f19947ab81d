package cli

import (
	"strings"
	"testing"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/exit"
)

func TestAllWritesFlagAndWarnings(t *testing.T) {
	must(t, "", "module", "push", "--builtin", "pii")
	must(t, "", "topic", "create", "guarded")
	must(t, "", "topic", "create", "guarded-source")
	const warning = `warning: records from derivation "guarded-feed" bypass the pipeline of topic "guarded"; set --all-writes`
	run := func(warns bool, stdin string, args ...string) string {
		t.Helper()
		r := at(t, server, stdin, args...)
		if r.code != exit.OK || strings.Contains(r.err, warning) != warns {
			t.Fatalf("%q: exit code %d: %s", args, r.code, r.err)
		}
		return r.out
	}
	run(false, "", "pipeline", "set", "guarded", "--stage", "pii")
	run(false, "", "derive", "create", "guarded-feed", "--topic", "guarded-source", "--output", "guarded", "--stage", "pii")
	t.Cleanup(func() { at(t, server, "", "derive", "delete", "guarded-feed") })
	run(true, "", "pipeline", "set", "guarded", "--stage", "pii", "--all-writes=false")
	if shown := run(true, "", "pipeline", "set", "guarded", "--stage", "pii,on_error=drop"); !strings.Contains(shown, "Bypassed") {
		t.Errorf("a change without the flag has replaced the setting:\n%s", shown)
	}
	if r := at(t, server, "", "status"); !strings.Contains(r.out, "the records of derivation guarded-feed bypass its masks") {
		t.Errorf("status omits the bypassed mask:\n%s", r.out)
	}
	without := run(true, "", "pipeline", "get", "guarded", "--json")
	run(true, without, "pipeline", "set", "guarded", "--file", "-")
	with := run(false, "", "pipeline", "set", "guarded", "--stage", "pii", "--all-writes", "--json")
	run(true, with, "pipeline", "set", "guarded", "--file", "-", "--all-writes=false")
	if r := at(t, server, with, "pipeline", "try", "guarded", "--file", "-"); r.code != exit.Usage || !strings.Contains(r.err, "all_writes") {
		t.Errorf("a candidate's all_writes was ignored: exit code %d: %s", r.code, r.err)
	}
	run(false, with, "pipeline", "set", "guarded", "--file", "-")
	run(false, with, "pipeline", "try", "guarded", "--file", "-")
}
