package admin_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/wasmill/wasmill/core/server/kafkaapi/internal/kafkatest"
	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
)

func TestElectLeaders(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for a handover")
	}
	t.Parallel()
	c := kafkatest.Start(t, kafkatest.Options{Brokers: 3})
	conn := c.Nodes[0].Dial()
	topic := newTopic("orders")
	topic.ReplicaAssignment = []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: []int32{3, 1, 2}}}
	expectCode(t, "create", create(conn, topic, false).ErrorCode, nil)
	state := func() kmsg.MetadataResponseTopicPartition { return metadata(conn, "orders").Topics[0].Partitions[0] }
	elect := func() int16 {
		return kafkatest.Ask[*kmsg.ElectLeadersResponse](conn, &kmsg.ElectLeadersRequest{
			Version: 2, TimeoutMillis: 60_000,
			Topics: []kmsg.ElectLeadersRequestTopic{{Topic: "orders", Partitions: []int32{0}}},
		}).Topics[0].Partitions[0].ErrorCode
	}
	replicatest.Await(t, "the preferred broker leads", func() bool {
		p := state()
		return p.Leader == 3 && len(p.ISR) == 3
	})
	c.Nodes[2].Stop()
	replicatest.Await(t, "another broker leads", func() bool { p := state(); return p.Leader > 0 && len(p.ISR) == 2 })
	expectCode(t, "while it is down", elect(), kerr.PreferredLeaderNotAvailable)
	c.Nodes[2].Restart()
	replicatest.Await(t, "it has caught up", func() bool { return len(state().ISR) == 3 })
	if code := elect(); code != 0 && code != kerr.ElectionNotNeeded.Code || state().Leader != 3 {
		t.Errorf("after the election: %v, %+v", kerr.ErrorForCode(code), state())
	}
}
