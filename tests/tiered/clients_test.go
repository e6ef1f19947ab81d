package tiered

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/errcode"
	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
)

func (b broker) kafkaConsumer(options ...kgo.Opt) *kgo.Client {
	b.t.Helper()
	c := must(kgo.NewClient(append(options,
		kgo.SeedBrokers(b.Kafka), kgo.ConsumeTopics(topic), kgo.FetchMaxPartitionBytes(100<<10), kgo.FetchMaxWait(100*time.Millisecond),
		kgo.MetadataMinAge(100*time.Millisecond),
	)...))(b.t)
	b.t.Cleanup(c.Close)
	return c
}

// expectPolled checks that a consumer returns the records in [from, to) next, without an error.
func expectPolled(t *testing.T, c *kgo.Client, from, to int64) {
	t.Helper()
	for ctx := deadline(t); from < to; {
		fetches := c.PollRecords(ctx, int(to-from))
		check(t, fetches.Err())
		for r := range fetches.RecordsAll() {
			expectRecord(t, from, r.Offset, r.Timestamp.UnixMilli(), r.Value)
			from++
		}
	}
}

func TestConsumersReadOldRecords(t *testing.T) {
	slow(t)
	store := harness.NewStore(t)
	b := start(t, store, harness.Options{})
	b.createTopic()
	const remote, end, middle = 3 * perMiB, 3*perMiB + 100, perMiB + 7
	b.write(0, remote)
	b.awaitRemote(remote)
	b.alter("remote.log.copy.disable", "true")
	b.write(remote, end)

	// A consumer that starts during an outage waits, and skips nothing.
	store.Break()
	group := []kgo.Opt{kgo.ConsumerGroup("kafka"), kgo.DisableAutoCommit(), kgo.FetchIsolationLevel(kgo.ReadCommitted())}
	member := b.kafkaConsumer(group...)
	b.await("reports the failed read", func(p api.PartitionState) bool { return p.Tier.Error != "" })
	expectPolled(t, b.kafkaConsumer(kgo.ConsumeResetOffset(kgo.NewOffset().At(remote))), remote, end)
	store.Repair()
	expectPolled(t, member, 0, middle)
	check(t, member.CommitUncommittedOffsets(deadline(t)))
	member.Close()

	b.Stop(t) // empties the cache, and starts a new leader epoch
	b = start(t, store, harness.Options{Data: b.Data})
	expectPolled(t, b.kafkaConsumer(kgo.ConsumeResetOffset(kgo.NewOffset().AfterMilli(timeAt(2*middle).UnixMilli()-1))), 2*middle, end)
	expectPolled(t, b.kafkaConsumer(group...), middle, end)

	ctx := deadline(t)
	g := must(client.JoinGroup(ctx, b.client, client.GroupOptions{
		Group: "http", Topics: []string{topic}, Start: timeAt(middle).Format(time.RFC3339),
	}))(t)
	for next := int64(middle); next < end; {
		must(g.Poll(ctx, func(r *client.ConsumedRecord) error {
			expectRecord(t, next, r.Offset, r.Timestamp, r.Value)
			next++
			return nil
		}))(t)
	}
	check(t, g.Close(ctx))
}

// Readers stop at a missing object, and continue when it is back.
func TestMissingObjectIsNoGap(t *testing.T) {
	slow(t)
	store := harness.NewDirectoryStore(t)
	b := start(t, store, harness.Options{})
	b.createTopic()
	const step, end = batchRecords, 3 * batchRecords
	for from := int64(0); from < end; from += step {
		b.write(from, from+step)
		b.awaitRemote(from + step)
	}
	var object string
	for name := range store.Objects() {
		if from, ok := firstOffset(t, name); ok && from == step {
			object = name
		}
	}
	hidden := filepath.Join(t.TempDir(), "object")
	check(t, os.Rename(filepath.Join(store.Dir, object), hidden))

	if next, err := b.read(0); next != step || !client.IsCode(err, errcode.CorruptMessage) || !strings.Contains(err.Error(), object) {
		t.Errorf("reading ends at offset %d with %v, want offset %d and the name %s", next, err, step, object)
	}
	must(b.client.PutView(deadline(t), "masked", topic, []client.Stage{{Module: "pii"}}))(t)
	for _, from := range []string{fmt.Sprint(step), timeAt(step + 1).Format(time.RFC3339Nano)} {
		harness.Eventually(t, patience, func(ctx context.Context) error {
			_, err := b.client.FetchPartition(ctx, client.PartitionFetch{Topic: "masked", Offset: from})
			if !client.IsCode(err, errcode.CorruptMessage) {
				return fmt.Errorf("a fetch from %s ends with %q", from, fmt.Sprint(err))
			}
			if strings.Contains(err.Error(), store.Dir) || strings.Contains(err.Error(), object) {
				t.Errorf("the reader of a view learns where the records are: %v", err)
			}
			return nil
		})
	}
	if r := harness.Run(t, nil, "backup", "create", t.TempDir(), "--server", b.URL); r.Code == 0 || !strings.Contains(r.Stderr, object) {
		t.Errorf("a backup ends with exit code %d:\n%s", r.Code, r.Stderr)
	}
	consumer := b.kafkaConsumer()
	expectPolled(t, consumer, 0, step)
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	if records := consumer.PollFetches(ctx).Records(); len(records) > 0 {
		t.Errorf("a Kafka consumer continues at offset %d", records[0].Offset)
	}

	check(t, os.Rename(hidden, filepath.Join(store.Dir, object)))
	harness.Eventually(t, patience, func(context.Context) error {
		_, err := b.read(0)
		return err
	})
	expectPolled(t, b.kafkaConsumer(kgo.ConsumeResetOffset(kgo.NewOffset().At(step))), step, end)
}
