package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/wasmill/wasmill/tests/harness"
)

// awaitProgressText waits until the progress of a derivation mentions a text.
func (e *linkEnd) awaitProgressText(derivation, text string) {
	e.t.Helper()
	e.until(func() error {
		d, err := e.c.Derivation(deadline(e.t), derivation)
		if err == nil && !strings.Contains(fmt.Sprintf("%+v", d.Progress), text) {
			err = fmt.Errorf("the progress of %s is %+v, want %q", derivation, d.Progress, text)
		}
		return err
	})
}

// produceAt writes a record whose timestamp is in ms since 1970.
func produceAt(t *testing.T, k *kgo.Client, topic string, at int64) {
	t.Helper()
	r := &kgo.Record{Topic: topic, Key: []byte("k"), Value: []byte("{}"), Timestamp: time.UnixMilli(at)}
	if err := k.ProduceSync(deadline(t), r).FirstErr(); err != nil {
		t.Fatal(err)
	}
}

func TestJoinWaitsForTheLinkOfItsTable(t *testing.T) {
	t.Parallel()
	source, local := startLinkEnd(t, harness.Options{}), startLinkEnd(t, harness.Options{})
	source.run("topic", "create", "customers", "--cleanup", "compact")
	local.run("link", "create", "old", "--from", source.Kafka, "--topics", "customers")
	local.run("topic", "create", "orders")
	local.run("topic", "create", "joined")
	local.run("module", "push", "--builtin", "lookup")
	local.run("derive", "create", "join", "--topic", "orders", "--output", "joined", "--stage", `lookup,config={"table":"customers","into":"c"}`)
	orders, customers := kafkaClient(t, local.Broker), transactor(t, source.Broker)

	local.run("link", "pause", "old")
	writeTransaction(t, customers, "customers", kgo.TryCommit, "k=1") // the source ends with a marker, which is not copied
	produceAt(t, orders, "orders", 1)
	local.awaitProgressText("join", `waiting for link "old" (paused)`)
	local.refuses(`link "old" (paused)`, "status")
	local.run("link", "resume", "old")
	local.awaitValues("joined", `{"c":1}`)

	source.Kill(t)
	produceAt(t, orders, "orders", 2)
	local.awaitProgressText("join", `waiting for link "old" (its source does not answer)`)
	local.run("link", "promote", "old", "--force")
	local.awaitValues("joined", `{"c":1}`, `{"c":1}`)
}

func TestOutageOfALinkHoldsStreamTime(t *testing.T) {
	t.Parallel()
	source, local := startLinkEnd(t, harness.Options{}), startLinkEnd(t, harness.Options{})
	source.run("topic", "create", "clicks")
	local.run("link", "create", "old", "--from", source.Kafka, "--topics", "clicks")
	for _, name := range []string{"copied", "counts"} {
		local.run("topic", "create", name)
	}
	local.run("module", "push", "--builtin", "pass")
	local.run("module", "push", "--builtin", "aggregate")
	local.run("derive", "create", "copy", "--topic", "clicks", "--output", "copied", "--stage", "pass")
	clicks := kafkaClient(t, source.Broker)
	produceAt(t, clicks, "clicks", 1000)
	local.awaitValues("copied", "{}")
	local.run("link", "pause", "old")
	produceAt(t, clicks, "clicks", 1999)
	local.run("derive", "create", "count", "--topic", "copied", "--output", "counts", "--idle-timeout", "2s",
		"--stage", `aggregate,config={"size":"1s","grace":"0s"}`)
	local.awaitProgressText("count", "its link is paused, failing or behind")
	local.run("link", "resume", "old")
	local.awaitValues("counts", `{"start":1000,"end":2000,"count":2}`) // the idle timeout applies again
}

func TestFutureTimestampOfALinkedTopicClosesNoWindow(t *testing.T) {
	t.Parallel()
	source, local := startLinkEnd(t, harness.Options{}), startLinkEnd(t, harness.Options{})
	source.run("topic", "create", "clicks")
	local.run("link", "create", "old", "--from", source.Kafka, "--topics", "clicks")
	local.run("topic", "create", "counts")
	local.run("derive", "create", "count", "--topic", "clicks", "--output", "counts", "--stage", `aggregate,config={"size":"1s"}`)
	clicks := kafkaClient(t, source.Broker)
	for _, at := range []int64{1000, time.Now().Add(50 * time.Minute).UnixMilli(), 1999, 600_000} {
		produceAt(t, clicks, "clicks", at)
	}
	local.awaitValues("counts", `{"start":1000,"end":2000,"count":2}`)
}

func TestPendingTimerHoldsAnIdleWindow(t *testing.T) {
	t.Parallel()
	b := startLinkEnd(t, harness.Options{})
	script := filepath.Join(t.TempDir(), "echo.js")
	if err := os.WriteFile(script, []byte(`export function transform(r, out) {
  if (r.isTimer) return out.emit({ value: {} });
  wasmill.state.setTimer(r.key, r.timestamp + 200);
  out.keep();
}`), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"events", "echoed", "counts"} {
		b.run("topic", "create", name)
	}
	b.run("module", "push", script)
	b.run("module", "push", "--builtin", "aggregate")
	b.run("derive", "create", "echo", "--topic", "events", "--output", "echoed", "--idle-timeout", "1h", "--stage", "echo")
	b.run("derive", "create", "count", "--topic", "echoed", "--output", "counts", "--idle-timeout", "100ms",
		"--stage", `aggregate,config={"size":"1s","grace":"0s"}`)
	events := kafkaClient(t, b.Broker)
	produceAt(t, events, "events", 1000)
	b.awaitProgressText("count", "derivation echo, partition 0 (pending timer)")
	produceAt(t, events, "events", 5000)
	b.awaitValues("counts", `{"start":1000,"end":2000,"count":2}`)
}
