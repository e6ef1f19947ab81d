package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/wasmill/wasmill/core/api"
	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
)

// awaitProgress waits until the link has copied further records to every partition.
func (e *linkEnd) awaitProgress() {
	e.t.Helper()
	var before []api.LinkedPartition
	e.awaitLink(func(l *api.Link) bool {
		now := l.Status.Topics[0].Partitions
		if before == nil && !slices.ContainsFunc(now, func(p api.LinkedPartition) bool { return p.NextOffset < 0 }) {
			before = now
		}
		return before != nil && !slices.ContainsFunc(now, func(p api.LinkedPartition) bool {
			return p.NextOffset <= before[p.Partition].NextOffset
		})
	})
}

// startLinkEnds starts a cluster of three brokers.
func startLinkEnds(t *testing.T) []*linkEnd {
	all := []*linkEnd{startLinkEnd(t, harness.Options{})}
	for id := 2; id <= 3; id++ {
		all = append(all, startLinkEnd(t, harness.Options{Args: []string{"--broker-id", strconv.Itoa(id), "--join", all[0].URL}}))
	}
	return all
}

// A link that is far behind fetches the next response while it stores one.
func TestLinkCopiesALargeBacklog(t *testing.T) {
	t.Parallel()
	source, target := startLinkEnd(t, harness.Options{}), startLinkEnd(t, harness.Options{})
	topic(t, source.c, "orders", 1)
	writer := kafkaClient(t, source.Broker, kgo.TransactionalID("writer"), kgo.ProducerBatchCompression(kgo.NoCompression()))
	for n := range 9 { // transactions span responses
		var pairs []string
		for i := range 5 {
			pairs = append(pairs, fmt.Sprintf("%d.%d=%s", n, i, strings.Repeat("x", 500_000)))
		}
		writeTransaction(t, writer, "orders", n%3 != 1, pairs...)
	}
	target.run("link", "create", "old", "--from", source.Kafka, "--topics", "orders")
	target.run("link", "wait", "old")
	target.awaitCopy(source, "orders")
}

func TestLinkFollowsTheLeadersOfItsSource(t *testing.T) {
	if testing.Short() {
		t.Skip("slow; make test-full runs it")
	}
	t.Parallel()
	sources, target := startLinkEnds(t), startLinkEnd(t, harness.Options{})
	harness.CreateTopic(t, sources[1].c, client.TopicSpec{Name: "orders", Partitions: 3, Replication: 3})
	stop := keepProducing(t, sources[1].Broker, "orders")
	target.run("link", "create", "old", "--from", sources[0].Kafka, "--topics", "orders")
	target.awaitProgress()
	sources[0].Kill(t) // the only address in the definition
	target.awaitProgress()
	stop()
	target.awaitCopy(sources[1], "orders")
}

// A leader that misses a promotion must not copy further records, or delete local ones, when it runs again.
func TestLeaderThatMissedAPromotionCopiesNothing(t *testing.T) {
	if testing.Short() {
		t.Skip("slow; make test-full runs it")
	}
	t.Parallel()
	source, targets := startLinkEnd(t, harness.Options{}), startLinkEnds(t)
	topic(t, source.c, "orders", 1)
	produce(t, source.c, "orders", 0, "copied")
	targets[0].run("link", "create", "old", "--from", source.Kafka, "--topics", "orders", "--replication", "3")
	targets[0].awaitCopy(source, "orders")
	awaitSound(t, targets[0].c, 1)
	leader := must(strconv.Atoi(must(targets[0].c.Topic(deadline(t), "orders"))(t).State[0].Leader))(t) - 1
	stale, other := targets[leader], targets[(leader+1)%3]
	stale.Pause(t)
	other.awaitLink(func(l *api.Link) bool { return len(l.Unreachable) == 1 && l.Status.Topics[0].Partitions[0].Lag == 0 })
	other.run("link", "promote", "old")
	produce(t, source.c, "orders", 0, "too late", "too late") // completes the fetch of the paused leader
	must(source.c.DeleteRecords(deadline(t), "orders", 0, "1"))(t)
	stale.Resume(t)
	awaitSound(t, other.c, 1)
	produce(t, stale.c, "orders", 0, "local")
	for _, e := range targets {
		e.awaitValues("orders", "copied", "local")
	}
}

