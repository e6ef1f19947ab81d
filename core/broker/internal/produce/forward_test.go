package produce_test

import (
	"bytes"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/recordtest"
	"github.com/wasmill/wasmill/core/stream/transform"
	"github.com/wasmill/wasmill/raftstore/peer"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

// TestAnyBrokerServes: what is produced through one broker is written where its partition is led, and can be read through
// any other.
func TestAnyBrokerServes(t *testing.T) {
	c := brokertest.StartCluster(t, 3)
	c.MakeTopic(t, "orders", 3)
	for i, b := range c.Brokers {
		for number := range int32(3) {
			got := brokertest.Put(t, b, "orders", number, fmt.Sprint("from ", i, " to ", number))
			want := broker.ProducedPartition{Partition: number, BaseOffset: int64(i), Count: 1, Sent: broker.SentRecords{Count: 1}}
			if leader := c.Brokers[number]; leader != b {
				want.Leader = "broker-" + string(leader.Parts.ID)
			}
			if !reflect.DeepEqual(got.Partitions, []broker.ProducedPartition{want}) {
				t.Errorf("%+v, want %+v", got.Partitions, want)
			}
		}
	}
	for _, b := range c.Brokers {
		for number := range int32(3) {
			got, err := brokertest.FetchOne(t, b, "orders", number)
			if want := []string{fmt.Sprint("from 0 to ", number), fmt.Sprint("from 1 to ", number), fmt.Sprint("from 2 to ", number)}; err != nil || !slices.Equal(got, want) {
				t.Errorf("%q, %v, want %q", got, err, want)
			}
			if at, err := b.ResolveOffset(t.Context(), "orders", number, broker.OffsetSpec{At: broker.OffsetLatest}); at != 3 || err != nil {
				t.Errorf("the end is %d, %v", at, err)
			}
		}
	}
}

// TestSameAnswerFromAnyBroker: a request has the same outcome at a broker that leads none of its partitions, at one that
// leads some, and at one that is alone: offsets, verdicts of the pipeline, and what was routed.
func TestSameAnswerFromAnyBroker(t *testing.T) {
	spread := brokertest.StartCluster(t, 3)
	alone := brokertest.StartCluster(t, 1)
	for _, c := range []*brokertest.Cluster{spread, alone} {
		c.MakeTopic(t, "plain", 4)
		c.MakeTopic(t, "filtered", 4)
		c.MakeTopic(t, wasmtest.CommandTopic, 3)
		c.Each(t, func(b *brokertest.Broker) error {
			brokertest.GiveOutIDs(t, b)
			_, _, err := b.SetPipeline(t.Context(), "filtered", api.PipelineSpec{Stages: brokertest.PushCommands(t, b)}, nil)
			return err
		})
	}
	values := []string{"k1", "d2", "r3", "k4", "x5", "c6", "k7", "e8", "d9", "k10", "k11"}
	records := make([]record.Record, len(values))
	for i, v := range values {
		records[i] = record.Record{Timestamp: time.Now().UnixMilli(), Key: fmt.Append(nil, "key", i), Value: []byte(v)}
	}
	inputs := func(partition int32) (in []broker.InputRecord) {
		for _, r := range records {
			in = append(in, broker.InputRecord{Record: r, Partition: partition})
		}
		return in
	}
	batch := recordtest.Build(t, record.BuilderOptions{Codec: record.CodecZstd}, records...)
	sequence := int32(0)
	requests := map[string]func(b *brokertest.Broker, topic string) (*broker.ProduceResult, error){
		"batches by key": func(b *brokertest.Broker, topic string) (*broker.ProduceResult, error) {
			return b.ProduceBatches(t.Context(), topic, broker.AnyPartition, bytes.Clone(batch))
		},
		"batches for a partition": func(b *brokertest.Broker, topic string) (*broker.ProduceResult, error) {
			return b.ProduceBatches(t.Context(), topic, 2, slices.Concat(batch, batch))
		},
		"records": func(b *brokertest.Broker, topic string) (*broker.ProduceResult, error) {
			return b.ProduceRecords(t.Context(), topic, inputs(broker.AnyPartition))
		},
		"records for a partition": func(b *brokertest.Broker, topic string) (*broker.ProduceResult, error) {
			return b.ProduceRecords(t.Context(), topic, inputs(1))
		},
		"an idempotent producer": func(b *brokertest.Broker, topic string) (*broker.ProduceResult, error) {
			return b.ProduceBatches(t.Context(), topic, 1, recordtest.Build(t, recordtest.Sequence(7, 0, sequence), records...))
		},
		"with a key": func(b *brokertest.Broker, topic string) (*broker.ProduceResult, error) {
			return b.ProduceOnce(t.Context(), topic, fmt.Sprint("key", sequence), inputs(broker.AnyPartition))
		},
	}
	for _, topic := range []string{"plain", "filtered"} {
		sequence = 0
		for i, b := range spread.Brokers {
			for _, name := range slices.Sorted(maps.Keys(requests)) {
				want, err := requests[name](alone.Brokers[0], topic)
				if err != nil {
					t.Fatal(err)
				}
				got, err := requests[name](b, topic)
				if err != nil || outcomeOf(got) != outcomeOf(want) {
					t.Errorf("%s to %s through broker %d: %v\n%s\nwant\n%s", name, topic, i+1, err, outcomeOf(got), outcomeOf(want))
				}
			}
			sequence += int32(len(records))
		}
	}
	for _, topic := range []string{"plain", "filtered", wasmtest.CommandTopic} {
		for number := range int32(3) {
			want, _ := brokertest.FetchOne(t, alone.Brokers[0], topic, number)
			if got, err := brokertest.FetchOne(t, spread.Brokers[(number+1)%3], topic, number); err != nil || !slices.Equal(got, want) {
				t.Errorf("%s/%d has %q, %v, want %q", topic, number, got, err, want)
			}
		}
	}
}

// outcomeOf is a result as text, whichever way it lists the records that were sent to a partition.
func outcomeOf(r *broker.ProduceResult) string {
	if r == nil {
		return "nothing"
	}
	text := fmt.Sprintf("dropped %v, rejected %+v, routed %+v", r.Dropped, r.Rejected, r.Routed)
	for _, p := range r.Partitions {
		var sent []int
		for i := range p.Sent.Count {
			sent = append(sent, p.Sent.Number(i))
		}
		p.Sent, p.Leader = broker.SentRecords{}, ""
		text += fmt.Sprintf("\n%+v of %v", p, sent)
	}
	return text
}

// TestKeyIsRefusedEverywhere: a key that came before with other records is refused by every broker, before anything is
// written.
func TestKeyIsRefusedEverywhere(t *testing.T) {
	c := brokertest.StartCluster(t, 3)
	c.MakeTopic(t, "orders", 3)
	once := func(b *brokertest.Broker, number int32, value string) (*broker.ProduceResult, error) {
		return b.ProduceOnce(t.Context(), "orders", "key", []broker.InputRecord{{Record: record.Record{Value: []byte(value)}, Partition: number}})
	}
	if _, err := once(c.Brokers[0], 1, "a"); err != nil {
		t.Fatal(err)
	}
	for i, b := range c.Brokers {
		if r, err := once(b, 1, "a"); err != nil || !r.Partitions[0].Duplicate {
			t.Errorf("repeated through broker %d: %+v, %v", i+1, r, err)
		}
		for number := range int32(3) {
			_, err := once(b, number, "b")
			brokertest.WantCode(t, fmt.Sprintf("other records for partition %d through broker %d", number, i+1), err, errcode.IdempotencyKeyReused)
		}
	}
}

// TestLeaderMoves: requests find the leader wherever it is, and who has led before sends nobody astray for long.
func TestLeaderMoves(t *testing.T) {
	c := brokertest.StartCluster(t, 4)
	c.MakeTopic(t, "orders", 1)
	for round := range 8 {
		leader := round * 3 % 4
		c.Lead(t, "orders", 0, leader)
		for i, b := range c.Brokers {
			if got := brokertest.Put(t, b, "orders", 0, "a"); got.Partitions[0].BaseOffset != int64(round/4*4+i) {
				t.Errorf("round %d, through broker %d: %+v", round, i+1, got.Partitions)
			}
		}
	}
}

// TestLostAnswers: a request whose answer is lost is repeated if that writes nothing twice; else the client is told.
// What has not arrived is always sent again.
func TestLostAnswers(t *testing.T) {
	c := brokertest.StartCluster(t, 2)
	c.MakeTopic(t, "orders", 2)
	c.Each(t, func(b *brokertest.Broker) error { brokertest.GiveOutIDs(t, b); return nil })
	var loseBefore, loseAfter atomic.Int32
	c.Lose = func(_ raft.ServerID, done bool) error {
		switch {
		case !done && loseBefore.Add(-1) >= 0:
			return peer.ErrUnreachable
		case done && loseAfter.Add(-1) >= 0:
			return peer.ErrUncertain
		}
		return nil
	}
	b := c.Brokers[0]
	loseBefore.Store(2)
	brokertest.Put(t, b, "orders", 1, "a")
	loseAfter.Store(1)
	_, err := b.ProduceBatches(t.Context(), "orders", 1, recordtest.Batch(t, "b"))
	brokertest.WantCode(t, "a plain batch whose answer is lost", err, errcode.RequestTimedOut)
	loseAfter.Store(2)
	idempotent := recordtest.Build(t, recordtest.Sequence(7, 0, 0), recordtest.Values("c")...)
	if r, err := b.ProduceBatches(t.Context(), "orders", 1, idempotent); err != nil || r.Partitions[0].BaseOffset != 2 {
		t.Errorf("an idempotent batch whose answer is lost: %+v, %v", r, err)
	}
	loseAfter.Store(2)
	if got, err := brokertest.FetchOne(t, b, "orders", 1); err != nil || !slices.Equal(got, []string{"a", "b", "c"}) {
		t.Errorf("%q, %v", got, err)
	}
}

// TestNoLeader: while a partition has no leader that can be reached, writes and reads of it fail in bounded time, and can
// be retried; the other partitions are served.
func TestNoLeader(t *testing.T) {
	c := brokertest.StartCluster(t, 3)
	c.MakeTopic(t, "orders", 3)
	b := c.Brokers[0]
	b.Parts.Leaders.Wait = 50 * time.Millisecond
	c.Lose = func(to raft.ServerID, _ bool) error {
		if to == "2" {
			return peer.ErrUnreachable
		}
		return nil
	}
	_, err := b.ProduceBatches(t.Context(), "orders", 1, recordtest.Batch(t, "a"))
	if e := brokertest.WantCode(t, "produce", err, errcode.NotLeaderOrFollower); e.Fields["retry_after_ms"] == nil {
		t.Errorf("fields %v", e.Fields)
	}
	_, fetched := brokertest.FetchOne(t, b, "orders", 1)
	brokertest.WantCode(t, "fetch", fetched, errcode.NotLeaderOrFollower)
	brokertest.Put(t, b, "orders", 0, "a")
	brokertest.Put(t, b, "orders", 2, "a")
	info, err := b.Topic(t.Context(), "orders")
	if err != nil || info.State[2].HighWatermark != 1 || info.State[2].Leader != "3" || info.State[1].State != api.PartitionRemote {
		t.Errorf("described as %+v, %v", info, err)
	}
}

// TestDeriveAcrossBrokers: a derivation writes to partitions that other brokers lead, exactly once although answers are lost.
func TestDeriveAcrossBrokers(t *testing.T) {
	c := brokertest.StartCluster(t, 2)
	c.MakeTopic(t, "source", 1)
	c.MakeTopic(t, "derived", 2)
	var calls atomic.Int32
	c.Lose = func(_ raft.ServerID, done bool) error {
		switch calls.Add(1) % 7 {
		case 2, 3:
			if done {
				return peer.ErrUncertain
			}
			return peer.ErrUnreachable
		}
		return nil
	}
	b := c.Brokers[0]
	spec := api.DerivationSpec{Topic: "source", Output: "derived", Stages: brokertest.PushCommands(t, b)}
	if _, _, err := b.PutDerivation(t.Context(), "d", spec, nil); err != nil {
		t.Fatal(err)
	}
	const records = 200
	for i := range records / 10 {
		var some []record.Record
		for n := range 10 {
			some = append(some, record.Record{Timestamp: time.Now().UnixMilli(), Key: fmt.Append(nil, i*10+n), Value: fmt.Append(nil, "k", i*10+n)})
		}
		if _, err := b.ProduceBatches(t.Context(), "source", 0, recordtest.Build(t, record.BuilderOptions{}, some...)); err != nil {
			t.Fatal(err)
		}
	}
	var got []string
	next := [2]int64{}
	for len(got) < records {
		req := broker.FetchRequest{MinBytes: 1, Wait: time.Minute}
		for number, offset := range next {
			req.Partitions = append(req.Partitions, broker.FetchPartition{Topic: "derived", Partition: int32(number), Offset: offset})
		}
		resp, err := c.Brokers[1].Fetch(t.Context(), req)
		if err != nil {
			t.Fatal(err)
		}
		for i, p := range resp.Partitions {
			got = append(got, recordtest.ValuesOf(t, p.Batches)...)
			next[i] = p.NextOffset
		}
		resp.Release()
	}
	slices.Sort(got)
	if distinct := slices.Compact(slices.Clone(got)); len(got) != records || len(distinct) != records {
		t.Errorf("%d records, %d of them different, want %d", len(got), len(distinct), records)
	}
}

// TestLeaderCeases: of a request under way, what this broker has not written when it ceases to lead is written by the next
// leader, and nothing else; without one the request fails for those batches alone.
func TestLeaderCeases(t *testing.T) {
	c := brokertest.StartCluster(t, 2)
	c.MakeTopic(t, "orders", 2)
	b := c.Brokers[0]
	b.Parts.Leaders.Wait = 50 * time.Millisecond
	why := errcode.New(errcode.NotLeaderOrFollower, "this broker does not lead the group just now")
	goOn := func() *broker.ProduceResult {
		t.Helper()
		r, err := b.Parts.Writer.Open("orders")
		if err != nil {
			t.Fatal(err)
		}
		defer r.Close()
		batches, err := r.Check(t.Context(), 1, slices.Concat(recordtest.Batch(t, "a", "b"), recordtest.Batch(t, "c")))
		if err != nil {
			t.Fatal(err)
		}
		writes, err := r.Locate([]transform.Part{{Number: 1, Batches: batches}})
		if err != nil {
			t.Fatal(err)
		}
		r.WriteLater(t.Context(), writes[0], batches[1:], why)
		return r.Result()
	}
	if got := goOn().Partitions; len(got) != 1 || got[0].Error != nil || got[0].Count != 1 || got[0].Sent.Number(0) != 2 {
		t.Errorf("%+v", got)
	}
	if got, err := brokertest.FetchOne(t, c.Brokers[1], "orders", 1); err != nil || !slices.Equal(got, []string{"c"}) {
		t.Errorf("%q, %v", got, err)
	}
	c.Lose = func(raft.ServerID, bool) error { return peer.ErrUnreachable }
	if got := goOn().Partitions; len(got) != 1 || got[0].Error == nil || got[0].Error.Code != errcode.NotLeaderOrFollower {
		t.Errorf("without a leader: %+v", got)
	}
}
