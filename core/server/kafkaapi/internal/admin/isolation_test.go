package admin_test

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/server/kafkaapi/internal/kafkatest"
	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
	"github.com/wasmill/wasmill/raftstore/peer/peertest"
)

// try sends a request on a new connection. It returns nil if the broker closes the connection.
func try(n *kafkatest.Node, q kmsg.Request) kmsg.Response {
	conn := n.Dial()
	defer conn.Close()
	conn.Send(q)
	resp, _ := conn.Receive(q)
	return resp
}

// startSpread returns three brokers that each hold one partition of orders, and a test for a complete description.
func startSpread(t *testing.T) (*kafkatest.Cluster, *peertest.Network, func(*kafkatest.Node) bool) {
	t.Parallel()
	network := peertest.New(t)
	c := kafkatest.Start(t, kafkatest.Options{Brokers: 3, Network: network})
	_, err := c.Nodes[0].CreateTopic(c.Admin(), api.TopicSpec{Name: "orders", Partitions: 3, Replication: 1})
	kafkatest.Must(t, err)
	complete := func(n *kafkatest.Node) bool {
		resp, _ := try(n, &kmsg.MetadataRequest{Version: 12}).(*kmsg.MetadataResponse)
		return resp != nil && len(resp.Brokers) == 3 && len(resp.Topics) > 0 && !slices.ContainsFunc(
			resp.Topics[0].Partitions, func(p kmsg.MetadataResponseTopicPartition) bool { return p.ErrorCode != 0 })
	}
	replicatest.Await(t, "the broker describes every partition", func() bool { return complete(c.Nodes[1]) })
	return c, network, complete
}

func TestAnIsolatedBrokerDescribesNothing(t *testing.T) {
	c, network, complete := startSpread(t)
	cut, find := c.Nodes[1], &kmsg.FindCoordinatorRequest{Version: 3, CoordinatorKey: "group"}
	replicatest.Await(t, "the group has a coordinator", func() bool {
		resp, _ := try(cut, find).(*kmsg.FindCoordinatorResponse)
		return resp != nil && resp.ErrorCode == 0
	})
	network.Isolate("2", peertest.Fault{Broken: true})
	replicatest.Await(t, "the broker closes the connection", func() bool {
		resp, _ := try(cut, &kmsg.MetadataRequest{Version: 12}).(*kmsg.MetadataResponse)
		if resp != nil && len(resp.Brokers) == 1 {
			t.Fatal("the broker lists only itself")
		}
		return resp == nil
	})
	replicatest.Await(t, "the broker names no coordinator", func() bool { return try(cut, find) == nil })
	if resp := try(cut, &kmsg.DescribeClusterRequest{}).(*kmsg.DescribeClusterResponse); resp.ErrorCode == 0 {
		t.Errorf("the cluster is described as %+v", resp.Brokers)
	}
	replicatest.Await(t, "the majority describes itself", func() bool {
		resp, _ := try(c.Nodes[0], &kmsg.MetadataRequest{Version: 12}).(*kmsg.MetadataResponse)
		return resp != nil && len(resp.Brokers) == 2
	})
	network.Heal()
	replicatest.Await(t, "the broker describes the cluster again", func() bool { return complete(cut) })
}

func TestABrokerBehindOneBrokenLinkIsStillDescribed(t *testing.T) {
	c, network, complete := startSpread(t)
	network.Set("2", "3", peertest.Fault{Broken: true})
	network.Set("3", "2", peertest.Fault{Broken: true})
	replicatest.Await(t, "broker 2 cannot reach broker 3", func() bool {
		all, err := c.Nodes[1].Brokers(c.Admin())
		return err == nil && all[2].State != api.BrokerServing
	})
	replicatest.Await(t, "broker 2 describes the partition of broker 3", func() bool { return complete(c.Nodes[1]) })
}
