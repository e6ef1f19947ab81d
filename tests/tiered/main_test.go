// Package tiered tests tiered storage with real processes. The store is a directory; make s3-test uses SeaweedFS.
package tiered

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/recordtest"
	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
)

func TestMain(m *testing.M) {
	os.Exit(harness.Main(m, os.Stderr)) //nolint:forbidigo // this is the test binary's main
}

const (
	patience = 3 * time.Minute // only a hang reaches it
	// topic has one partition, in which the record at each offset has valueAt and timeAt.
	topic        = "events"
	batchRecords = 32
	perMiB       = 1 << 10 // records
)

func valueAt(offset int64) string { return strings.Repeat(fmt.Sprintf("%016d", offset), 64) }

func timeAt(offset int64) time.Time { return time.Unix(1_600_000_000+offset, 0) }

func slow(t *testing.T) {
	t.Helper()
	if testing.Short() {
		t.Skip("slow; make test-full runs it")
	}
	t.Parallel()
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func must[T any](v T, err error) func(testing.TB) T { return harness.Must(v, err) }

func deadline(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	t.Cleanup(cancel)
	return ctx
}

// wasmill runs a command that must succeed.
func wasmill(t *testing.T, env []string, args ...string) {
	t.Helper()
	if r := harness.Run(t, env, args...); r.Code != 0 {
		t.Fatalf("wasmill %s: exit code %d\n%s%s", strings.Join(args, " "), r.Code, r.Stdout, r.Stderr)
	}
}

// broker is a process and a client of it.
type broker struct {
	*harness.Broker
	t      *testing.T
	client *client.Client
}

// start starts a broker with frequent maintenance. store may be nil.
func start(t *testing.T, store *harness.Store, o harness.Options) broker {
	t.Helper()
	return connect(t, harness.Start(t, configure(store, o)))
}

// startCluster is start for three brokers that keep their addresses.
func startCluster(t *testing.T, store *harness.Store, setup harness.Setup) (brokers []broker) {
	t.Helper()
	for _, b := range harness.StartCluster(t, 3, configure(store, harness.Options{}), harness.FixedPorts(t), setup).Brokers {
		brokers = append(brokers, connect(t, b))
	}
	return brokers
}

func configure(store *harness.Store, o harness.Options) harness.Options {
	if o.Args = append(slices.Clip(o.Args), "--maintain-every", "100ms"); store != nil {
		o = store.Configure(o)
	}
	return o
}

func connect(t *testing.T, b *harness.Broker) broker {
	t.Helper()
	return broker{b, t, b.ClientWith(t, client.Options{Timeout: patience})}
}

// createTopic creates the topic with small segments, of which the broker keeps none. changes are names and values.
func (b broker) createTopic(changes ...string) {
	b.t.Helper()
	config := map[string]string{
		"remote.storage.enable": "true", "retention.ms": "-1", "local.retention.ms": "1", "segment.bytes": "262144",
	}
	for pair := range slices.Chunk(changes, 2) {
		config[pair[0]] = pair[1]
	}
	harness.CreateTopic(b.t, b.client, client.TopicSpec{Name: topic, Partitions: 1, Config: config})
}

// write appends the records in [from, to). It is idempotent, so that the client can repeat a batch after an election.
func (b broker) write(from, to int64) {
	b.t.Helper()
	ctx, first := deadline(b.t), from
	id := must(b.client.AllocateProducerID(ctx))(b.t)
	for from < to {
		producer := record.Producer{ID: id.ID, Epoch: id.Epoch, BaseSequence: int32(from - first)}
		var records []record.Record
		for ; from < to && len(records) < batchRecords; from++ {
			records = append(records, record.Record{Timestamp: timeAt(from).UnixMilli(), Value: []byte(valueAt(from))})
		}
		batch := recordtest.Build(b.t, record.BuilderOptions{Producer: &producer}, records...)
		check(b.t, must(b.client.ProduceBatches(ctx, topic, 0, batch))(b.t).Err())
	}
}

// await waits for a state of the partition.
func (b broker) await(what string, ok func(api.PartitionState) bool) (state api.PartitionState) {
	b.t.Helper()
	harness.Eventually(b.t, patience, func(context.Context) error {
		described, err := b.client.Topic(b.t.Context(), topic)
		if err != nil {
			return err
		}
		if state = described.State[0]; !ok(state) {
			return fmt.Errorf("the partition never %s: %+v", what, state)
		}
		return nil
	})
	return state
}

// awaitRemote waits until only the store has the records before an offset.
func (b broker) awaitRemote(end int64) {
	b.t.Helper()
	b.await(fmt.Sprint("drops its records before offset ", end), func(p api.PartitionState) bool {
		return p.Tier.LocalStartOffset >= end && p.Tier.Error == ""
	})
}

// read checks the records from an offset on, and returns the offset of the first error or the end.
func (b broker) read(from int64) (next int64, _ error) {
	b.t.Helper()
	for ctx := deadline(b.t); ; {
		res, err := b.client.FetchPartition(ctx, client.PartitionFetch{Topic: topic, Offset: fmt.Sprint(from), MaxBytes: 1 << 20})
		if client.IsCode(err, errcode.TierUnavailable) { // a slow machine
			continue
		}
		if err != nil {
			return from, err
		}
		p, first := res.Partitions[0], from
		for _, r := range recordtest.Read(b.t, p.Batches) {
			if r.Offset >= first {
				expectRecord(b.t, from, r.Offset, r.Timestamp, r.Value)
				from++
			}
		}
		if res.Release(); p.NextOffset != from {
			b.t.Fatalf("the records end at offset %d, but the next offset is %d", from, p.NextOffset)
		}
		if from >= p.HighWatermark && !p.Provisional {
			return from, nil
		}
	}
}

func expectRecord(t *testing.T, want, offset, timestamp int64, value []byte) {
	t.Helper()
	if offset != want || timestamp != timeAt(want).UnixMilli() || string(value) != valueAt(want) {
		t.Fatalf("got offset %d with timestamp %d and value %.20q, want offset %d", offset, timestamp, value, want)
	}
}

// expect checks that the partition has the records from an offset on, and where they end.
func (b broker) expect(from, end int64) {
	b.t.Helper()
	if next, err := b.read(from); err != nil || next != end {
		b.t.Fatalf("the records end at offset %d, want %d: %v", next, end, err)
	}
}

// deleteTopic deletes the topic, and waits until the store has exactly the given objects.
func (b broker) deleteTopic(store *harness.Store, remaining map[string]int64) {
	b.t.Helper()
	check(b.t, b.client.DeleteTopic(deadline(b.t), topic))
	harness.Eventually(b.t, patience, func(context.Context) error {
		if objects := store.Objects(); fmt.Sprint(objects) != fmt.Sprint(remaining) {
			return fmt.Errorf("the store has %v, want %v", objects, remaining)
		}
		return nil
	})
}

func awaitNoOrphans(t *testing.T, store *harness.Store) {
	t.Helper()
	harness.Eventually(t, patience, func(context.Context) error {
		if orphans := store.Orphans(); len(orphans) > 0 {
			return fmt.Errorf("the store has orphans: %q", orphans)
		}
		return nil
	})
}

func (b broker) alter(name, value string) {
	b.t.Helper()
	must(b.client.AlterTopic(deadline(b.t), topic, client.TopicChange{Config: map[string]*string{name: &value}}))(b.t)
}
