package e2e

import (
	"strings"
	"testing"

	"github.com/wasmill/wasmill/tests/harness"
)

func TestReadsReportAnOpenTransaction(t *testing.T) {
	t.Parallel()
	b := harness.Start(t, harness.Options{})
	c := b.Client(t)
	topic(t, c, "payments", 2)
	topic(t, c, "copies", 2)
	produce(t, c, "payments", 0, `{"n":1}`)
	cliOutput(t, b, "view", "create", "shown", "--topic", "payments", "--stage", "pass")
	expect := func(command, output string, warnings int) {
		t.Helper()
		r := harness.Run(t, []string{"WASMILL_SERVER=" + b.URL}, strings.Fields(command)...)
		got := strings.Count(r.Stderr, "an open transaction hides partition 0 from offset 1 on")
		if r.Code != 0 || !strings.HasPrefix(r.Stdout, output) || got != warnings || strings.Count(r.Stderr, "transaction") != got {
			t.Errorf("%s: exit code %d, %q and %q; want %q and %d warnings", command, r.Code, r.Stdout, r.Stderr, output, warnings)
		}
	}
	expect("count payments", "1\n", 0)
	whileTransactionIsOpen(t, b, "payments", func() {
		produce(t, c, "payments", 0, `{"n":2}`)
		expect("count payments", "1\n", 1)
		expect("count shown", "1\n", 1)
		expect("copy payments copies", "", 1)
		for flags, warnings := range map[string]int{"": 1, "--tail 5": 1, "--until 9": 1, "--where true": 1, "--until 1": 0, "-n 1": 0} {
			expect("consume payments "+flags, `{"n":1}`, warnings)
		}
		expect("consume payments --partition 1", "", 0)
	})
}
