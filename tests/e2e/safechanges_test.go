package e2e

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
)

func TestAModuleCannotWriteToTheSourceOfItsDerivation(t *testing.T) {
	t.Parallel()
	b := harness.Start(t, harness.Options{})
	c, run := b.Client(t), commandsOn(t, b)
	script := filepath.Join(t.TempDir(), "retry.js")
	must(0, os.WriteFile(script, []byte(`export function transform(record, out) {
  const what = record.value;
  if (what === "emit") out.emit({topic: record.topic, value: "again"});
  else if (what === "route") out.route(record.topic);
  else if (what === "partition") out.emit({partition: 1, value: "moved"});
  else out.emit({value: "done"});
}`), 0o600))(t)
	run("module push " + script)
	topic(t, c, "jobs", 2)
	topic(t, c, "finished", 2)
	produce(t, c, "jobs", 0, "emit", "route", "partition", "other")
	run("derive create retry --topic jobs --output finished --stage retry,dead_letter_topic=refused")
	awaitOutput(t, b, "consume finished", "done")
	expectValues(t, "the output", strings.Fields(run("consume finished")), "done")
	expectValues(t, "the source", strings.Fields(run("consume jobs")), "emit", "route", "partition", "other")
	if letters := run("dead-letter list refused --json"); strings.Count(letters, "cannot write to its source") != 3 {
		t.Errorf("the dead letters are %s", letters)
	}
	run("derive create lossy --topic jobs --output finished --stage retry,on_error=drop")
	awaitOutput(t, b, "derive get lossy", "paused: partition 0")
}

func TestARecreatedViewKeepsNoOffsetsOfAnotherTopic(t *testing.T) {
	t.Parallel()
	b := harness.Start(t, harness.Options{})
	c, run := b.Client(t), commandsOn(t, b)
	topic(t, c, "blue", 1)
	topic(t, c, "green", 1)
	produce(t, c, "blue", 0, "old")
	produce(t, c, "green", 0, "first", "second")
	run("view create results --topic blue --stage pass")
	run("consume results --group native --count 1")
	consumer := must(kgo.NewClient(kgo.SeedBrokers(b.Kafka), kgo.ConsumerGroup("kafka"), kgo.ConsumeTopics("results")))(t)
	defer consumer.Close()
	if got := consumer.PollRecords(deadline(t), 1); got.NumRecords() != 1 {
		t.Fatalf("got %+v", got)
	}
	must(0, consumer.CommitUncommittedOffsets(deadline(t)))(t)

	run("view delete results")
	wantText(t, cliFailure(t, b, "view", "create", "results", "--topic", "green", "--stage", "pass"), "stop them first")
	consumer.Close()
	harness.Eventually(t, patience, func(ctx context.Context) error {
		_, err := c.PutView(ctx, "results", "green", []client.Stage{{Module: "pass"}})
		return err
	})
	for _, group := range []string{"native", "kafka"} {
		expectValues(t, group, strings.Fields(run("consume results --count 1 --group "+group)), "first")
	}
}

func TestTheKeyOfASourceShowsNoRedactedField(t *testing.T) {
	t.Parallel()
	b := harness.Start(t, harness.Options{})
	c, run := b.Client(t), commandsOn(t, b)
	topic(t, c, "signups", 1)
	const (
		source  = "source create shop --topic signups --scheme github --key-field "
		mask    = `pipeline set signups --stage redact,config={"hash":["user.mail"],"key":"0123456789abcdef"}`
		refusal = "stays readable in the key"
	)
	run(source + "user.mail")
	wantText(t, cliFailure(t, b, strings.Fields(mask)...), refusal)
	run(mask + ` --stage rekey,config={"fields":["user.mail"]}`)

	run("source delete shop")
	run(mask)
	wantText(t, cliFailure(t, b, strings.Fields(source+"user.mail --secret shop-secret")...), refusal)
	run(source + "user.id --secret shop-secret")
}

func TestTheKeyOfASourceShowsNoFieldThatIsRedactedDownstream(t *testing.T) {
	t.Parallel()
	b := harness.Start(t, harness.Options{})
	c, run := b.Client(t), commandsOn(t, b)
	for _, name := range []string{"signups", "renamed", "rekeyed", "safe"} {
		topic(t, c, name, 1)
	}
	const (
		source = "source create shop --topic signups --scheme github --key-field "
		mask   = ` --stage redact,config={"hash":["mail"],"key":"0123456789abcdef"}`
		rekey  = ` --stage rekey,config={"fields":["mail"]}`
	)
	refused := func(step, command string) {
		t.Helper()
		wantText(t, cliFailure(t, b, strings.Fields(command)...), step+" redacts the key_field")
	}
	run(source + "mail")
	refused("view masked", "view create masked --topic signups"+mask)
	refused("derivation masked", "derive create masked --topic signups --output safe"+mask)
	run("derive create masked --topic signups --output safe" + mask + rekey)
	run("view create hashed --topic signups" + mask + rekey)
	run(`view create other --topic signups --stage redact,config={"mask":["card"]}`)

	run(`derive create rename --topic signups --output renamed --stage rename,config={"fields":{"mail":"contact"}}`)
	refused("view far", `view create far --topic renamed --stage redact,config={"mask":["contact"]}`)
	run(`derive create rekey --topic signups --output rekeyed --stage rekey,config={"fields":["id"]}`)
	run("view create far --topic rekeyed" + mask)

	run("source delete shop")
	run("view create masked --topic signups" + mask)
	refused("view masked", source+"mail --secret shop-secret")
	run(source + "id --secret shop-secret")
}
