package e2e

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/tests/harness"
)

// localOnly returns a value that fills a small segment and begins like a schema id. A failback without a registry refuses to
// copy it from the source, so it can only come from the local cluster.
func localOnly() string { return "\x00\x00\x00\x00\x07" + strings.Repeat("x", 60_000) }

func frequentMaintenance() harness.Options {
	return harness.Options{Args: []string{"--maintain-every", "100ms"}}
}

func (e *linkEnd) awaitUploaded(name string) {
	e.t.Helper()
	e.until(func() error {
		described, err := e.c.Topic(deadline(e.t), name)
		if err == nil && described.State[0].Tier.LocalStartOffset == 0 {
			err = fmt.Errorf("all records of %s are local: %+v", name, described.State[0])
		}
		return err
	})
}

func TestLinkFailbackRebuildsFromTheTierStore(t *testing.T) {
	if testing.Short() {
		t.Skip("slow; make test-full runs it")
	}
	t.Parallel()
	const records = 60
	store := harness.NewDirectoryStore(t)
	east, west := startLinkEnd(t, store.Configure(frequentMaintenance())), startLinkEnd(t, harness.Options{})
	for name, setting := range map[string]string{"backlog": "remote.log.copy.disable=true", "history": "local.retention.ms=1"} {
		east.run("topic", "create", name, "--config", "remote.storage.enable=true", "--config", "segment.bytes=65536", "--config", setting)
		writeTransaction(t, transactor(t, east.Broker), name, kgo.TryAbort, "k=lost")
		for range records {
			produce(t, east.c, name, 0, "k="+localOnly())
		}
	}
	east.awaitUploaded("history")
	east.run("topic", "alter", "history", "--config", "local.retention.ms=86400000") // must not keep the refill on the disk
	west.takeOver(east, "backlog", "history")
	for _, name := range []string{"backlog", "history"} {
		produce(t, east.c, name, 0, "k=east")
		produce(t, west.c, name, 0, "k=west")
	}

	east.refuses("remote.log.copy.disable=false", failback("old", west, "backlog")...)
	store.Break() // backlog is still readable
	east.run("topic", "alter", "backlog", "--config", "remote.log.copy.disable=false")
	east.run(failback("old", west, "*")...)
	waiting := east.awaitLink(func(l *api.Link) bool {
		return strings.Contains(l.LastError, "waits for the uploads of backlog.stranded")
	})
	if n := must(east.c.Topic(deadline(t), waiting.Status.Topics[0].SavedIn))(t).Records; n >= records {
		t.Errorf("%d records were saved on the disk while the store was down", n)
	}
	east.crash()
	store.Repair()
	for _, rebuilt := range east.awaitFailback(2) {
		east.wantDump(rebuilt.SavedIn, "0: 62-63", "62 k=east")
		east.awaitCopy(west, rebuilt.Name)
		east.awaitUploaded(rebuilt.Name)
	}
}

// table returns the bounds of a topic's partitions, and the last record of each key.
func (e *linkEnd) table(name string) (map[string]string, error) {
	lines, err := e.dump(name)
	rows := map[string]string{}
	for _, line := range lines {
		_, pair, _ := strings.Cut(line, " ")
		key, _, _ := strings.Cut(pair, "=")
		rows[key] = line
	}
	return rows, err
}

func TestLinkFailbackReusesCompactedPartitions(t *testing.T) {
	t.Parallel()
	for _, p := range [][2]string{{"compact", "compact"}, {"delete", "compact"}, {"delete", "delete"}} {
		t.Run(p[0]+"_"+p[1], func(t *testing.T) { failBackCompacted(t, p[0], p[1]) })
	}
}

// failBackCompacted gives the topic and its copy cleanup policies between the compaction and the failback.
func failBackCompacted(t *testing.T, policy, copyPolicy string) {
	t.Parallel()
	east, west := startLinkEnd(t, frequentMaintenance()), startLinkEnd(t, harness.Options{})
	east.run("topic", "create", "users", "--partitions", "2", "--cleanup", "compact",
		"--config", "segment.bytes=65536", "--config", "min.cleanable.dirty.ratio=0", "--config", "min.compaction.lag.ms=0")
	compactAway := func(number int32, line string) {
		east.until(func() error {
			produce(t, east.c, "users", number, fmt.Sprintf("filler%d=%s", number, localOnly()))
			lines, err := east.dump("users")
			if err == nil && slices.Contains(lines, line) {
				err = fmt.Errorf("%s is not compacted", line)
			}
			return err
		})
	}
	produce(t, east.c, "users", 0, "bob=old", "bob="+localOnly())
	compactAway(0, "0 bob=old")
	produce(t, east.c, "users", 1, "ann=common")
	west.takeOver(east, "users")
	produce(t, east.c, "users", 1, "ann=stranded")
	compactAway(1, "0 ann=common")
	east.run("topic", "alter", "users", "--config", "cleanup.policy="+policy)
	west.run("topic", "alter", "users", "--config", "cleanup.policy="+copyPolicy)
	produce(t, west.c, "users", 0, "cy=west")
	produce(t, west.c, "users", 1, "dee=west")

	east.refuses("without keep_records", append(failback("old", west, "users"), "--keep-records")...)
	east.run(failback("old", west, "users")...)
	east.awaitFailback(1)
	east.until(func() error {
		want, wantErr := west.table("users")
		got, err := east.table("users")
		if err = errors.Join(err, wantErr); err == nil && !maps.Equal(got, want) {
			err = fmt.Errorf("the table is %.30q, want %.30q", got, want)
		}
		return err
	})
}

func TestLinkFailbackMissesNoTombstoneOfTheSource(t *testing.T) {
	t.Parallel()
	east, west := startLinkEnd(t, harness.Options{}), startLinkEnd(t, frequentMaintenance())
	east.run("topic", "create", "users", "--cleanup", "compact")
	produce(t, east.c, "users", 0, "ann=1")
	west.takeOver(east, "users")
	west.run("topic", "alter", "users", "--config", "delete.retention.ms=1",
		"--config", "segment.bytes=65536", "--config", "min.cleanable.dirty.ratio=0", "--config", "min.compaction.lag.ms=0")
	must(0, kafkaClient(t, west.Broker).ProduceSync(deadline(t), &kgo.Record{Topic: "users", Key: []byte("ann")}).FirstErr())(t)
	west.until(func() error {
		produce(t, west.c, "users", 0, "filler="+strings.Repeat("x", 60_000))
		rows, err := west.table("users")
		if err == nil && rows["ann"] != "" {
			err = fmt.Errorf("the source still has %s", rows["ann"])
		}
		return err
	})

	east.run(failback("old", west, "users")...)
	east.awaitFailback(1)
	if row := must(east.table("users"))(t)["ann"]; row != "" {
		t.Errorf("the deleted record %s remains", row)
	}
}