func TestLinkCopiesExactlyOnceThroughKills(t *testing.T) {
	if testing.Short() {
		t.Skip("slow; make test-full runs it")
	}
	t.Parallel()
	source, targets := startLinkEnd(t, harness.Options{}), startLinkEnds(t)
	topic(t, source.c, "orders", 3)
	stop := keepProducing(t, source.Broker, "orders")
	targets[0].run("link", "create", "old", "--from", source.Kafka, "--topics", "orders", "--replication", "3")
	targets[0].awaitProgress()
	targets[0].Kill(t)
	targets[1].awaitProgress()
	source.crash()
	targets[0].restart()
	targets[1].awaitProgress()
	targets[2].Pause(t) // a leader that does not know that it was replaced
	targets[1].awaitProgress()
	targets[2].Resume(t)
	stop()
	targets[1].run("link", "wait", "old")
	wantText(t, targets[1].run("link", "promote", "old"), "no further records")
	targets[0].awaitCopy(source, "orders")
	for number := range int32(3) {
		produce(t, targets[2].c, "orders", number, "local")
	}
}

func TestLinkStopsAtAnotherHistory(t *testing.T) {
	t.Parallel()
	source, target := startLinkEnd(t, harness.Options{}), startLinkEnd(t, harness.Options{})
	all := []string{"purged", "recreated", "regrown", "shorter", "then-elected"}
	for _, name := range append(all, "taken") {
		topic(t, source.c, name, 1)
		produce(t, source.c, name, 0, "a")
	}
	topic(t, target.c, "taken", 1)
	target.refuses("takes none over", "link", "create", "old", "--from", source.Kafka, "--topics", "taken")
	target.refuses("this cluster", "link", "create", "old", "--from", target.Kafka, "--topics", "*")
	source.Stop(t)
	target.refuses("check its address", "link", "create", "old", "--from", source.Kafka, "--topics", "*")
	saved := filepath.Join(t.TempDir(), "saved")
	must(0, os.CopyFS(saved, os.DirFS(source.Data)))(t)
	source.restart()
	target.run("link", "create", "old", "--from", source.Kafka, "--topics", "*", "--keep-records")
	for _, name := range all[1:] {
		produce(t, source.c, name, 0, "b")
	}
	writeTransaction(t, transactor(t, source.Broker), "then-elected", kgo.TryAbort, "k=lost")
	for _, name := range all {
		target.awaitCopy(source, name)
	}
	target.awaitError("takes none over")
	target.awaitValues("taken")

	target.run("link", "pause", "old")
	source.Stop(t)
	must(0, os.RemoveAll(source.Data))(t)
	must(0, os.Rename(saved, source.Data))(t)
	source.restart()
	produce(t, source.c, "regrown", 0, "other", "c")
	produce(t, source.c, "then-elected", 0, "b") // its last record is the same, but the offsets of the gap get records
	source.crash()
	produce(t, source.c, "then-elected", 0, "c", "d", "e")
	produce(t, source.c, "purged", 0, "never seen", "never seen", "d")
	must(source.c.DeleteRecords(deadline(t), "purged", 0, "3"))(t)
	must(0, source.c.DeleteTopic(deadline(t), "recreated"))(t)
	topic(t, source.c, "recreated", 1)
	produce(t, source.c, "recreated", 0, "x", "y", "z")
	target.run("link", "resume", "old")
	for _, reason := range []string{
		"was re-created", "no longer has the record that was copied from offset 1", "it ends at offset 1", "no longer reaches offset 4",
	} {
		target.awaitError(reason)
	}
	target.awaitValues("purged", "a", "d")

	produce(t, source.c, "shorter", 0, "b", "c") // the evidence is gone
	target.crash()
	l := target.awaitLink(func(l *api.Link) bool {
		return l.State == api.ConnectorFailing && l.Status.Topics[0].Partitions[0].Lag == 0
	})
	if p := l.Status.Topics[0].Partitions[0]; p.SkippedOffsets != 2 || !slices.Equal(p.Skipped, []api.OffsetRange{{From: 1, To: 3}}) {
		t.Errorf("skipped: %+v", p)
	}
	status := harness.Run(t, []string{"WASMILL_SERVER=" + target.URL}, "status").Stdout
	wantText(t, status, "topic purged lacks 2 offsets")
	wantText(t, status, "topic shorter is stopped")
	wantText(t, status, "old, failing, 5 topics")
	wantText(t, string(must(target.c.Metrics(deadline(t)))(t)), `wasmill_link_stopped{link="old",topic="regrown"} 1`)
	for _, name := range all[1:] {
		target.awaitValues(name, "a", "b")
	}
	target.refuses("is stopped", "link", "promote", "old", "--topics", "regrown")
	wantText(t, target.run("link", "promote", "old", "--topics", "regrown", "--force"), "was stopped")
	must(0, target.c.DeleteTopic(deadline(t), "recreated"))(t)
	target.awaitCopy(source, "recreated")

	source.Stop(t)
	must(0, os.RemoveAll(source.Data))(t)
	source.restart()
	target.awaitLink(func(l *api.Link) bool {
		return l.State == api.ConnectorHalted && strings.Contains(l.LastError, "the source is now cluster")
	})
}

