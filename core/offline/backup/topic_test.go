package backup

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/recordtest"
	"github.com/wasmill/wasmill/core/schema"
	"github.com/wasmill/wasmill/core/schema/registry"
	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
	"github.com/wasmill/wasmill/plugins"
	"github.com/wasmill/wasmill/raftstore/log"
	"github.com/wasmill/wasmill/raftstore/vfs"
	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

// records returns the offset, timestamp and first letter of each record in a partition.
func (s served) records(t *testing.T, topic string, partition int32) (all []string) {
	t.Helper()
	state := must(s.broker.Topic(t.Context(), topic))(t).State[partition]
	for at := state.LogStartOffset; at < state.HighWatermark; {
		from := client.FetchFrom{Topic: topic, Partition: partition, Offset: at}
		p := must(s.Fetch(t.Context(), client.FetchRequest{Partitions: []client.FetchFrom{from}}))(t).Partitions[0]
		if p.NextOffset <= at {
			t.Fatalf("the fetch at %d returns %+v", at, p)
		}
		for _, r := range recordtest.Read(t, p.Batches) {
			if r.Offset >= at {
				all = append(all, fmt.Sprint(r.Offset, r.Timestamp, string(r.Value[:1])))
			}
		}
		at = p.NextOffset
	}
	return all
}

var errInterrupted = errors.New("interrupted")

// interrupted fails after a number of writes, the last of which takes effect.
type interrupted struct {
	Target
	left *atomic.Int32
}

func (i interrupted) Restore(ctx context.Context, topic uint64, partition int32, batches []byte) (api.RestoredPartition, error) {
	at, err := i.Target.Restore(ctx, topic, partition, batches)
	if len(batches) > 0 && i.left.Add(-1) < 0 {
		err = errInterrupted
	}
	return at, err
}

func TestRestoreTopic(t *testing.T) {
	ctx, dir := t.Context(), t.TempDir()
	s, r := serve(t, dir), repository(vfs.NewMem())
	must(broker.NewTopicAdmin(s.broker).Create(ctx, api.TopicSpec{Name: "empty", Partitions: 2}, broker.TopicOptions{}))(t)
	s.set(t, "retention.ms", "123456789")
	must(s.ProduceBatches(ctx, "t", 0, recordtest.Batch(t, "purged", "purged too", "after the start")))(t)
	must(s.broker.DeleteRecords(ctx, "t", 0, 2))(t)
	s.append(t, "abcde")
	write := func(id, value string) record.Transaction {
		tx := must(s.broker.InitTransactions(ctx, id, api.TransactionInit{}))(t)
		must(s.broker.ProduceBatchesIn(ctx, tx, "t", 0, recordtest.Batch(t, value)))(t)
		return tx
	}
	must(s.broker.AbortTransaction(ctx, "aborted", write("aborted", "X")))(t)
	must(s.broker.CommitTransaction(ctx, "committed", write("committed", "C"), "", nil))(t)
	open := write("open", "O")
	s.append(t, "fghij")
	m := must(r.Create(ctx, s.options))(t).Manifest
	must(s.broker.AbortTransaction(ctx, "open", open))(t)
	want, original := s.records(t, "t", 0), must(s.broker.Topic(ctx, "t"))(t)

	o := TopicOptions{Target: broker.NewBackups(s.broker), Topic: "t"}
	if _, err := r.RestoreTopic(ctx, m, o); !errcode.Is(err, errcode.TopicAlreadyExists) {
		t.Fatalf("restoring over the original: %v", err)
	}
	o.As, o.Target = "u", interrupted{o.Target, new(atomic.Int32)}
	if _, err := r.RestoreTopic(ctx, m, o); !errors.Is(err, errInterrupted) {
		t.Fatalf("the interrupted restore: %v", err)
	}
	s.stop()
	s = serve(t, dir)
	o.Target = broker.NewBackups(s.broker)
	s.expectUnfinished(t, "u")
	if _, err := r.RestoreTopic(ctx, m, TopicOptions{Target: o.Target, Topic: "empty", As: "u"}); !errcode.Is(err, errcode.TopicAlreadyExists) {
		t.Errorf("another restore continues it: %v", err)
	}
	other := o
	other.KeepRecords = true
	if _, err := r.RestoreTopic(ctx, m, other); !errcode.Is(err, errcode.TopicAlreadyExists) {
		t.Errorf("a restore with other settings continues it: %v", err)
	}

	must(r.RestoreTopic(ctx, m, o))(t)
	got := must(s.broker.Topic(ctx, "u"))(t)
	if records := s.records(t, "u", 0); !slices.Equal(records, want) || len(want) != 12 {
		t.Errorf("restored %q, want %q", records, want)
	}
	if state := got.State[0]; !maps.Equal(got.Config, original.Config) || got.Restoring != "" ||
		state.LogStartOffset != 2 || state.HighWatermark != m.only("t").Partitions[0].EndOffset {
		t.Errorf("restored as %+v", got)
	}
	must(0, must(s.ProduceBatches(ctx, "u", 0, recordtest.Batch(t, "new")))(t).Err())(t)
	if _, err := r.RestoreTopic(ctx, m, o); !errcode.Is(err, errcode.TopicAlreadyExists) || len(s.records(t, "u", 0)) != 13 {
		t.Errorf("a repetition after the end: %v", err)
	}
	if result := must(r.RestoreTopic(ctx, m, TopicOptions{Target: o.Target, Topic: "empty", As: "v"}))(t); result.Partitions != 2 {
		t.Errorf("restored %+v", result)
	}
}

