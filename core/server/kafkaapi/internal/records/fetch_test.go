package records_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/server/kafkaapi/internal/kafkatest"
)

func TestEveryFetchVersion(t *testing.T) {
	f := start(t)
	large := strings.Repeat("x", 600_000)
	f.write(batch(large), 0)
	kafkatest.Ask[*kmsg.ProduceResponse](f.conn, produceRequest("orders", 1, batch("small")))
	id, err := broker.NewTopology(f.node.Broker).IDOf(f.Admin(), "orders")
	must(t, err)
	for version := int16(4); version <= 17; version++ {
		q := fetchRequest("orders", 0, 0, 0)
		q.Version, q.IsolationLevel, q.Topics[0].TopicID = version, int8(version%2), id
		got := f.fetch(q)
		if show(t, got[0]) != "0:"+large || show(t, got[1]) != "0:small" || got[1].HighWatermark != 1 || got[1].LastStableOffset != 1 {
			t.Errorf("version %d: got %+v", version, got[1])
		}
		if got[2].ErrorCode != kerr.UnknownTopicOrPartition.Code || got[2].HighWatermark != -1 || got[2].RecordBatches == nil {
			t.Errorf("version %d: an unknown partition gets %+v", version, got[2])
		}
	}
	q := fetchRequest("", 0)
	q.Version = 13
	if got := f.fetch(q)[0]; got.ErrorCode != kerr.UnknownTopicID.Code {
		t.Errorf("an unknown id gets %+v", got)
	}
	if got := f.fetch(fetchRequest("orders", 2))[0]; got.ErrorCode != kerr.OffsetOutOfRange.Code {
		t.Errorf("an offset after the end gets %+v", got)
	}
	q = fetchRequest("orders", 0, 0)
	q.MaxBytes = 1
	if got := f.fetch(q); show(t, got[0]) != "0:"+large || show(t, got[1]) != "" || got[1].HighWatermark != 1 {
		t.Errorf("max_bytes must yield exactly the first batch; the second partition has %+v", got[1])
	}
}

func TestAFetchWaitsForMinBytes(t *testing.T) {
	f := start(t)
	waiting, q := f.node.Dial(), fetchRequest("orders", 0, 0)
	q.MaxWaitMillis, q.MinBytes = 300_000, int32(len(batch("a"))+1)
	waiting.Send(q)
	f.write(batch("a"), 0)
	f.write(batch("b"), 1)
	resp, err := waiting.Receive(q)
	must(t, err)
	if got := show(t, resp.(*kmsg.FetchResponse).Topics[0].Partitions[0]); got != "0:a 1:b" {
		t.Errorf("fetched %q", got)
	}
}

