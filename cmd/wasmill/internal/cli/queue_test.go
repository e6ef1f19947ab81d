//go:build unix

package cli

import (
	"encoding/json"
	"testing"
)

func TestQueueCommands(t *testing.T) {
	must(t, "", "topic", "create", "queued")
	must(t, "a\nb\nc\nd\n", "produce", "queued")
	must(t, "", "queue", "set", "mailer", "--topic", "queued", "--lease", "1h", "--max-deliveries", "3")
	const failsOnce = `echo "$(cat) $RECORD_OFFSET $RECORD_DELIVERIES"; [ $RECORD_DELIVERIES = 2 ]`
	if out := must(t, "", "queue", "work", "mailer", "-n", "2", "--retry-delay", "0", "--", "sh", "-c", failsOnce); out != "a 0 1\na 0 2\n" {
		t.Errorf("the command wrote %q", out)
	}
	var got struct {
		Records []struct{ Value, Receipt string }
	}
	out := must(t, "", "queue", "receive", "mailer", "-n", "9", "--json")
	if err := json.Unmarshal([]byte(out), &got); err != nil || len(got.Records) != 3 || got.Records[0].Value != "b" {
		t.Fatalf("received %s, %v", out, err)
	}
	must(t, "", "queue", "ack", "mailer", got.Records[0].Receipt)
	must(t, "", "queue", "nack", "mailer", got.Records[1].Receipt, "--delay", "1h")
	must(t, "", "queue", "extend", "mailer", got.Records[2].Receipt)
	golden(t, "queue.txt", must(t, "", "queue", "get", "mailer")+must(t, "", "queue", "list")+must(t, "", "queue", "list", "--json"))
	must(t, "", "queue", "delete", "mailer")
	if r := at(t, server, "", "queue", "work", "mailer", "true"); r.code != ExitNotFound {
		t.Errorf("work on a deleted queue: %+v", r)
	}
}
