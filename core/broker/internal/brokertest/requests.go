package brokertest

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/broker/internal/remote"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/recordtest"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

// OpenDir starts a broker on a directory; the test closes it unless it did so itself.
func OpenDir(t testing.TB, dir string) *Broker {
	t.Helper()
	b, err := Open(t.Context(), broker.Options{DataDir: dir, Logger: slog.New(slog.DiscardHandler), Version: "test"})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { CloseBroker(t, b) })
	return b
}

func CloseBroker(t testing.TB, b *Broker) {
	t.Helper()
	if err := b.Close(context.Background()); err != nil {
		t.Error(err)
	}
}

// Batch is a record batch of the present time; the keys count from 0.
func Batch(t testing.TB, values ...string) []byte {
	t.Helper()
	records := recordtest.At(time.Now().UnixMilli(), recordtest.Values(values...))
	for i := range records {
		records[i].Key = fmt.Append(nil, i)
	}
	return recordtest.Build(t, record.BuilderOptions{}, records...)
}

// Read returns the values of a partition from an offset on, and where to go on.
func Read(t testing.TB, b *Broker, topic string, partition int32, offset int64) (values []string, next int64) {
	t.Helper()
	values, next, _ = fetchPart(t, b, FetchOf(topic, partition, offset))
	return values, next
}

// fetchPart makes a request for one partition. end is its high watermark.
func fetchPart(t testing.TB, b *Broker, req broker.FetchRequest) (values []string, next, end int64) {
	t.Helper()
	afterElection(t, func() error {
		resp, err := b.Fetch(t.Context(), req)
		if err != nil {
			return err
		}
		defer resp.Release()
		p := resp.Partitions[0]
		if p.Err != nil {
			return p.Err
		}
		values, next, end = recordtest.ValuesOf(t, p.Batches), p.NextOffset, p.HighWatermark
		return nil
	})
	return values, next, end
}

// afterElection requires a request to succeed. It retries only a request that has waited in vain for a leader, because
// an election can take longer than that wait on a busy machine. An immediate refusal fails the test.
func afterElection(t testing.TB, request func() error) {
	t.Helper()
	const attempts = 12
	for attempt := 1; ; attempt++ {
		began := time.Now()
		err := request()
		if err == nil {
			return
		}
		if !errcode.Is(err, errcode.NotLeaderOrFollower) || time.Since(began) < remote.LeaderWait/2 || attempt == attempts {
			t.Fatal(err)
		}
	}
}

func WantError(t testing.TB, err error, code errcode.Code) {
	t.Helper()
	if !errcode.Is(err, code) {
		t.Fatalf("error %v; want %v", err, code)
	}
}

// ReadAll is every value of a topic, sorted.
func ReadAll(t testing.TB, b *Broker, topic string, partitions int32) []string {
	t.Helper()
	var out []string
	for p := range partitions {
		values, next, end := fetchPart(t, b, FetchOf(topic, p, 0))
		out = append(out, values...)
		for offset := int64(0); offset < next && next < end; { // a response has a limited size
			offset = next
			values, next = Read(t, b, topic, p, offset)
			out = append(out, values...)
		}
	}
	slices.Sort(out)
	return out
}

// Start opens a broker for a test that looks inside.
func Start(t testing.TB, o broker.Options) *Broker {
	t.Helper()
	if o.DataDir == "" {
		o.DataDir = t.TempDir()
	}
	o.Logger, o.Version = slog.New(slog.DiscardHandler), "test"
	b, err := Open(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := b.Close(context.Background()); err != nil {
			t.Error(err)
		}
	})
	return b
}

// GiveOutIDs lets producers have the ids below 1000, as in a cluster of the first version.
func GiveOutIDs(t testing.TB, b *Broker) {
	t.Helper()
	if _, err := b.Parts.Meta.Propose(t.Context(), metadata.AllocateProducerIDs{Count: 1000}); err != nil {
		t.Fatal(err)
	}
}

func MakeTopic(t testing.TB, b *Broker, name string, partitions int32) {
	t.Helper()
	spec := api.TopicSpec{Name: name, Partitions: partitions}
	_, err := b.CreateTopic(t.Context(), spec)
	if errcode.Is(err, errcode.RequestTimedOut) { // the metadata leader steps down while its disk stalls
		if _, err = b.CreateTopic(t.Context(), spec); errcode.Is(err, errcode.TopicAlreadyExists) {
			return
		}
	}
	if err != nil {
		t.Fatal(err)
	}
}

// PushCommands stores wasmtest.Commands and returns a stage of it.
func PushCommands(t testing.TB, b *Broker) []api.Stage {
	t.Helper()
	if _, _, err := b.PutModule(t.Context(), "commands", wasmtest.Commands(0)); err != nil {
		t.Fatal(err)
	}
	return []api.Stage{{Module: "commands"}}
}