func TestAViewIsATopicWithGaps(t *testing.T) {
	f := start(t)
	_, _, err := f.node.PutView(f.Admin(), "seen", api.ViewSpec{Topic: "orders", Stages: f.commands("", "")}, nil)
	must(t, err)
	hidden := slices.Repeat([]string{"d"}, 997)
	f.write(batch(append([]string{"k0"}, hidden...)...), 0)
	f.write(batch(hidden...), 998)
	f.expect(fetchRequest("seen", 0), "0:k0 1994:#")
	f.expect(fetchRequest("seen", 1), "1994:#")
	f.expect(fetchRequest("seen", 1995), "")
	f.write(batch("d", "k1"), 1995)
	client := f.Client(kgo.ConsumeTopics("seen"), kgo.FetchMaxPartitionBytes(1), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	if got := consume(t, client, "k1"); !slices.Equal(got, []string{"k0", "k1"}) {
		t.Errorf("consumed %q", got)
	}
}

func TestIsolationLevels(t *testing.T) {
	f := start(t)
	_, _, err := f.node.PutView(f.Admin(), "seen", api.ViewSpec{Topic: "orders", Stages: f.commands("", "")}, nil)
	must(t, err)
	f.write(batch("k0"), 0)
	txn, err := f.node.InitTransactions(f.Admin(), "app", api.TransactionInit{})
	must(t, err)
	waiting, next := f.node.Dial(), fetchRequest("orders", 1)
	next.MaxWaitMillis = 300_000
	waiting.Send(next)
	_, err = f.node.ProduceBatchesIn(f.Admin(), txn, "orders", 0, batch("k1"))
	must(t, err)
	_, err = waiting.Receive(next) // an open transaction ends the wait of read_uncommitted
	must(t, err)
	committed := fetchRequest("orders", 0)
	committed.IsolationLevel = 1
	if got := f.fetch(committed)[0]; show(t, got) != "0:k0" || got.HighWatermark != 2 || got.LastStableOffset != 1 {
		t.Errorf("read_committed gets %+v", got)
	}
	f.expect(fetchRequest("orders", 0), "0:k0 1:k1")
	f.expect(fetchRequest("seen", 0), "0:k0")
	ends := []int64{f.listOffset("orders", -1, 0).Offset, f.listOffset("orders", -1, 1).Offset, f.listOffset("seen", -1, 0).Offset}
	if !slices.Equal(ends, []int64{2, 1, 1}) {
		t.Errorf("the ends are %v", ends)
	}
	_, err = f.node.AbortTransaction(f.Admin(), "app", txn)
	must(t, err)
	f.expect(committed, "0:k0 2:#")
	f.expect(fetchRequest("orders", 0), "0:k0 1:k1 2:#")
}

func TestListOffsets(t *testing.T) {
	f := start(t)
	if got := f.listOffset("orders", -3, 0); got.ErrorCode != 0 || got.Offset != -1 {
		t.Errorf("the greatest timestamp of an empty partition is %+v", got)
	}
	for i, timestamps := range [][]int64{{100, 200}, {150, 900, 900}, {300}} {
		var b record.Builder
		for _, ms := range timestamps {
			b.Append(record.Record{Timestamp: ms})
		}
		data, err := b.Build(nil)
		must(t, err)
		f.write(data, []int64{0, 2, 5}[i])
	}
	for asked, want := range map[int64][2]int64{
		-1: {6, -1}, -2: {0, -1}, -3: {3, 900}, -4: {0, -1}, -5: {-1, -1}, 0: {0, 100}, 101: {1, 200}, 201: {3, 900}, 901: {-1, -1},
	} {
		if got := f.listOffset("orders", asked, 0); got.ErrorCode != 0 || [2]int64{got.Offset, got.Timestamp} != want {
			t.Errorf("timestamp %d: got %+v, want %v", asked, got, want)
		}
	}
}

func TestLeaderEpochs(t *testing.T) {
	f := start(t)
	f.setPipeline("", "")
	id, err := f.node.AllocateProducerID(f.Admin())
	must(t, err)
	f.write(sequenced(id, 0, "k0", "d"), 0)
	first := f.listOffset("orders", -1, 0).LeaderEpoch
	f.node.Restart()
	f.conn = f.node.Dial()
	f.write(batch("k2"), 2)
	current := f.listOffset("orders", -1, 0).LeaderEpoch
	if current <= first {
		t.Fatalf("a restart takes the leader epoch from %d to %d", first, current)
	}
	for epoch, want := range map[int32]int16{first: kerr.FencedLeaderEpoch.Code, current: 0, current + 1: kerr.UnknownLeaderEpoch.Code} {
		q := fetchRequest("orders", 0)
		q.Topics[0].Partitions[0].CurrentLeaderEpoch = epoch
		if got := f.fetch(q)[0].ErrorCode; got != want {
			t.Errorf("epoch %d: got code %d, want %d", epoch, got, want)
		}
	}
	q := fetchRequest("orders", 1)
	q.MaxBytes = 1
	if marker := record.Batch(f.fetch(q)[0].RecordBatches); !marker.IsControl() || marker.LeaderEpoch() != first {
		t.Errorf("the marker of a gap in epoch %d has epoch %d", first, marker.LeaderEpoch())
	}
	for epoch, want := range map[int32]int64{first: 2, current: 3, current + 1: 3} {
		q := &kmsg.OffsetForLeaderEpochRequest{Version: 4, Topics: []kmsg.OffsetForLeaderEpochRequestTopic{{
			Topic: "orders", Partitions: []kmsg.OffsetForLeaderEpochRequestTopicPartition{{CurrentLeaderEpoch: current, LeaderEpoch: epoch}},
		}}}
		got := kafkatest.Ask[*kmsg.OffsetForLeaderEpochResponse](f.conn, q).Topics[0].Partitions[0]
		if got.ErrorCode != 0 || got.EndOffset != want || got.LeaderEpoch != min(epoch, current) {
			t.Errorf("epoch %d: got %+v, want the end %d", epoch, got, want)
		}
	}
}

func TestTheFacadeAuthorizesEachPartition(t *testing.T) {
	t.Parallel()
	c := kafkatest.Start(t, kafkatest.Options{Auth: broker.AuthOn})
	p := broker.NewPartitions(c.Nodes[0].Broker)
	req := broker.DirectFetch{MaxBytes: 1 << 20}
	for _, name := range []string{"secret", "open"} {
		c.CreateTopic(name, 1)
		_, err := p.Append(c.Admin(), broker.DirectAppend{Topic: name, Batch: batch("x")})
		must(t, err)
		req.Partitions = append(req.Partitions, broker.DirectPartition{Target: broker.Target{Topic: name, LeaderEpoch: -1}, MaxBytes: 99})
	}
	_, err := c.Nodes[0].Security().AddACLs(c.Admin(), []api.ACL{{Principal: "User:*", Operation: "read", ResourceType: "topic", Name: "open"}})
	must(t, err)
	ctx := broker.CalledBy(t.Context(), broker.Caller{Identity: &broker.Identity{Principal: "User:CN=app"}})
	_, appendErr := p.Append(ctx, broker.DirectAppend{Topic: "open", Batch: batch("x")})
	_, locateErr := p.Locate(ctx, broker.OffsetQuery{Target: req.Partitions[0].Target})
	fetched, err := p.Fetch(ctx, req)
	must(t, err)
	defer fetched.Release()
	secret, open := fetched.Partitions[0], fetched.Partitions[1]
	for _, err := range []error{appendErr, locateErr, secret.Err} {
		if !errcode.Is(err, errcode.TopicAuthorizationFailed) {
			t.Errorf("got %v", err)
		}
	}
	if len(secret.Batches) > 0 || secret.End != -1 || len(open.Batches) == 0 {
		t.Errorf("fetched %+v", fetched.Partitions)
	}
}
