package cli

import (
	"testing"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/exit"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

func TestDelayIsRefusedUnlessAQueueWaits(t *testing.T) {
	t.Parallel()
	admin := adminShell(t, startSecured(t, broker.AuthOn))
	admin.ok("", "topic create jobs -p 1")
	admin.expect(exit.NotFound, "jbos", "a\n", "produce jbos --delay 1h")
	admin.expect(exit.Usage, "no queue reads", "a\n", "produce jobs --delay 1h")
	admin.ok("", "queue set audit --topic jobs")
	admin.expect(exit.Usage, "has no due header", "a\n", "produce jobs --delay 1h")
	admin.ok("", "queue set later --topic jobs --due-header at")
	admin.expect(exit.Usage, `--due-header "at"`, "a\n", "produce jobs --delay 1h")
	admin.expect(exit.Usage, "would never run", "a\n", "produce jobs --delay 7d --due-header at")
	admin.expect(exit.Failure, "would never run", `{"value":"a","timestamp":"2020-01-01T00:00:00Z"}`,
		"produce jobs --format ndjson --delay 1h --due-header at")
	if out := admin.ok("", "consume jobs"); out != "" {
		t.Errorf("refused commands have written %q", out)
	}

	admin.ok("longest\n", "produce jobs --delay 6d --due-header at")
	admin.ok("soon\n", "produce jobs --delay 1ms --due-header at")
	admin.expect(exit.OK, "soon", "", "queue work later -n 1 cat")
	admin.expect(exit.OK, `"delayed": 1`, "", "queue get later --json")

	admin.ok("", "acl grant app --role producer --topic jobs")
	admin.as("app").ok("b\n", "produce jobs --delay 1h --due-header at") // it sees no queue
}

func TestDelayFindsTheQueuesBehindViewsAndDerivations(t *testing.T) {
	t.Parallel()
	admin := adminShell(t, startSecured(t, broker.AuthOn))
	admin.ok("", "module push copy", admin.file(string(wasmtest.Commands(0))))
	for _, line := range []string{
		"topic create first", "topic create second", "view create seen --topic second --stage copy",
		"derive create step --topic first --output second --stage copy", "queue set later --topic seen --due-header deliver-at",
	} {
		admin.ok("", line)
	}
	for _, topic := range []string{"first", "second"} {
		admin.ok("a\n", "produce --delay 1h "+topic)
		admin.expect(exit.Usage, `queue "later"`, "a\n", "produce --delay 7d "+topic)
	}
}