func TestRestoredTopicStaysClosedWithoutItsPipeline(t *testing.T) {
	for _, waived := range []bool{false, true} {
		ctx, s, r := t.Context(), serve(t, t.TempDir()), repository(vfs.NewMem())
		must(s.PutModule(ctx, "keep", wasmtest.Commands(0)))(t)
		setPipeline := func() { must(s.SetPipeline(ctx, "t", []client.Stage{{Module: "keep"}}))(t) }
		s.append(t, "abc")
		setPipeline()
		m, want := must(r.Create(ctx, s.options))(t).Manifest, s.records(t, "t", 0)
		must(0, s.DeleteTopic(ctx, "t"))(t)

		o := TopicOptions{Target: broker.NewBackups(s.broker), Topic: "t"}
		if _, err := r.RestoreTopic(ctx, m, o); !errcode.Is(err, errcode.TopicReadOnly) {
			t.Fatalf("the restore without the pipeline: %v", err)
		}
		s.expectUnfinished(t, "t")
		if o.WithoutPipeline = waived; !waived {
			setPipeline()
		}
		must(r.RestoreTopic(ctx, m, o))(t)
		if got := s.records(t, "t", 0); !slices.Equal(got, want) {
			t.Errorf("restored %q, want %q", got, want)
		}
	}
}

func TestSchemaIDsOfAnotherClusterAreRefused(t *testing.T) {
	ctx, s, other, r := t.Context(), serve(t, t.TempDir()), serve(t, t.TempDir()), repository(vfs.NewMem())
	must(broker.NewSchemas(s.broker).Serve(ctx, &registry.Request{
		Op: registry.Register, Subject: "t-value", Definition: schema.Definition{Text: `"string"`},
	}))(t)
	m := must(r.Create(ctx, s.options))(t).Manifest
	must(r.RestoreTopic(ctx, m, TopicOptions{Target: broker.NewBackups(s.broker), Topic: "t", As: "u"}))(t)
	o := TopicOptions{Target: broker.NewBackups(other.broker), Topic: "t", As: "u"}
	if _, err := r.RestoreTopic(ctx, m, o); !errcode.Is(err, errcode.InvalidRequest) {
		t.Errorf("the restore into another cluster: %v", err)
	}
	if _, err := other.Topic(ctx, "u"); !client.IsCode(err, errcode.UnknownTopicOrPartition) {
		t.Errorf("the refusal has left a topic: %v", err)
	}
	o.WithoutSchemas = true
	must(r.RestoreTopic(ctx, m, o))(t)
}

