package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/tests/harness"
)

func (e *linkEnd) awaitStranded(want string) {
	e.t.Helper()
	e.awaitLink(func(l *api.Link) bool { return fmt.Sprint(l.Status.Stranded) == want })
}

func (e *linkEnd) wantDump(name string, want ...string) {
	e.t.Helper()
	if got := must(e.dump(name))(e.t); fmt.Sprint(got) != fmt.Sprint(want) {
		e.t.Errorf("%s has %.200q, want %q", name, got, want)
	}
}

func TestLinkReportsAndSavesStrandedRecords(t *testing.T) {
	t.Parallel()
	source, target := startLinkEnd(t, harness.Options{}), startLinkEnd(t, harness.Options{})
	topic(t, source.c, "orders", 2)
	produce(t, source.c, "orders", 0, "copied")
	target.run("link", "create", "old", "--from", source.Kafka, "--topics", "orders")
	save := func(into string) []string {
		return []string{"link", "save", "old", "--topic", "orders", "--into", into}
	}
	target.refuses("has not promoted", save("late")...)
	target.awaitCopy(source, "orders")
	target.run("link", "promote", "old")
	target.refuses("no stranded records", save("late")...)
	produce(t, target.c, "orders", 0, "local", "local")

	writer := transactor(t, source.Broker)
	writeTransaction(t, writer, "orders", kgo.TryAbort, "k=lost")
	writeTransaction(t, writer, "orders", kgo.TryCommit, "k=a", "k=b")
	source.run("topic", "alter", "orders", "--partitions", "3")
	produce(t, source.c, "orders", 2, "k=c")
	target.crash()
	target.awaitStranded("[{orders 0 1 6 2 false} {orders 2 0 1 1 false}]")
	wantText(t, target.run("link", "get", "old"), "wasmill link save old --topic orders")
	wantText(t, fmt.Sprint(must(target.c.Links().Describe(deadline(t), "old"))(t).Warnings), "3 in partition 0, 2")
	wantText(t, string(must(target.c.Metrics(deadline(t)))(t)), `wasmill_link_stranded_records{link="old",topic="orders"} 3`)

	target.refuses("which exists", save("orders")...)
	wantText(t, target.run(save("late")...), "Saved 3 records")
	target.wantDump("late", "0: 1-6", "3 k=a", "4 k=b", "1: 0-0", "2: 0-1", "0 k=c")
	target.awaitStranded("[]")
	produce(t, source.c, "orders", 0, "k=d")
	target.awaitStranded("[{orders 0 6 7 1 false}]")
	target.run(save("later")...)
	target.wantDump("later", "0: 6-7", "6 k=d", "1: 0-0", "2: 0-0")
}

func TestLinkedPipelineStartsWithThePromotion(t *testing.T) {
	t.Parallel()
	source, target := startLinkEnd(t, harness.Options{}), startLinkEnd(t, harness.Options{})
	topic(t, source.c, "orders", 1)
	manifest := func(derived string) string {
		path := filepath.Join(t.TempDir(), "standby.yaml")
		must(0, os.WriteFile(path, fmt.Appendf(nil, `
links: [{name: old, from: {brokers: [%q]}, topics: [orders]}]
topics: [{name: public}]
pipelines: [{topic: orders, all_writes: true, stages: [{module: redact, config: {remove: [mail]}}]}]
derivations: [{name: publish, topic: orders, output: public, stages: [{module: redact, config: {remove: [%s]}}]}]
`, source.Kafka, derived), 0o600))(t)
		return path
	}
	target.run("apply", "-f", manifest("mail"))
	const raw = `{"id":1,"mail":"a@b.c"}`
	produce(t, source.c, "orders", 0, raw)
	target.awaitValues("orders", raw)
	wantText(t, fmt.Sprint(must(target.c.Pipeline(deadline(t), "orders"))(t).Warnings), "never applies to the records that its link copies")
	target.refuses("read-only", "produce", "orders", "-f", inputFile(t, raw))
	target.refuses("until the topic is promoted", "apply", "-f", manifest("id"))
	if copies := target.run("topic", "copies", "orders", "--field", "mail", "--json"); !strings.Contains(copies, `"link"`) {
		t.Errorf("the copies omit the link: %s", copies)
	}

	target.crash()
	target.run("link", "promote", "old")
	produce(t, target.c, "orders", 0, raw)
	target.awaitValues("orders", raw, `{"id":1}`)
	target.run("apply", "-f", manifest("mail"))
}
