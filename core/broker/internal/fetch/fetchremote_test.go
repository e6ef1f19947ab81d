package fetch_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record/recordtest"
	"github.com/wasmill/wasmill/raftstore/peer"
)

// TestFollowersAnswerReads: while a partition has no leader, what a broker has of it can be read there.
func TestFollowersAnswerReads(t *testing.T) {
	c := brokertest.StartCluster(t, 2)
	c.MakeTopic(t, "orders", 2)
	b := c.Brokers[0]
	b.Parts.Leaders.Wait = 50 * time.Millisecond
	c.Lead(t, "orders", 1, 0)
	brokertest.Put(t, b, "orders", 1, "a")
	c.Lose = func(raft.ServerID, bool) error { return peer.ErrUnreachable }
	read := func(offset int64) ([]string, *errcode.Error) {
		t.Helper()
		req := broker.FetchRequest{Partitions: []broker.FetchPartition{{Topic: "orders", Partition: 1, Offset: offset}}}
		resp := &broker.FetchResponse{Partitions: []broker.FetchedPartition{{Err: errcode.New(errcode.NotLeaderOrFollower, "no leader")}}}
		resp = b.Parts.Reader.FromFollowers(t.Context(), req, resp)
		defer resp.Release()
		return recordtest.ValuesOf(t, resp.Partitions[0].Batches), resp.Partitions[0].Err
	}
	if got, err := read(0); err != nil || !slices.Equal(got, []string{"a"}) {
		t.Errorf("%q, %v", got, err)
	}
	_, err := read(1)
	brokertest.WantCode(t, "the end of this replica", err, errcode.NotLeaderOrFollower)
	_, err = read(2)
	brokertest.WantCode(t, "what the leader had and this broker has not", err, errcode.NotLeaderOrFollower)
	c.Lead(t, "orders", 1, 1)
	_, err = read(0)
	brokertest.WantCode(t, "without a replica here", err, errcode.NotLeaderOrFollower)
}

// TestFetchAcrossBrokers: a fetch of partitions that several brokers lead has what all of them have, and ends when one of
// them gets something.
func TestFetchAcrossBrokers(t *testing.T) {
	c := brokertest.StartCluster(t, 3)
	c.MakeTopic(t, "orders", 3)
	c.Each(t, func(b *brokertest.Broker) error {
		_, _, err := b.PutView(t.Context(), "seen", api.ViewSpec{Topic: "orders", Stages: brokertest.PushCommands(t, b)}, nil)
		return err
	})
	b := c.Brokers[0]
	request := func(topic string, offset int64) broker.FetchRequest {
		req := broker.FetchRequest{MinBytes: 1}
		for number := range int32(3) {
			req.Partitions = append(req.Partitions, broker.FetchPartition{Topic: topic, Partition: number, Offset: offset})
		}
		return req
	}
	fetch := func(req broker.FetchRequest) (values []string, resp *broker.FetchResponse) {
		t.Helper()
		resp, err := b.Fetch(t.Context(), req)
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Release()
		for i, p := range resp.Partitions {
			if p.Topic != req.Partitions[i].Topic || p.Partition != int32(i) {
				t.Errorf("answer %d is for %s/%d", i, p.Topic, p.Partition)
			}
			values = append(values, recordtest.ValuesOf(t, p.Batches)...)
		}
		return values, resp
	}
	for number := range int32(3) {
		brokertest.Put(t, b, "orders", number, fmt.Sprint("k", number), fmt.Sprint("d", number))
	}
	if got, _ := fetch(request("orders", 0)); !slices.Equal(got, []string{"k0", "d0", "k1", "d1", "k2", "d2"}) {
		t.Errorf("the topic has %q", got)
	}
	if got, _ := fetch(request("seen", 0)); !slices.Equal(got, []string{"k0", "k1", "k2"}) {
		t.Errorf("the view has %q", got)
	}
	for number := range int32(3) { // one of them gets something while the others wait
		req := request("orders", 0)
		req.Wait = time.Minute
		for i := range req.Partitions {
			req.Partitions[i].Offset = 2
			if int32(i) < number {
				req.Partitions[i].Offset++
			}
		}
		written := make(chan error, 1)
		go func() {
			_, err := c.Brokers[1].ProduceBatches(t.Context(), "orders", number, recordtest.Batch(t, "late"))
			written <- err
		}()
		got, resp := fetch(req)
		if err := <-written; err != nil || !slices.Equal(got, []string{"late"}) {
			t.Errorf("waiting for partition %d: %q, %v", number, got, err)
		}
		for i, p := range resp.Partitions {
			if want := req.Partitions[i].Offset; p.Err != nil || int32(i) != number && (p.NextOffset != want || p.HighWatermark != want) {
				t.Errorf("partition %d, which got nothing: %+v", i, p)
			}
		}
	}
	req := request("orders", 3)
	req.Wait = time.Millisecond
	if got, resp := fetch(req); len(got) > 0 || resp.Partitions[2].HighWatermark != 3 {
		t.Errorf("at the end: %q, %+v", got, resp.Partitions)
	}
	_, resp := fetch(request("orders", 99))
	if e := brokertest.WantCode(t, "past the end", resp.Partitions[1].Err, errcode.OffsetOutOfRange); e.Fields["high_watermark"] != int64(3) {
		t.Errorf("fields %v", e.Fields)
	}
	if held := b.Parts.Reader.Answers.InUse(); held != 0 {
		t.Errorf("%d bytes are held for answers", held)
	}
}
