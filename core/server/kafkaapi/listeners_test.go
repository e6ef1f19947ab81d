package kafkaapi_test

import (
	"net"
	"slices"
	"strconv"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/server/kafkaapi"
	"github.com/wasmill/wasmill/core/server/kafkaapi/internal/kafkatest"
	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
)

func addressOf(host string, port int32) string {
	return net.JoinHostPort(host, strconv.Itoa(int(port)))
}

// The third broker lacks the listener, like one of an older version.
func TestClientsGetTheAddressesOfTheirListener(t *testing.T) {
	t.Parallel()
	c := kafkatest.Start(t, kafkatest.Options{Brokers: 3, Listeners: func(i int) []kafkaapi.Listener {
		if i == 2 {
			return []kafkaapi.Listener{{Name: "other"}}
		}
		return []kafkaapi.Listener{{Name: "other"}, {Name: "outside"}}
	}})
	_, err := c.Nodes[0].CreateTopic(c.Admin(), api.TopicSpec{Name: "orders", Partitions: 3, Replication: 1})
	kafkatest.Must(t, err)
	outside := []string{c.Nodes[0].Options.KafkaListeners["outside"], c.Nodes[1].Options.KafkaListeners["outside"]}
	inside := []string{c.Nodes[0].Address, c.Nodes[1].Address, c.Nodes[2].Address}
	for listener, want := range map[string][]string{"CLIENT": inside, "OUTSIDE": outside} {
		conn := kafkatest.Dial(t, want[0])
		expectBrokers(t, conn, want)
		q := &kmsg.DescribeConfigsRequest{Version: 4, Resources: []kmsg.DescribeConfigsRequestResource{
			{ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: "1", ConfigNames: []string{"advertised.listeners"}},
		}}
		if got := *kafkatest.Ask[*kmsg.DescribeConfigsResponse](conn, q).Resources[0].Configs[0].Value; got != listener+"://"+want[0] {
			t.Errorf("advertised.listeners is %s on the listener %s", got, listener)
		}
	}

	conn := kafkatest.Dial(t, outside[1])
	for version, want := range map[int16]*kerr.Error{5: kerr.LeaderNotAvailable, 6: kerr.ListenerNotFound} {
		q := &kmsg.MetadataRequest{Version: version, Topics: []kmsg.MetadataRequestTopic{{Topic: new("orders")}}}
		replicatest.Await(t, "only the partition of the third broker lacks a leader", func() bool {
			unreachable := slices.DeleteFunc(kafkatest.Ask[*kmsg.MetadataResponse](conn, q).Topics[0].Partitions,
				func(p kmsg.MetadataResponseTopicPartition) bool { return p.ErrorCode == 0 && p.Leader == p.Replicas[0] })
			return len(unreachable) == 1 && unreachable[0].ErrorCode == want.Code && unreachable[0].Leader == -1 &&
				slices.Equal(unreachable[0].OfflineReplicas, []int32{3})
		})
	}
}

// expectBrokers checks the responses that have addresses.
func expectBrokers(t *testing.T, conn *kafkatest.Conn, want []string) {
	t.Helper()
	var listed, described []string
	for _, b := range kafkatest.Ask[*kmsg.MetadataResponse](conn, &kmsg.MetadataRequest{Version: 12}).Brokers {
		listed = append(listed, addressOf(b.Host, b.Port))
	}
	for _, b := range kafkatest.Ask[*kmsg.DescribeClusterResponse](conn, &kmsg.DescribeClusterRequest{}).Brokers {
		described = append(described, addressOf(b.Host, b.Port))
	}
	if !slices.Equal(listed, want) || !slices.Equal(described, want) {
		t.Errorf("Metadata has %v and DescribeCluster %v, want %v", listed, described, want)
	}
	q := &kmsg.FindCoordinatorRequest{Version: 4}
	for i := range 40 {
		q.CoordinatorKeys = append(q.CoordinatorKeys, strconv.Itoa(i))
	}
	replicatest.Await(t, "each group has a coordinator", func() bool {
		found := kafkatest.Ask[*kmsg.FindCoordinatorResponse](conn, q).Coordinators
		for _, c := range found {
			if c.ErrorCode == 0 && slices.Index(want, addressOf(c.Host, c.Port)) != int(c.NodeID)-1 {
				t.Fatalf("the coordinator %+v is not one of %v", c, want)
			}
		}
		return !slices.ContainsFunc(found, func(c kmsg.FindCoordinatorResponseCoordinator) bool { return c.ErrorCode != 0 })
	})
}
