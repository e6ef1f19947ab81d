package admin_test

import (
	"testing"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/raftstore/peer"
)

// TestTopicsCountAllRecords: any broker knows how much there is in all partitions; of one whose leader cannot be asked, it
// counts what it has itself.
func TestTopicsCountAllRecords(t *testing.T) {
	c := brokertest.StartCluster(t, 2)
	c.MakeTopic(t, "orders", 2)
	for i, b := range c.Brokers {
		b.Parts.Fresh.Others = func() []raft.ServerID { return []raft.ServerID{c.Brokers[1-i].Parts.ID} }
	}
	brokertest.Put(t, c.Brokers[0], "orders", 0, "a")
	brokertest.Put(t, c.Brokers[0], "orders", 1, "b", "c")
	count := func(want ...int64) {
		t.Helper()
		for i, b := range c.Brokers {
			topics, err := b.Topics(t.Context())
			if err != nil || len(topics) != 1 || topics[0].Records != want[i] || topics[0].SizeBytes == 0 {
				t.Errorf("broker %d lists %+v, %v, want %d records", i+1, topics, err, want[i])
			}
			topic, err := b.Topic(t.Context(), "orders")
			if err != nil || topic.Records != want[i] || topic.SizeBytes != topics[0].SizeBytes {
				t.Errorf("broker %d describes %+v, %v, want %d records", i+1, topic, err, want[i])
			}
		}
	}
	count(3, 3)
	c.Lose = func(raft.ServerID, bool) error { return peer.ErrUnreachable }
	count(1, 2)
}