func (s served) expectUnfinished(t *testing.T, topic string) {
	t.Helper()
	ctx := t.Context()
	described := must(s.broker.Topic(ctx, topic))(t)
	if !strings.HasSuffix(described.Restoring, "/t") {
		t.Errorf("the topic looks complete: %+v", described)
	}
	fetched, err := s.Fetch(ctx, client.FetchRequest{Partitions: []client.FetchFrom{{Topic: topic}}})
	if err == nil && fetched.Partitions[0].Error != nil {
		err = fetched.Partitions[0].Error
	}
	if !client.IsCode(err, errcode.TopicRestoring) {
		t.Errorf("a fetch: %v", err)
	}
	if _, err := s.ProduceBatches(ctx, topic, 0, recordtest.Batch(t, "early")); !client.IsCode(err, errcode.TopicReadOnly) {
		t.Errorf("a write: %v", err)
	}
	if end, err := s.broker.ResolveOffset(ctx, topic, 0, broker.OffsetSpec{At: broker.OffsetLatest}); !errcode.Is(err, errcode.TopicRestoring) {
		t.Errorf("the latest offset is %d, %v", end, err)
	}
	query := broker.OffsetQuery{Target: broker.Target{Topic: topic, LeaderEpoch: -1}, Landmark: broker.LandmarkEnd}
	if end, err := broker.NewPartitions(s.broker).Locate(ctx, query); !errcode.Is(err, errcode.TopicRestoring) {
		t.Errorf("Kafka's latest offset is %+v, %v", end, err)
	}
	for _, change := range []api.TopicChange{{Partitions: 2}, {Config: map[string]*string{"retention.ms": new("1")}}} {
		if _, err := s.broker.AlterTopic(ctx, topic, change); !errcode.Is(err, errcode.TopicReadOnly) {
			t.Errorf("the change %+v: %v", change, err)
		}
	}
	target, id := broker.NewBackups(s.broker), uint64(described.ID)
	early := api.RestoreCompletion{Partitions: []api.RestoredPartition{{EndOffset: 1000}}}
	if err := target.FinishRestore(ctx, id, early); !errcode.Is(err, errcode.VersionConflict) {
		t.Errorf("an early finish: %v", err)
	}
	for _, bad := range [][]byte{[]byte("not a batch"), append(recordtest.Batch(t, "a"), recordtest.Batch(t, "same offset")...)} {
		if _, err := target.Restore(ctx, id, 0, bad); err == nil {
			t.Errorf("%q was accepted", bad)
		}
	}
}

func TestRestoreCompactedTopic(t *testing.T) {
	ctx := t.Context()
	s, r := serve(t, t.TempDir(), tierIn("")), repository(vfs.NewMem())
	config := map[string]string{"cleanup.policy": "compact", "segment.bytes": "65536", "min.compaction.lag.ms": "0"}
	must(s.broker.CreateTopic(ctx, api.TopicSpec{Name: "c", Config: config}))(t)
	for n := range 10 {
		value := []byte(strings.Repeat(fmt.Sprint(n), 40<<10))
		must(s.ProduceBatches(ctx, "c", 0, recordtest.Build(t, record.BuilderOptions{},
			record.Record{Key: fmt.Append(nil, n), Value: []byte("u"), Timestamp: int64(n)},
			record.Record{Key: []byte("same"), Value: value, Timestamp: int64(n)})))(t)
	}
	replicatest.Await(t, "the topic is compacted", func() bool { return len(s.records(t, "c", 0)) < 15 })
	m := must(r.Create(ctx, s.options))(t).Manifest
	other := serve(t, t.TempDir())
	must(r.RestoreTopic(ctx, m, TopicOptions{Target: broker.NewBackups(other.broker), Topic: "c"}))(t)
	if got, want := other.records(t, "c", 0), restore(t, r, m).records(t, "c", 0); !slices.Equal(got, want) {
		t.Errorf("restored %q, want %q", got, want)
	}
}

// The cut lies between the decision to commit and the marker.
func TestRestoreTopicKeepsADecidedTransaction(t *testing.T) {
	ctx := t.Context()
	s, r := serve(t, t.TempDir()), repository(vfs.NewMem())
	tx := must(s.broker.InitTransactions(ctx, "x", api.TransactionInit{}))(t)
	must(s.broker.ProduceBatchesIn(ctx, tx, "t", 0, recordtest.Batch(t, "C")))(t)
	m := must(r.Create(ctx, s.options))(t).Manifest
	must(s.broker.CommitTransaction(ctx, "x", tx, "", nil))(t)
	for n, p := range must(r.Create(ctx, s.options))(t).Partitions {
		if p.Topic != transactionsTopic || len(p.Chunks) == 0 {
			continue
		}
		var decided []byte
		for e, err := range log.ExportedEntries(must(r.read(ctx, nil, p.Chunks[0].Blob))(t)) {
			must(0, err)(t)
			if !strings.Contains(string(e.Data), "complete_commit") {
				decided = log.AppendExported(decided, e)
			}
		}
		p.Chunks[0].Blob, m.Partitions[n] = chunkBlobOf(decided), p
		must(0, r.Store.Put(ctx, p.Chunks[0].name(), decided))(t)
	}
	must(r.RestoreTopic(ctx, m, TopicOptions{Target: broker.NewBackups(s.broker), Topic: "t", As: "u"}))(t)
	if got, want := s.records(t, "u", 0), s.records(t, "t", 0); !slices.Equal(got, want) {
		t.Errorf("restored %q, want %q", got, want)
	}
}

