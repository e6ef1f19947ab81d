package records_test

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/server/kafkaapi/internal/kafkatest"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

func TestEveryCodecAndAcks(t *testing.T) {
	f := start(t)
	var want []string
	for i, codec := range []kgo.CompressionCodec{
		kgo.NoCompression(), kgo.GzipCompression(), kgo.SnappyCompression(), kgo.Lz4Compression(), kgo.ZstdCompression(),
	} {
		client := f.Client(kgo.ProducerBatchCompression(codec), kgo.RecordPartitioner(kgo.ManualPartitioner()))
		want = append(want, strings.Repeat(strconv.Itoa(i), 100_000))
		r, err := client.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Value: []byte(want[i])}).First()
		if err != nil || r.Offset != int64(i) {
			t.Fatalf("codec %d: offset %d, %v", i, r.Offset, err)
		}
	}
	for acks := range int16(2) {
		q := produceRequest("orders", 0, batch(fmt.Sprint("acks", acks)))
		q.Acks, want = acks, append(want, fmt.Sprint("acks", acks))
		f.conn.Send(q)
	}
	resp, err := f.conn.Receive(produceRequest("", 0, nil))
	if err != nil || resp.(*kmsg.ProduceResponse).Topics[0].Partitions[0].BaseOffset != 6 {
		t.Fatalf("the first response is %+v, %v; want that of acks=1", resp, err)
	}
	if got := consume(t, f.Client(kgo.ConsumeTopics("orders")), "acks1"); !slices.Equal(got, want) {
		t.Errorf("consumed %.20q", got)
	}
	unknown := produceRequest("missing", 0, batch("x"))
	unknown.Acks = 0
	f.conn.Send(unknown)
	if _, err := f.conn.Receive(unknown); err == nil {
		t.Error("a failed write with acks=0 got a response")
	}
}

func TestPipelinedRequestsKeepTheirOrder(t *testing.T) {
	for _, c := range []struct{ idempotent, pipeline bool }{{false, false}, {true, false}, {false, true}, {true, true}} {
		t.Run(fmt.Sprintf("%+v", c), func(t *testing.T) {
			f := start(t)
			if c.pipeline {
				f.setPipeline("", "")
			}
			id, err := f.node.AllocateProducerID(f.Admin())
			must(t, err)
			const requests = 100
			for i := range int32(requests) {
				// Sizes differ, so that later requests would overtake.
				values := []string{"k" + strings.Repeat("-", int(i%3)*40_000), "x"}
				data := batch(append(values, "k")...)
				if c.idempotent {
					data = sequenced(id, 3*i, append(values, "k")...)
				}
				f.conn.Send(produceRequest("orders", 0, data))
			}
			for i := range int64(requests) {
				resp, err := f.conn.Receive(produceRequest("", 0, nil))
				must(t, err)
				if p := resp.(*kmsg.ProduceResponse).Topics[0].Partitions[0]; p.ErrorCode != 0 || p.BaseOffset != 3*i {
					t.Fatalf("request %d: code %d, offset %d", i, p.ErrorCode, p.BaseOffset)
				}
			}
		})
	}
}

func TestRefusedWrites(t *testing.T) {
	f := start(t)
	_, _, err := f.node.PutView(f.Admin(), "seen", api.ViewSpec{Topic: "orders", Stages: f.commands("", "")}, nil)
	must(t, err)
	_, err = f.node.CreateTopic(f.Admin(), api.TopicSpec{Name: "table", Config: map[string]string{"cleanup.policy": "compact"}})
	must(t, err)
	id, err := f.node.AllocateProducerID(f.Admin())
	must(t, err)
	f.write(sequenced(id, 0, "first"), 0)
	corrupt := batch("x")
	corrupt[len(corrupt)-1]++
	with := func(data []byte, version, acks int16) *kmsg.ProduceRequest {
		q := produceRequest("orders", 0, data)
		q.Version, q.Acks = version, acks
		return q
	}
	for name, c := range map[string]struct {
		q    *kmsg.ProduceRequest
		want *kerr.Error
	}{
		"unknown topic":  {produceRequest("missing", 0, batch("x")), kerr.UnknownTopicOrPartition},
		"partition -1":   {produceRequest("orders", -1, batch("x")), kerr.UnknownTopicOrPartition},
		"view":           {produceRequest("seen", 0, batch("x")), kerr.InvalidTopicException},
		"internal topic": {produceRequest("__transactions", 0, batch("x")), kerr.InvalidTopicException},
		"no key":         {produceRequest("table", 0, batch("x")), kerr.InvalidRecord},
		"no batch":       {with(nil, 12, 1), kerr.InvalidRecord},
		"two batches":    {with(append(batch("x"), batch("y")...), 12, 1), kerr.InvalidRecord},
		"corrupt":        {with(corrupt, 12, 1), kerr.CorruptMessage},
		"too large":      {with(batch(strings.Repeat("x", 3<<20)), 12, 1), kerr.MessageTooLarge},
		"sequence gap":   {with(sequenced(id, 5, "x"), 12, -1), kerr.OutOfOrderSequenceNumber},
		"foreign id":     {with(sequenced(id+1_000_000, 0, "x"), 12, -1), kerr.InvalidProducerIDMapping},
		"acks=2":         {with(batch("x"), 12, 2), kerr.InvalidRequiredAcks},
		"version 2":      {with(batch("x"), 2, 1), kerr.UnsupportedVersion},
		"early zstd":     {with(batchOf(record.BuilderOptions{Codec: record.CodecZstd}, strings.Repeat("x", 999)), 6, 1), kerr.UnsupportedCompressionType},
	} {
		got := kafkatest.Ask[*kmsg.ProduceResponse](f.conn, c.q).Topics[0].Partitions[0]
		if got.ErrorCode != c.want.Code || got.BaseOffset != -1 {
			t.Errorf("%s: got %v and offset %d, want %v", name, kerr.ErrorForCode(got.ErrorCode), got.BaseOffset, c.want.Message)
		}
	}
	f.expect(fetchRequest("orders", 0), "0:first")
}

