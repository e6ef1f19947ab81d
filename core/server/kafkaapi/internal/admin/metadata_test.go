package admin_test

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/server/kafkaapi"
	"github.com/wasmill/wasmill/core/server/kafkaapi/internal/kafkatest"
	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
)

func metadata(conn *kafkatest.Conn, names ...string) *kmsg.MetadataResponse {
	q := &kmsg.MetadataRequest{Version: 13, AllowAutoTopicCreation: true}
	for _, name := range names {
		q.Topics = append(q.Topics, kmsg.MetadataRequestTopic{Topic: &name})
	}
	return kafkatest.Ask[*kmsg.MetadataResponse](conn, q)
}

func expectCode(t *testing.T, what string, got int16, want *kerr.Error) {
	t.Helper()
	if kerr.TypedErrorForCode(got) != want {
		t.Errorf("%s: got %v, want %v", what, kerr.ErrorForCode(got), want)
	}
}

func TestEveryBrokerKnowsTheLeaderAcrossAFailover(t *testing.T) {
	t.Parallel()
	c := kafkatest.Start(t, kafkatest.Options{Brokers: 4})
	_, err := c.Nodes[0].CreateTopic(c.Admin(), api.TopicSpec{Name: "orders", Replication: 3})
	kafkatest.Must(t, err)
	agreed := func(nodes []*kafkatest.Node, inSync int) (p kmsg.MetadataResponseTopicPartition) {
		conns := []*kafkatest.Conn{}
		for _, n := range nodes {
			conns = append(conns, n.Dial())
		}
		replicatest.Await(t, "all brokers name one leader", func() bool {
			p = metadata(conns[0], "orders").Topics[0].Partitions[0]
			return p.ErrorCode == 0 && len(p.ISR) == inSync && !slices.ContainsFunc(conns, func(conn *kafkatest.Conn) bool {
				resp := metadata(conn, "orders")
				other := resp.Topics[0].Partitions[0]
				return len(resp.Brokers) != len(nodes) || other.Leader != p.Leader || other.LeaderEpoch != p.LeaderEpoch
			})
		})
		return p
	}
	before := agreed(c.Nodes, 3)
	lost := int(before.Leader) - 1
	c.Nodes[lost].Stop()
	after := agreed(slices.Delete(slices.Clone(c.Nodes), lost, lost+1), 2)
	if after.LeaderEpoch <= before.LeaderEpoch || !slices.Equal(after.OfflineReplicas, []int32{before.Leader}) ||
		!slices.Equal(after.Replicas, before.Replicas) {
		t.Errorf("before the failover %+v, after it %+v", before, after)
	}
}

func TestKafkaGoGetsAReplicaDuringAnElection(t *testing.T) {
	t.Parallel()
	c := kafkatest.Start(t, kafkatest.Options{Brokers: 3})
	_, err := c.Nodes[0].CreateTopic(c.Admin(), api.TopicSpec{Name: "orders", Replication: 3})
	kafkatest.Must(t, err)
	awaitLeader := func(conn *kafkatest.Conn, other int32) (leader int32) {
		replicatest.Await(t, "the partition has a leader", func() bool {
			q := &kmsg.MetadataRequest{Version: 8, Topics: []kmsg.MetadataRequestTopic{{Topic: new("orders")}}}
			p := kafkatest.Ask[*kmsg.MetadataResponse](conn, q).Topics[0].Partitions[0]
			if leader = p.Leader; len(p.OfflineReplicas) < 2 && (leader < 0 || slices.Contains(p.OfflineReplicas, leader)) {
				t.Fatalf("no reachable replica is named: %+v", p)
			}
			return p.ErrorCode == 0 && leader != other
		})
		return leader
	}
	first := awaitLeader(c.Nodes[0].Dial(), -1)
	c.Nodes[first-1].Stop()
	awaitLeader(c.Nodes[first%3].Dial(), first)
}