func TestRestoredLinkContinuesWhereTheBackupEnds(t *testing.T) {
	t.Parallel()
	source, target := startLinkEnd(t, harness.Options{}), startLinkEnd(t, harness.Options{})
	topic(t, source.c, "orders", 1)
	writer := transactor(t, source.Broker)
	writeTransaction(t, writer, "orders", kgo.TryCommit, "k=a")
	target.run("link", "create", "old", "--from", source.Kafka, "--topics", "orders")
	target.awaitCopy(source, "orders")
	backups, data := filepath.Join(t.TempDir(), "backups"), filepath.Join(t.TempDir(), "data")
	target.run("backup", "create", backups)
	writeTransaction(t, writer, "orders", kgo.TryCommit, "k=b")
	target.run("restore", backups, "--data", data)

	restored := startLinkEnd(t, harness.Options{Data: data})
	restored.awaitLink(func(l *api.Link) bool { return l.State == api.ConnectorHalted })
	restored.refuses("link old fills it", "produce", "orders", "-f", inputFile(t, "x"))
	restored.awaitValues("orders", "a")
	restored.run("link", "resume", "old")
	restored.awaitCopy(source, "orders")
}

func TestLinkOfAViewSurvivesItsChange(t *testing.T) {
	t.Parallel()
	source, target := startLinkEnd(t, harness.Options{}), startLinkEnd(t, harness.Options{})
	target.run("link", "create", "old", "--from", source.Kafka, "--topics", "mask*")
	target.awaitError("the patterns match no topic")
	target.refuses("link old is not up to date", "link", "wait", "old", "--for", "3s")
	topic(t, source.c, "orders", 1)
	source.run("module", "push", "--builtin", "redact")
	mask := func(field string) {
		stage := client.Stage{Module: "redact", Config: []byte(`{"mask":["` + field + `"]}`)}
		must(source.c.PutView(deadline(t), "masked", "orders", []client.Stage{stage}))(t)
		produce(t, source.c, "orders", 0, `{"a":"1","b":"2"}`)
	}
	mask("a")
	target.awaitCopy(source, "masked")
	target.run("link", "pause", "old")
	mask("b")
	target.run("link", "resume", "old")
	target.awaitValues("masked", `{"a":"[redacted]","b":"2"}`, `{"a":"1","b":"[redacted]"}`)
}

func TestLinkWarnsOfMissedTombstones(t *testing.T) {
	t.Parallel()
	source, target := startLinkEnd(t, harness.Options{Args: []string{"--maintain-every", "100ms"}}), startLinkEnd(t, harness.Options{})
	for _, name := range []string{"users", "whole"} {
		source.run("topic", "create", name, "--cleanup", "compact", "--config", "delete.retention.ms=1", "--config", "segment.bytes=65536",
			"--config", "min.compaction.lag.ms=0", "--config", "min.cleanable.dirty.ratio=0")
		produce(t, source.c, name, 0, "ann=1")
	}
	target.run("link", "create", "old", "--from", source.Kafka, "--topics", "*")
	target.run("link", "wait", "old")
	target.run("link", "pause", "old")
	putRow(t, kafkaClient(t, source.Broker), []byte("ann"), nil)
	produce(t, source.c, "whole", 0, "bob=2")
	source.until(func() error {
		produce(t, source.c, "users", 0, "bob="+strings.Repeat("2", 40<<10)) // so that segments are sealed
		if first := rows(t, source.c, "users", 0)[0]; first.Key == "ann" {
			return fmt.Errorf("the source still has offset %d", first.Offset)
		}
		return nil
	})
	target.run("link", "resume", "old")
	target.run("link", "wait", "old")
	report := target.run("link", "promote", "old")
	if wantText(t, report, "topic users: it may have keys that the source deleted"); strings.Contains(report, "whole") {
		t.Errorf("a topic without gaps is suspected: %s", report)
	}
}