func Put(t testing.TB, b *Broker, topicName string, number int32, values ...string) *broker.ProduceResult {
	t.Helper()
	result, err := b.ProduceBatches(t.Context(), topicName, number, recordtest.Batch(t, values...))
	if err != nil {
		t.Fatal(err)
	}
	return result
}

// FetchOne reads one partition from its beginning.
func FetchOne(t testing.TB, b *Broker, topicName string, number int32) ([]string, *errcode.Error) {
	t.Helper()
	resp, err := b.Fetch(t.Context(), broker.FetchRequest{Partitions: []broker.FetchPartition{{Topic: topicName, Partition: number}}})
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Release()
	return recordtest.ValuesOf(t, resp.Partitions[0].Batches), resp.Partitions[0].Err
}

func WantCode(t testing.TB, what string, err error, code errcode.Code) *errcode.Error {
	t.Helper()
	if !errcode.Is(err, code) {
		t.Fatalf("%s: %v; want %v", what, err, code)
	}
	return errcode.From(err)
}

// Move gives a partition another place, as a table of a cluster would.
func Move(t testing.TB, b *Broker, topicName string, number int32, at catalog.Place) (back func()) {
	t.Helper()
	top := b.Parts.Catalog.Table().Topics.Get(topicName)
	old := top.Now()
	moved := *old
	moved.Places = slices.Clone(old.Places)
	at.Name = old.Places[number].Name
	moved.Places[number] = at
	top.State.Store(&moved)
	return func() { top.State.Store(old) }
}

// Await waits until a partition has exactly these values.
func Await(t testing.TB, b *Broker, topicName string, number int32, want ...string) {
	t.Helper()
	resp, err := b.Fetch(t.Context(), broker.FetchRequest{
		Partitions: []broker.FetchPartition{{Topic: topicName, Partition: number}}, MinBytes: 1, Wait: time.Minute,
	})
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Release()
	if got := recordtest.ValuesOf(t, resp.Partitions[0].Batches); !slices.Equal(got, want) {
		t.Fatalf("%s/%d has %q, want %q: %+v", topicName, number, got, want, resp.Partitions[0])
	}
}

func SetPipeline(t testing.TB, b *Broker, topic string, stages ...api.Stage) {
	t.Helper()
	if _, _, err := b.SetPipeline(t.Context(), topic, api.PipelineSpec{Stages: stages}, nil); err != nil {
		t.Fatal(err)
	}
}

// ReadN waits until a partition has n records and returns all that it has then.
func ReadN(t testing.TB, b *Broker, topic string, partition int32, n int) []string {
	t.Helper()
	var got []string
	for offset := int64(0); len(got) < n; {
		req := FetchOf(topic, partition, offset)
		req.Wait = time.Minute
		values, next, _ := fetchPart(t, b, req)
		if next == offset {
			t.Fatalf("%s/%d has %d records after a minute, want %d", topic, partition, len(got), n)
		}
		got, offset = append(got, values...), next
	}
	return got
}

// TwoTopics returns a data directory with a record in the only partition of topic "a", and one in that of "b".
func TwoTopics(t *testing.T) (dir string) {
	t.Helper()
	dir = t.TempDir()
	b := Start(t, broker.Options{DataDir: dir})
	for _, name := range []string{"a", "b"} {
		MakeTopic(t, b, name, 1)
		Put(t, b, name, 0, "first")
	}
	if err := b.Close(t.Context()); err != nil {
		t.Fatal(err)
	}
	return dir
}

// Push stores a module and returns a stage of it.
func Push(t testing.TB, b *Broker, name string, wasm []byte) api.Stage {
	t.Helper()
	m, _, err := b.PutModule(t.Context(), name, wasm)
	if err != nil {
		t.Fatal(err)
	}
	return api.Stage{Module: name, Version: m.Version}
}

// Commands stores wasmtest.Commands: the first byte of a value says what becomes of the record.
func Commands(t testing.TB, b *Broker) api.Stage {
	t.Helper()
	return Push(t, b, "commands", wasmtest.Commands(0))
}

func Produce(t testing.TB, b *Broker, topic string, partition int32, values ...string) (result *broker.ProduceResult) {
	t.Helper()
	afterElection(t, func() (err error) {
		result, err = b.ProduceBatches(t.Context(), topic, partition, Batch(t, values...))
		return err
	})
	return result
}

func WantValues(t testing.TB, got []string, want ...string) {
	t.Helper()
	if !slices.Equal(got, want) {
		t.Errorf("values %q, want %q", got, want)
	}
}

func FetchOf(topic string, partition int32, offset int64) broker.FetchRequest {
	return broker.FetchRequest{Partitions: []broker.FetchPartition{{Topic: topic, Partition: partition, Offset: offset}}}
}

func OpenWith(t testing.TB, o broker.Options) *Broker {
	t.Helper()
	o.Logger, o.Version = slog.New(slog.DiscardHandler), "test"
	b, err := Open(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { CloseBroker(t, b) })
	return b
}