func TestABrokerWithoutAListenerIsNotAdvertised(t *testing.T) {
	t.Parallel()
	started := 0
	c := kafkatest.Start(t, kafkatest.Options{Brokers: 2, Change: func(o *broker.Options) {
		if started++; started == 2 {
			o.AdvertiseKafka = ""
		}
	}})
	c.CreateTopic("orders", 2)
	resp := metadata(c.Nodes[0].Dial(), "orders")
	if len(resp.Brokers) != 1 || resp.Brokers[0].NodeID != 1 || resp.ControllerID != 1 {
		t.Fatalf("brokers %+v, controller %d", resp.Brokers, resp.ControllerID)
	}
	for _, p := range resp.Topics[0].Partitions {
		if p.Replicas[0] == 2 && (p.Leader != -1 || p.ErrorCode != kerr.LeaderNotAvailable.Code) {
			t.Errorf("partition at the other broker: %+v", p)
		}
	}
}

func TestMetadataByNameAndByID(t *testing.T) {
	t.Parallel()
	c := kafkatest.Start(t, kafkatest.Options{})
	c.CreateTopic("orders", 2)
	conn := c.Nodes[0].Dial()
	topics := metadata(conn, "orders", "missing", "orders", "no good").Topics
	if len(topics) != 3 || len(topics[0].Partitions) != 2 || topics[0].Partitions[1].Leader != 1 {
		t.Fatalf("topics: %+v", topics)
	}
	expectCode(t, "missing topic", topics[1].ErrorCode, kerr.UnknownTopicOrPartition)
	expectCode(t, "invalid name", topics[2].ErrorCode, kerr.InvalidTopicException)

	byID := &kmsg.MetadataRequest{Version: 12, Topics: []kmsg.MetadataRequestTopic{{TopicID: topics[0].TopicID}}}
	if got := kafkatest.Ask[*kmsg.MetadataResponse](conn, byID).Topics[0]; got.Topic == nil || *got.Topic != "orders" {
		t.Errorf("by id: %+v", got)
	}
	kafkatest.Must(t, c.Nodes[0].DeleteTopic(c.Admin(), "orders"))
	c.CreateTopic("orders", 1)
	expectCode(t, "id of a deleted topic", kafkatest.Ask[*kmsg.MetadataResponse](conn, byID).Topics[0].ErrorCode,
		kerr.UnknownTopicID)

	for version, want := range map[int16]int{0: 1, 1: 0} {
		q := &kmsg.MetadataRequest{Version: version, Topics: []kmsg.MetadataRequestTopic{}}
		if got := kafkatest.Ask[*kmsg.MetadataResponse](conn, q).Topics; len(got) != want {
			t.Errorf("an empty list in version %d describes %d topics, want %d", version, len(got), want)
		}
	}
}

func TestAutoCreationNeedsBothSides(t *testing.T) {
	t.Parallel()
	c := kafkatest.Start(t, kafkatest.Options{Kafka: kafkaapi.Options{AutoCreate: true}})
	conn := c.Nodes[0].Dial()
	q := &kmsg.MetadataRequest{Version: 4, Topics: []kmsg.MetadataRequestTopic{{Topic: new("new")}}}
	expectCode(t, "not allowed by the client", kafkatest.Ask[*kmsg.MetadataResponse](conn, q).Topics[0].ErrorCode,
		kerr.UnknownTopicOrPartition)
	topics := metadata(conn, "new", "__transactions").Topics
	if topics[0].ErrorCode != 0 || len(topics[0].Partitions) != 1 {
		t.Errorf("created topic: %+v", topics[0])
	}
	expectCode(t, "internal topic", topics[1].ErrorCode, kerr.InvalidTopicException)
}

func TestDefaultPartitions(t *testing.T) {
	t.Parallel()
	c := kafkatest.Start(t, kafkatest.Options{Kafka: kafkaapi.Options{AutoCreate: true, DefaultPartitions: 4}})
	conn := c.Nodes[0].Dial()
	create(conn, newTopic("created"), false)
	for _, topic := range metadata(conn, "created", "requested").Topics {
		if len(topic.Partitions) != 4 {
			t.Errorf("%s has %d partitions", *topic.Topic, len(topic.Partitions))
		}
	}
}
