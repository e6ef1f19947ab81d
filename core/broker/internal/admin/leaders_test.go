package admin_test

import (
	"testing"

	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
)

func TestAFollowerWithoutAQuorumReportsNoLeader(t *testing.T) {
	c := brokertest.NewTrio(t)
	brokertest.CloseBroker(t, c.Brokers[1])
	brokertest.CloseBroker(t, c.Brokers[2])
	replicatest.Await(t, "the partition has no leader", func() bool {
		topic, err := c.Brokers[0].Topic(t.Context(), "orders")
		return err == nil && topic.State[0].Leader == ""
	})
}

func TestABrokerWithoutAReplicaFindsTheLeader(t *testing.T) {
	c := brokertest.StartCluster(t, 3)
	c.MakeTopic(t, "orders", 1)
	c.Lead(t, "orders", 0, 2) // the first broker assumes the second
	brokertest.Produce(t, c.Brokers[2], "orders", 0, "a")
	topic, err := c.Brokers[0].Topic(t.Context(), "orders")
	if err != nil || topic.State[0].Leader != string(c.Brokers[2].Parts.ID) || topic.Records != 1 {
		t.Errorf("the topic is %+v: %v", topic, err)
	}
}
