package e2e

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// A replay reaches the leaders of both topics from any broker, and its id prevents duplicates after a failover.
func TestReplayOnACluster(t *testing.T) {
	skipSlowRecovery(t)
	s := startSite(t, "")
	topic(t, s.client(0), "orders", 3)
	topic(t, s.client(0), "orders-dead", 3)
	s.settle()
	first := s.brokers[0]
	cliOutput(t, first, "module", "push", "--builtin", "redact")
	cliOutput(t, first, "pipeline", "set", "orders", "--stage",
		`redact,on_error=dead_letter,dead_letter_topic=orders-dead,config={"mask":["card"]}`)
	var want []string
	for partition := range 3 {
		want = append(want, fmt.Sprint("not-json-", partition))
		cliOutput(t, first, "produce", "orders", "--partition", fmt.Sprint(partition), "-f", inputFile(t, want[partition]))
	}
	cliOutput(t, first, "pipeline", "delete", "orders")

	replay := []string{"dead-letter", "replay", "orders-dead", "--to", "orders", "--id", "once"}
	if out := cliOutput(t, s.brokers[1], replay...); !strings.Contains(out, "3 stored") {
		t.Errorf("the replay printed %q", out)
	}
	first.Kill(t)
	cliOutput(t, s.brokers[2], replay...)
	got := strings.Fields(cliOutput(t, s.brokers[2], "consume", "orders"))
	if slices.Sort(got); !slices.Equal(got, want) {
		t.Errorf("the topic has %q, want %q", got, want)
	}
}
