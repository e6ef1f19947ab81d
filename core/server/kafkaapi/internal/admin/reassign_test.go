package admin_test

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/wasmill/wasmill/core/server/kafkaapi/internal/kafkatest"
	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
)

func TestReassignments(t *testing.T) {
	if testing.Short() {
		t.Skip("moves replicas")
	}
	t.Parallel()
	c := kafkatest.Start(t, kafkatest.Options{Brokers: 3})
	conn := c.Nodes[0].Dial()
	topic := newTopic("orders")
	topic.ReplicaAssignment = []kmsg.CreateTopicsRequestTopicReplicaAssignment{
		{Replicas: []int32{1}}, {Partition: 1, Replicas: []int32{2}}, {Partition: 2, Replicas: []int32{3}},
	}
	expectCode(t, "create", create(conn, topic, false).ErrorCode, nil)
	client := c.Client(kgo.RecordPartitioner(kgo.ManualPartitioner()))
	kafkatest.Must(t, client.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Value: []byte("moved")}).FirstErr())
	reassign := func(what string, want *kerr.Error, targets ...[]int32) {
		asked := kmsg.AlterPartitionAssignmentsRequestTopic{Topic: "orders"}
		for i, target := range targets {
			asked.Partitions = append(asked.Partitions,
				kmsg.AlterPartitionAssignmentsRequestTopicPartition{Partition: int32(i), Replicas: target})
		}
		q := &kmsg.AlterPartitionAssignmentsRequest{Topics: []kmsg.AlterPartitionAssignmentsRequestTopic{asked}}
		for _, p := range kafkatest.Ask[*kmsg.AlterPartitionAssignmentsResponse](conn, q).Topics[0].Partitions {
			expectCode(t, what, p.ErrorCode, want)
		}
	}
	await := func(replicas ...int32) {
		replicatest.Await(t, "the first partition has moved", func() bool {
			p := metadata(conn, "orders").Topics[0].Partitions[0]
			return slices.Equal(p.Replicas, replicas) && slices.Equal(p.ISR, replicas)
		})
	}
	reassign("cancel nothing", kerr.NoReassignmentInProgress, nil)
	reassign("unknown broker", kerr.InvalidReplicaAssignment, []int32{9})
	reassign("grow one partition", kerr.InvalidReplicationFactor, []int32{1, 2})
	reassign("grow all", nil, []int32{1, 3}, []int32{2, 1}, []int32{3, 2})
	await(1, 3)
	reassign("move", nil, []int32{3, 2})
	await(3, 2)
	fetches := c.Client(kgo.ConsumeTopics("orders")).PollFetches(t.Context())
	if records := fetches.Records(); len(records) != 1 || string(records[0].Value) != "moved" {
		t.Errorf("read %v: %v", records, fetches.Err())
	}
}

// The balancer also chooses brokers when the replication factor rises. Its choice must not replace the client's.
func TestReassignmentsOutlastTheBalancer(t *testing.T) {
	if testing.Short() {
		t.Skip("moves replicas")
	}
	t.Parallel()
	c := kafkatest.Start(t, kafkatest.Options{Brokers: 3})
	conn := c.Nodes[0].Dial()
	c.CreateTopic("other", 3) // so that no broker is empty
	topic, asked := newTopic("orders"), kmsg.AlterPartitionAssignmentsRequestTopic{Topic: "orders"}
	target := []int32{1, 2}
	for i := range int32(24) {
		topic.ReplicaAssignment = append(topic.ReplicaAssignment,
			kmsg.CreateTopicsRequestTopicReplicaAssignment{Partition: i, Replicas: target[:1]})
		asked.Partitions = append(asked.Partitions,
			kmsg.AlterPartitionAssignmentsRequestTopicPartition{Partition: i, Replicas: target})
	}
	expectCode(t, "create", create(conn, topic, false).ErrorCode, nil)
	q := &kmsg.AlterPartitionAssignmentsRequest{Topics: []kmsg.AlterPartitionAssignmentsRequestTopic{asked}}
	for _, p := range kafkatest.Ask[*kmsg.AlterPartitionAssignmentsResponse](conn, q).Topics[0].Partitions {
		expectCode(t, "reassign", p.ErrorCode, nil)
	}
	for _, p := range metadata(conn, "orders").Topics[0].Partitions {
		if !slices.Equal(p.Replicas[:2], target) { // the brokers that a move removes follow
			t.Errorf("partition %d has the replicas %v", p.Partition, p.Replicas)
		}
	}
}

// A tool that finds no reassignment in progress takes it for complete, so the next request must see the target.
func TestReassignmentIsVisibleAtOnce(t *testing.T) {
	if testing.Short() {
		t.Skip("moves replicas")
	}
	t.Parallel()
	c := kafkatest.Start(t, kafkatest.Options{Brokers: 3})
	conn := c.Nodes[0].Dial()
	c.CreateTopic("other", 3) // so that no broker is empty
	topic := newTopic("orders")
	topic.ReplicaAssignment = []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: []int32{1}}}
	expectCode(t, "create", create(conn, topic, false).ErrorCode, nil)
	for i := range int32(30) {
		target := 1 + (i+1)%3
		q := &kmsg.AlterPartitionAssignmentsRequest{Topics: []kmsg.AlterPartitionAssignmentsRequestTopic{{
			Topic: "orders", Partitions: []kmsg.AlterPartitionAssignmentsRequestTopicPartition{{Replicas: []int32{target}}},
		}}}
		moved := kafkatest.Ask[*kmsg.AlterPartitionAssignmentsResponse](conn, q).Topics[0].Partitions[0]
		expectCode(t, "reassign", moved.ErrorCode, nil)
		if got := metadata(conn, "orders").Topics[0].Partitions[0].Replicas; got[0] != target {
			t.Fatalf("after move %d to broker %d, the replicas are %v", i, target, got)
		}
	}
}