func TestARejectRefusesTheBatchWhole(t *testing.T) {
	f := start(t)
	f.setPipeline("", "")
	id, err := f.node.AllocateProducerID(f.Admin())
	must(t, err)
	refused := func(data []byte) {
		t.Helper()
		got := f.produce("orders", data)
		if got.ErrorCode != kerr.InvalidRecord.Code || got.BaseOffset != -1 || len(got.ErrorRecords) != 2 {
			t.Fatalf("got %+v", got)
		}
		first, second := got.ErrorRecords[0], got.ErrorRecords[1]
		if first.RelativeOffset != 2 || second.RelativeOffset != 3 || *first.ErrorMessage != wasmtest.CommandMessage {
			t.Errorf("got the record errors %+v", got.ErrorRecords)
		}
	}
	refused(batch("k", "x", "r", "t"))
	refused(sequenced(id, 0, "k", "x", "r", "t"))
	f.expect(fetchRequest("orders", 0), "")
	f.expect(fetchRequest("other", 0), "")

	f.write(sequenced(id, 0, "k0", "x1"), 0)      // no sequence was used
	refused(sequenced(id, 2, "k", "x", "r", "t")) // with a routing plan
	f.write(sequenced(id, 2, "x2", "k3"), 2)
	f.write(sequenced(id, 0, "k0", "x1"), 0) // a duplicate
	f.expect(fetchRequest("orders", 0), "0:k0 3:k3")
	f.expect(fetchRequest("other", 0), "0:x1 1:x2")
}

func TestADuplicateSucceedsWhateverThePipelineSaysNow(t *testing.T) {
	f := start(t)
	id, err := f.node.AllocateProducerID(f.Admin())
	must(t, err)
	f.write(sequenced(id, 0, "r"), 0)
	f.setPipeline("", "")
	f.write(sequenced(id, 0, "r"), 0)
}

func TestDeadLettersLetTheOtherRecordsPass(t *testing.T) {
	f := start(t)
	f.setPipeline(api.OnErrorDeadLetter, "other")
	f.write(batch("r0", "k1", "t2", "k3"), 0)
	f.expect(fetchRequest("orders", 0), "1:k1 3:k3")
	f.expect(fetchRequest("other", 0), "0:r0 1:t2")
}

func TestEveryRecordHasAnOffset(t *testing.T) {
	f := start(t)
	f.setPipeline("", "")
	f.write(batch("k0", "d"), 0)
	f.write(batch("d", "d"), 2)
	f.expect(fetchRequest("orders", 0), "0:k0 3:#")
	f.expect(fetchRequest("orders", 1), "3:#")
	f.write(batch("k4"), 4)
	f.expect(fetchRequest("orders", 0), "0:k0 4:k4")
}

func TestIdempotentProducerAcrossTheLossOfALeader(t *testing.T) {
	t.Parallel()
	c := kafkatest.Start(t, kafkatest.Options{Brokers: 3})
	_, err := c.Nodes[0].CreateTopic(c.Admin(), api.TopicSpec{Name: "orders", Partitions: 1, Replication: 3})
	must(t, err)
	client := c.Client(kgo.DefaultProduceTopic("orders"), kgo.ConsumeTopics("orders"), kgo.MaxBufferedRecords(200),
		kgo.ProducerBatchMaxBytes(512), kgo.ProducerLinger(0), kgo.StopProducerOnDataLossDetected())
	const total = 6000
	want, underWay := make([]string, total), make(chan struct{})
	for i := range want {
		want[i] = strconv.Itoa(i)
	}
	go func() {
		for i, value := range want {
			client.Produce(context.Background(), kgo.StringRecord(value), func(r *kgo.Record, err error) {
				if err != nil || r.Offset != int64(i) {
					t.Errorf("record %d: offset %d, %v", i, r.Offset, err)
				}
				if i == total/5 {
					close(underWay)
				}
			})
		}
	}()
	got := consume(t, client, "0")
	leader, _, err := client.PartitionLeader("orders", 0)
	must(t, err)
	<-underWay
	for _, n := range c.Nodes {
		if broker.NewTopology(n.Broker).Self() == leader {
			n.Stop()
		}
	}
	if len(got) < total {
		got = append(got, consume(t, client, want[total-1])...)
	}
	must(t, client.Flush(t.Context()))
	if !slices.Equal(got, want) {
		t.Errorf("consumed %d records, which are not the %d produced in order", len(got), total)
	}
}

func TestOnlyTheLeaderServes(t *testing.T) {
	t.Parallel()
	c := kafkatest.Start(t, kafkatest.Options{Brokers: 3})
	_, err := c.Nodes[0].CreateTopic(c.Admin(), api.TopicSpec{Name: "orders", Partitions: 1, Replication: 1})
	must(t, err)
	must(t, c.Client().ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}).FirstErr())
	var codes []int16
	for _, n := range c.Nodes {
		f := fixture{c, t, n, n.Dial()}
		codes = append(codes,
			f.produce("orders", batch("x")).ErrorCode, f.fetch(fetchRequest("orders", 0))[0].ErrorCode, f.listOffset("orders", -1, 0).ErrorCode)
	}
	if slices.Sort(codes); !slices.Equal(codes, []int16{0, 0, 0, 6, 6, 6, 6, 6, 6}) {
		t.Errorf("got the codes %v", codes)
	}
}
