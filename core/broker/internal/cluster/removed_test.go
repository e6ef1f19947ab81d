package cluster_test

import (
	"net"
	"testing"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
)

// TestRemovedBrokersAreTold: the cluster removes a broker that is away, and one that runs. Each learns of that, also if nobody
// sends it the metadata any more, and none is taken in again with its old data. A new broker that gets the id of one of them
// does not take that one's removal for its own.
func TestRemovedBrokersAreTold(t *testing.T) {
	first := brokertest.StartMember(t, nil)
	running, _ := brokertest.MemberAt(t, first)
	away, o := brokertest.MemberAt(t, first)
	brokertest.CloseBroker(t, away)
	for _, id := range []string{"3", "2"} {
		if err := first.RemoveBroker(t.Context(), id); err != nil {
			t.Fatal(err)
		}
	}
	var err error
	if o.Peer.Listener, err = net.Listen("tcp", o.Peer.Address); err != nil {
		t.Fatal(err)
	}
	for _, b := range []*brokertest.Broker{running, brokertest.OpenMember(t, o)} {
		select {
		case <-b.Removed():
		case <-t.Context().Done():
			t.Fatal(t.Context().Err())
		}
	}
	newcomer, o := brokertest.MemberAt(t, first)
	if o.BrokerID != "2" {
		t.Errorf("the next broker is %s", o.BrokerID)
	}
	brokertest.MakeTopic(t, newcomer, "orders", 1)
	cluster, err := first.Cluster(t.Context())
	if err != nil || len(cluster.Brokers) != 2 {
		t.Errorf("the cluster has %+v, %v", cluster, err)
	}
	for _, id := range []string{"2", "3"} {
		old := api.BrokerSpec{ID: id, ClusterID: cluster.ClusterID, Directory: "old", HTTP: "a:1", Peer: "a:2", Knows: metadata.KnownVersion}
		if _, err := first.Admit(t.Context(), old); !errcode.Is(err, errcode.BrokerIDNotRegistered) {
			t.Errorf("removed broker %s asks to be taken in with its old data: %v", id, err)
		}
	}
	select {
	case <-newcomer.Removed():
		t.Error("the new broker takes itself for the one that was removed")
	default:
	}
}

// TestBrokerAnswersForItsOwnRemoval: it is the one that the command line asks on the machine that is to leave.
func TestBrokerAnswersForItsOwnRemoval(t *testing.T) {
	t.Parallel()
	first := brokertest.StartMember(t, nil)
	for range 3 { // the news may reach it by chance
		leaving, o := brokertest.MemberAt(t, first)
		if err := leaving.RemoveBroker(t.Context(), o.BrokerID); err != nil {
			t.Fatal(err)
		}
		brokertest.CloseBroker(t, leaving)
	}
}
