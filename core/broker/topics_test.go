package broker

import (
	"testing"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/raftstore/peer"
)

// TestTopicsCountAllRecords: any broker knows how much there is in all partitions; of one whose leader cannot be asked, it
// counts what it has itself.
func TestTopicsCountAllRecords(t *testing.T) {
	c := startCluster(t, 2)
	c.makeTopic(t, "orders", 2)
	for i, b := range c.brokers {
		b.fresh.Others = func() []raft.ServerID { return []raft.ServerID{c.brokers[1-i].id} }
	}
	put(t, c.brokers[0], "orders", 0, "a")
	put(t, c.brokers[0], "orders", 1, "b", "c")
	count := func(want ...int64) {
		t.Helper()
		for i, b := range c.brokers {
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
	c.lose = func(raft.ServerID, bool) error { return peer.ErrUnreachable }
	count(1, 2)
}