// derive creates a derivation with one built-in stage, and names it after its output.
func (s served) derive(t *testing.T, source, output, module, config string) {
	must(s.PutModule(t.Context(), module, must(plugins.Module(module))(t)))(t)
	spec := api.DerivationSpec{
		Topic: source, Output: output, IdleTimeoutMS: 1000, Stages: []api.Stage{{Module: module, Config: []byte(config)}},
	}
	_, _, err := s.broker.PutDerivation(t.Context(), output, spec, nil)
	must(0, err)(t)
}

// awaitValues returns the values in partition 0 of a topic, once it has some number of them.
func (s served) awaitValues(t *testing.T, topic string, count int) []string {
	replicatest.Await(t, topic+" is filled", func() bool { return len(s.records(t, topic, 0)) >= count })
	fetched := must(s.Fetch(t.Context(), client.FetchRequest{Partitions: []client.FetchFrom{{Topic: topic}}}))(t)
	return recordtest.ValuesOf(t, fetched.Partitions[0].Batches)
}

func TestATableFromARestoredTopicKeepsTheNewestRow(t *testing.T) {
	ctx, s, r := t.Context(), serve(t, t.TempDir()), repository(vfs.NewMem())
	must(s.broker.CreateTopic(ctx, api.TopicSpec{Name: "in", Partitions: 2}))(t)
	must(s.broker.CreateTopic(ctx, api.TopicSpec{Name: "table", Partitions: 1, Config: map[string]string{"cleanup.policy": "compact"}}))(t)
	s.derive(t, "in", "t", "rekey", `{"fields":["id"]}`)
	now, rows := time.Now().UnixMilli(), []string{`{"id":"a","v":"new"}`, `{"id":"a","v":"old"}`, `{"id":"b"}`}
	for n, row := range rows {
		in := record.Record{Value: []byte(row), Timestamp: now - int64(n)}
		must(s.broker.ProduceRecords(ctx, "in", []broker.InputRecord{{Record: in, Partition: int32(n % 2)}}))(t)
		s.awaitValues(t, "t", n+1)
	}
	m := must(r.Create(ctx, s.options))(t).Manifest
	must(r.RestoreTopic(ctx, m, TopicOptions{Target: broker.NewBackups(s.broker), Topic: "t", As: "u"}))(t)

	s.derive(t, "u", "table", "filter", `{"keep":"value.id exists"}`)
	if got := s.awaitValues(t, "table", 2); !slices.Equal(got, []string{rows[0], rows[2]}) {
		t.Errorf("the table has %q", got)
	}
}

// The derivation is deleted before the backup, so only the partition shows that it has merged the records.
func TestAWindowOnARestoredTopicCountsMergedRecords(t *testing.T) {
	ctx, s, r := t.Context(), serve(t, t.TempDir()), repository(vfs.NewMem())
	must(s.broker.CreateTopic(ctx, api.TopicSpec{Name: "in", Partitions: 2}))(t)
	must(s.broker.CreateTopic(ctx, api.TopicSpec{Name: "counts", Partitions: 1}))(t)
	s.derive(t, "in", "t", "filter", `{"keep":"value.v exists"}`)
	now := time.Now().Add(-time.Hour).UnixMilli()
	for number := range int32(2) {
		for minute := range int64(3) {
			in := record.Record{Key: []byte("k"), Value: []byte(`{"v":1}`), Timestamp: now + minute*time.Minute.Milliseconds()}
			must(s.broker.ProduceRecords(ctx, "in", []broker.InputRecord{{Record: in, Partition: number}}))(t)
		}
		s.awaitValues(t, "t", 3*int(number+1))
	}
	must(0, s.broker.DeleteDerivation(ctx, "t", nil))(t)
	m := must(r.Create(ctx, s.options))(t).Manifest
	must(r.RestoreTopic(ctx, m, TopicOptions{Target: broker.NewBackups(s.broker), Topic: "t", As: "u"}))(t)

	s.derive(t, "u", "counts", "aggregate", `{"size":"1m","grace":"0s"}`)
	for _, total := range s.awaitValues(t, "counts", 2) {
		if !strings.Contains(total, `"count":2`) {
			t.Errorf("a window has %s, want both records", total)
		}
	}
}
