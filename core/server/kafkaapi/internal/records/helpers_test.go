package records_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/server/kafkaapi/internal/kafkatest"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

var must = kafkatest.Must

// fixture is one broker with the topics orders and other, and a connection to it.
type fixture struct {
	*kafkatest.Cluster
	t    *testing.T
	node *kafkatest.Node
	conn *kafkatest.Conn
}

func start(t *testing.T) *fixture {
	t.Parallel()
	c := kafkatest.Start(t, kafkatest.Options{})
	c.CreateTopic("orders", 2)
	c.CreateTopic(wasmtest.CommandTopic, 1)
	return &fixture{c, t, c.Nodes[0], c.Nodes[0].Dial()}
}

// commands returns a stage that acts on the first byte of each value: see wasmtest.Commands.
func (f *fixture) commands(onError api.OnError, deadLetters string) []api.Stage {
	_, _, err := f.node.PutModule(f.Admin(), "commands", wasmtest.Commands(0))
	must(f.t, err)
	return []api.Stage{{Module: "commands", OnError: onError, DeadLetterTopic: deadLetters}}
}

func (f *fixture) setPipeline(onError api.OnError, deadLetters string) {
	_, _, err := f.node.SetPipeline(f.Admin(), "orders", api.PipelineSpec{Stages: f.commands(onError, deadLetters)}, nil)
	must(f.t, err)
}

func batchOf(o record.BuilderOptions, values ...string) []byte {
	var b record.Builder
	b.Reset(o)
	for _, v := range values {
		b.Append(record.Record{Timestamp: time.Now().UnixMilli(), Value: []byte(v)})
	}
	data, err := b.Build(nil)
	if err != nil {
		panic(err)
	}
	return data
}

func batch(values ...string) []byte { return batchOf(record.BuilderOptions{}, values...) }

func sequenced(id int64, sequence int32, values ...string) []byte {
	return batchOf(record.BuilderOptions{Producer: &record.Producer{ID: id, BaseSequence: sequence}}, values...)
}

func produceRequest(topic string, number int32, batch []byte) *kmsg.ProduceRequest {
	return &kmsg.ProduceRequest{Version: 12, Acks: -1, Topics: []kmsg.ProduceRequestTopic{
		{Topic: topic, Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: number, Records: batch}}},
	}}
}

func (f *fixture) produce(topic string, batch []byte) kmsg.ProduceResponseTopicPartition {
	return kafkatest.Ask[*kmsg.ProduceResponse](f.conn, produceRequest(topic, 0, batch)).Topics[0].Partitions[0]
}

func (f *fixture) write(batch []byte, wantOffset int64) {
	f.t.Helper()
	if got := f.produce("orders", batch); got.ErrorCode != 0 || got.BaseOffset != wantOffset {
		f.t.Fatalf("got code %d and offset %d, want offset %d", got.ErrorCode, got.BaseOffset, wantOffset)
	}
}

func fetchRequest(topic string, offsets ...int64) *kmsg.FetchRequest {
	q := kmsg.NewPtrFetchRequest()
	q.Version, q.MinBytes, q.Topics = 12, 1, []kmsg.FetchRequestTopic{{Topic: topic}}
	for number, offset := range offsets {
		p := kmsg.NewFetchRequestTopicPartition()
		p.Partition, p.FetchOffset, p.PartitionMaxBytes = int32(number), offset, 1<<20
		q.Topics[0].Partitions = append(q.Topics[0].Partitions, p)
	}
	return q
}

func (f *fixture) fetch(q *kmsg.FetchRequest) []kmsg.FetchResponseTopicPartition {
	return kafkatest.Ask[*kmsg.FetchResponse](f.conn, q).Topics[0].Partitions
}

// show lists records as OFFSET:VALUE, and markers as OFFSET:#.
func show(t *testing.T, p kmsg.FetchResponseTopicPartition) string {
	t.Helper()
	if p.ErrorCode != 0 || p.RecordBatches == nil {
		t.Fatalf("got code %d and batches %v", p.ErrorCode, p.RecordBatches)
	}
	var shown []string
	for b, err := range record.All(p.RecordBatches) {
		must(t, err)
		records, err := new(record.Decoder).Decode(b, nil)
		must(t, err)
		if len(records) == 0 {
			shown = append(shown, "empty")
		}
		for _, r := range records {
			if b.IsControl() {
				r.Value = []byte("#")
			}
			shown = append(shown, fmt.Sprintf("%d:%s", b.BaseOffset()+int64(r.OffsetDelta), r.Value))
		}
	}
	return strings.Join(shown, " ")
}

func (f *fixture) expect(q *kmsg.FetchRequest, want string) {
	f.t.Helper()
	if got := show(f.t, f.fetch(q)[0]); got != want {
		f.t.Errorf("fetched %q, want %q", got, want)
	}
}

func (f *fixture) listOffset(topic string, timestamp int64, isolation int8) kmsg.ListOffsetsResponseTopicPartition {
	q := &kmsg.ListOffsetsRequest{Version: 10, IsolationLevel: isolation, Topics: []kmsg.ListOffsetsRequestTopic{
		{Topic: topic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{{Timestamp: timestamp, CurrentLeaderEpoch: -1}}},
	}}
	return kafkatest.Ask[*kmsg.ListOffsetsResponse](f.conn, q).Topics[0].Partitions[0]
}

// consume polls until the client has the value last.
func consume(t *testing.T, client *kgo.Client, last string) (values []string) {
	t.Helper()
	for !slices.Contains(values, last) {
		fetches := client.PollFetches(t.Context())
		must(t, fetches.Err())
		fetches.EachRecord(func(r *kgo.Record) { values = append(values, string(r.Value)) })
	}
	return values
}