func TestLinkStartsAtATime(t *testing.T) {
	t.Parallel()
	source, target := startLinkEnd(t, harness.Options{}), startLinkEnd(t, harness.Options{})
	source.run("topic", "create", "table", "--cleanup", "compact")
	topic(t, source.c, "mixed", 1)
	topic(t, source.c, "quiet", 1)
	k := kafkaClient(t, source.Broker)
	for _, name := range []string{"table", "mixed", "quiet"} {
		old := &kgo.Record{Topic: name, Key: []byte("k"), Value: []byte("old"), Timestamp: time.Now().Add(-2 * time.Hour)}
		must(0, k.ProduceSync(deadline(t), old).FirstErr())(t)
	}
	must(0, k.ProduceSync(deadline(t), &kgo.Record{Topic: "mixed", Value: []byte("new")}).FirstErr())(t)
	target.run("link", "create", "old", "--from", source.Kafka, "--topics", "*", "--start-from", "1h")
	target.run("link", "wait", "old")
	commitOffset(t, k, "slow", "mixed", 0)
	target.awaitLink(groupIs("slow", api.GroupBehind))
	commitOffset(t, k, "slow", "mixed", 1)
	target.awaitLink(groupIs("slow", api.GroupSynced))
	for name, want := range map[string]string{"table": "[0: 0-1 0 k=old]", "mixed": "[0: 1-2 1 =new]", "quiet": "[0: 1-1]"} {
		wantText(t, fmt.Sprint(must(target.dump(name))(t)), want)
	}

	fromEarliest := []string{"link", "create", "old", "--from", source.Kafka, "--topics", "*", "--replace"}
	target.refuses("topic mixed would still lack its earlier records", fromEarliest...)
	target.run("link", "pause", "old")
	target.run("topic", "delete", "mixed")
	must(source.c.DeleteRecords(deadline(t), "quiet", 0, "1"))(t)
	target.run(fromEarliest...)
	target.run("link", "resume", "old")
	target.awaitCopy(source, "mixed")
}

// TestLinkWithoutExpectedOffsetIsCaught builds copiers that forget what they have appended. Only the partition's check
// keeps them from writing records twice.
func TestLinkWithoutExpectedOffsetIsCaught(t *testing.T) {
	if testing.Short() {
		t.Skip("slow; make test-full runs it")
	}
	t.Parallel()
	forgets := harness.Change{File: "core/connect/link/fetcher.go", Old: "cur.end, cur.note = next, n", New: "cur.note = n"}
	unchecked := harness.Change{File: "core/storage/partition/copy.go", Old: "end != *a.copyAt {", New: "end < 0 {"}
	for _, changes := range [][]harness.Change{{forgets}, {forgets, unchecked}} {
		source := startLinkEnd(t, harness.Options{})
		target := startLinkEnd(t, harness.Options{Binary: harness.CombinedVariant(t, changes...)})
		topic(t, source.c, "orders", 1)
		must(target.c.Links().Put(deadline(t), "old",
			api.LinkSpec{From: api.KafkaConnection{Brokers: []string{source.Kafka}}, Topics: []string{"orders"}}))(t)
		for n := range int64(3) {
			produce(t, source.c, "orders", 0, fmt.Sprint(n))
			target.awaitLink(func(l *api.Link) bool { return l.Status.Topics[0].Partitions[0].NextOffset > n })
		}
		equal := slices.Equal(must(target.dump("orders"))(t), must(source.dump("orders"))(t))
		if checked := len(changes) == 1; equal != checked {
			t.Errorf("with the check: %t; the copy is equal: %t", checked, equal)
		}
	}
}
