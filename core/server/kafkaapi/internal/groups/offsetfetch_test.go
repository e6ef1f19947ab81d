package groups_test

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/recordtest"
	"github.com/wasmill/wasmill/core/server/kafkaapi/internal/groups"
	"github.com/wasmill/wasmill/core/server/kafkaapi/internal/kafkatest"
	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
)

func TestAFailedOffsetFetchIsRetried(t *testing.T) {
	t.Parallel()
	cluster := kafkatest.Start(t, kafkatest.Options{Brokers: 3})
	node, partitions := cluster.Nodes[0], []int32{0, 1, 2}
	_, err := node.CreateTopic(cluster.Admin(), api.TopicSpec{
		Name: "a", Partitions: 3, Replication: 1, Config: map[string]string{"flush": "relaxed"},
	})
	kafkatest.Must(t, err)
	offsets := broker.OffsetCommit{Group: group, By: outside}
	for _, p := range partitions {
		_, err := node.ProduceBatches(cluster.Admin(), "a", p, recordtest.Build(t, record.BuilderOptions{}, recordtest.Values("v")...))
		kafkatest.Must(t, err)
		offsets.Offsets = append(offsets.Offsets, groups.Offset("a", p, 1, -1, nil))
	}
	replicatest.Await(t, "the offsets are committed", func() bool {
		errs, err := broker.NewGroupService(node.Broker).Commit(cluster.Admin(), offsets)
		return err == nil && !slices.ContainsFunc(errs, func(err error) bool { return err != nil })
	})
	fetch := func(version int16) *kmsg.OffsetFetchResponse { // nil if the broker closes the connection
		q := &kmsg.OffsetFetchRequest{
			Version: version, Group: group, Topics: []kmsg.OffsetFetchRequestTopic{{Topic: "a", Partitions: partitions}},
			Groups: []kmsg.OffsetFetchRequestGroup{{Group: group, MemberEpoch: -1}},
		}
		conn := node.Dial()
		defer conn.Close()
		conn.Send(q)
		received, _ := conn.Receive(q)
		resp, _ := received.(*kmsg.OffsetFetchResponse)
		return resp
	}

	cluster.Nodes[2].Stop() // the offset in its partition cannot be validated
	var resp *kmsg.OffsetFetchResponse
	replicatest.Await(t, "version 3 fails", func() bool { resp = fetch(3); return resp != nil && resp.ErrorCode != 0 })
	expect(t, "version 3", resp.ErrorCode, kerr.CoordinatorLoadInProgress)
	if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != len(partitions) {
		t.Fatalf("the response omits partitions, whose offsets aiokafka would reset: %+v", resp.Topics)
	}
	for _, p := range resp.Topics[0].Partitions {
		expect(t, "a partition", p.ErrorCode, kerr.CoordinatorLoadInProgress)
	}
	replicatest.Await(t, "version 9 has a response", func() bool { resp = fetch(9); return resp != nil })
	expect(t, "version 9", resp.Groups[0].ErrorCode, kerr.CoordinatorLoadInProgress)

	cluster.Nodes[1].Stop()
	replicatest.Await(t, "a broker without a coordinator closes the connection", func() bool { return fetch(9) == nil })
}
