package groups_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/server/kafkaapi/internal/kafkatest"
	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
)

const group = "connect-my sink/a->b: ü"

func expect(t *testing.T, what string, code int16, want error) {
	t.Helper()
	if got := kerr.ErrorForCode(code); !errors.Is(got, want) {
		t.Fatalf("%s: %v, want %v", what, got, want)
	}
}

func commit(c *kafkatest.Conn, version int16, topic string, offset int64, metadata string) int16 {
	q := &kmsg.OffsetCommitRequest{
		Version:    version,
		Group:      group,
		Generation: -1,
		Topics: []kmsg.OffsetCommitRequestTopic{
			{
				Topic: topic,
				Partitions: []kmsg.OffsetCommitRequestTopicPartition{
					{Offset: offset, LeaderEpoch: 4, Metadata: &metadata},
				},
			},
		},
	}
	return kafkatest.Ask[*kmsg.OffsetCommitResponse](c, q).Topics[0].Partitions[0].ErrorCode
}

// committed returns partitions 0 and 1 of the topic "a".
func committed(c *kafkatest.Conn, version int16) []kmsg.OffsetFetchResponseTopicPartition {
	q := &kmsg.OffsetFetchRequest{
		Version: version, Group: group, Topics: []kmsg.OffsetFetchRequestTopic{{Topic: "a", Partitions: []int32{0, 1}}},
	}
	return kafkatest.Ask[*kmsg.OffsetFetchResponse](c, q).Topics[0].Partitions
}

func TestOffsets(t *testing.T) {
	t.Parallel()
	cluster := kafkatest.Start(t, kafkatest.Options{})
	cluster.CreateTopic("a", 2)
	node := cluster.Nodes[0]
	c := node.Dial()
	if p := committed(c, 1)[0]; p.Offset != -1 || p.ErrorCode != 0 {
		t.Errorf("an unknown group has %+v", p)
	}
	expect(t, "commit", commit(c, 2, "a", 100, ""), nil)
	expect(t, "lower commit", commit(c, 9, "a", 50, "stream time"), nil)
	expect(t, "unknown topic", commit(c, 9, "b", 1, ""), kerr.UnknownTopicOrPartition)
	expect(t, "large metadata", commit(c, 9, "a", 1, strings.Repeat("x", 4097)), kerr.OffsetMetadataTooLarge)
	node.Restart()
	c = node.Dial()
	if p := committed(
		c, 7,
	); p[0].Offset != 50 || p[0].LeaderEpoch != 4 || *p[0].Metadata != "stream time" ||
		p[1].Offset != -1 {
		t.Errorf("after a restart: %+v", p)
	}
	q := &kmsg.OffsetFetchRequest{
		Version: 9,
		Groups:  []kmsg.OffsetFetchRequestGroup{{Group: group, MemberEpoch: -1}, {Group: "\xff"}},
	}
	all := kafkatest.Ask[*kmsg.OffsetFetchResponse](c, q).Groups
	if expect(
		t, "invalid id", all[1].ErrorCode, kerr.InvalidGroupID,
	); len(all[0].Topics) != 1 ||
		len(all[0].Topics[0].Partitions) != 1 {
		t.Errorf("all offsets: %+v", all[0])
	}

	_, err := node.ResetGroup(cluster.Admin(), group, "a", []int32{0}, broker.GroupPlace{Offset: 0})
	if p := committed(c, 7)[0]; err != nil || p.Offset != 0 || p.LeaderEpoch != -1 || *p.Metadata != "" {
		t.Errorf("after a reset: %+v, %v", p, err)
	}
	kafkatest.Must(t, node.DeleteTopic(cluster.Admin(), "a"))
	cluster.CreateTopic("a", 2)
	if p := committed(c, 7)[0]; p.Offset != -1 {
		t.Errorf("a new topic has the offset %d", p.Offset)
	}
}

func join(c *kafkatest.Conn, version int16, member string, instance *string) *kmsg.JoinGroupResponse {
	subscription := (&kmsg.ConsumerMemberMetadata{Topics: []string{"a"}}).AppendTo(nil)
	return kafkatest.Ask[*kmsg.JoinGroupResponse](c, &kmsg.JoinGroupRequest{
		Version: version, Group: group, MemberID: member, InstanceID: instance, ProtocolType: "consumer",
		SessionTimeoutMillis: 600_000, RebalanceTimeoutMillis: 600_000,
		Protocols: []kmsg.JoinGroupRequestProtocol{{Name: "range", Metadata: subscription}},
	})
}

var assignment = (&kmsg.ConsumerMemberAssignment{
	Topics: []kmsg.ConsumerMemberAssignmentTopic{{Topic: "a", Partitions: []int32{1}}},
}).AppendTo(nil)

func syncAs(t *testing.T, c *kafkatest.Conn, j *kmsg.JoinGroupResponse, assign []byte) {
	t.Helper()
	got := kafkatest.Ask[*kmsg.SyncGroupResponse](c, &kmsg.SyncGroupRequest{
		Version: 5, Group: group, Generation: j.Generation, MemberID: j.MemberID,
		GroupAssignment: []kmsg.SyncGroupRequestGroupAssignment{{MemberID: j.MemberID, MemberAssignment: assign}},
	})
	if expect(t, "sync", got.ErrorCode, nil); !slices.Equal(got.MemberAssignment, assignment) {
		t.Fatalf("the assignment is %x", got.MemberAssignment)
	}
}

func TestStaticLeaderRestartsWithoutRebalance(t *testing.T) {
	t.Parallel()
	c := kafkatest.Start(t, kafkatest.Options{}).Nodes[0].Dial()
	first := join(c, 5, "", new("i"))
	syncAs(t, c, first, assignment)
	if old := join(c, 5, "", new("i")); old.Generation != first.Generation || old.LeaderID == old.MemberID {
		t.Errorf("an old client would assign: %+v", old)
	}
	last := join(c, 9, "", new("i"))
	if last.Generation != first.Generation || last.LeaderID != last.MemberID || !last.SkipAssignment {
		t.Errorf("a new client gets %+v", last)
	}
	syncAs(t, c, last, nil)
	beat := &kmsg.HeartbeatRequest{
		Version:    4,
		Group:      group,
		Generation: first.Generation,
		MemberID:   first.MemberID,
		InstanceID: new("i"),
	}
	expect(t, "the former process", kafkatest.Ask[*kmsg.HeartbeatResponse](c, beat).ErrorCode, kerr.FencedInstanceID)
}

func TestAdministration(t *testing.T) {
	t.Parallel()
	cluster := kafkatest.Start(t, kafkatest.Options{})
	cluster.CreateTopic("a", 2)
	node, ctx := cluster.Nodes[0], cluster.Admin()
	c := node.Dial()
	expect(t, "commit", commit(c, 8, "a", 0, ""), nil)
	issued := join(c, 4, "", nil)
	expect(t, "first join", issued.ErrorCode, kerr.MemberIDRequired)
	syncAs(t, c, join(c, 4, issued.MemberID, nil), assignment)

	listed := kafkatest.Ask[*kmsg.ListGroupsResponse](
		c, &kmsg.ListGroupsRequest{Version: 5, StatesFilter: []string{"STABLE"}},
	).Groups
	if len(listed) != 1 || listed[0].Group != group || listed[0].ProtocolType != "consumer" ||
		listed[0].GroupType != "classic" {
		t.Errorf("the groups are %+v", listed)
	}
	described := kafkatest.Ask[*kmsg.DescribeGroupsResponse](
		c, &kmsg.DescribeGroupsRequest{Version: 5, Groups: []string{group, "none"}},
	).Groups
	if g := described[0]; g.Protocol != "range" || !slices.Equal(g.Members[0].MemberAssignment, assignment) ||
		described[1].State != "Dead" {
		t.Errorf("the descriptions are %+v", described)
	}
	g, err := node.Group(ctx, group)
	if err != nil || g.State != api.GroupStable || len(g.Partitions) != 2 || g.Partitions[1].Member != issued.MemberID {
		t.Errorf("the native API shows %+v, %v", g, err)
	}

	_, err = node.ResetGroup(ctx, group, "a", nil, broker.GroupPlace{})
	if !errcode.Is(err, errcode.NonEmptyGroup) {
		t.Errorf("a reset under a live member: %v", err)
	}
	deleteOffset := func() int16 {
		q := &kmsg.OffsetDeleteRequest{Group: group, Topics: []kmsg.OffsetDeleteRequestTopic{{
			Topic: "a", Partitions: []kmsg.OffsetDeleteRequestTopicPartition{{}},
		}}}
		return kafkatest.Ask[*kmsg.OffsetDeleteResponse](c, q).Topics[0].Partitions[0].ErrorCode
	}
	deleteGroup := func() int16 {
		return kafkatest.Ask[*kmsg.DeleteGroupsResponse](c, &kmsg.DeleteGroupsRequest{Groups: []string{group}}).Groups[0].ErrorCode
	}
	expect(t, "delete an offset in use", deleteOffset(), kerr.GroupSubscribedToTopic)
	expect(t, "delete a group in use", deleteGroup(), kerr.NonEmptyGroup)
	leave := &kmsg.LeaveGroupRequest{Group: group, MemberID: issued.MemberID}
	expect(t, "leave", kafkatest.Ask[*kmsg.LeaveGroupResponse](c, leave).ErrorCode, nil)
	expect(t, "leave again", kafkatest.Ask[*kmsg.LeaveGroupResponse](c, leave).ErrorCode, kerr.UnknownMemberID)
	if expect(t, "delete an offset", deleteOffset(), nil); committed(c, 5)[0].Offset != -1 {
		t.Error("the offset is still there")
	}
	expect(t, "delete the group", deleteGroup(), nil)
	expect(t, "delete it again", deleteGroup(), kerr.GroupIDNotFound)
}

func TestAnyBrokerServesAGroupAndOneListsIt(t *testing.T) {
	t.Parallel()
	cluster := kafkatest.Start(t, kafkatest.Options{Brokers: 3})
	cluster.CreateTopic("a", 2)
	var conns []*kafkatest.Conn
	for _, n := range cluster.Nodes {
		conns = append(conns, n.Dial())
	}
	for _, kind := range []int8{0, 1} {
		replicatest.Await(t, "a coordinator", func() bool {
			q := &kmsg.FindCoordinatorRequest{Version: 3, CoordinatorType: kind, CoordinatorKey: group}
			got := kafkatest.Ask[*kmsg.FindCoordinatorResponse](conns[1], q)
			return slices.ContainsFunc(
				cluster.Nodes, func(n *kafkatest.Node) bool { return n.Address == fmt.Sprint(got.Host, ":", got.Port) },
			)
		})
	}
	for i, c := range conns {
		replicatest.Await(t, "a commit", func() bool { return commit(c, 8, "a", int64(i), "") == 0 })
		if got := committed(conns[(i+1)%3], 1)[0]; got.ErrorCode == 0 && got.Offset != int64(i) {
			t.Errorf("another broker answers %+v after a commit of %d", got, i)
		}
	}
	replicatest.Await(t, "exactly one broker lists the group", func() bool {
		listed := 0
		for _, c := range conns {
			listed += len(kafkatest.Ask[*kmsg.ListGroupsResponse](c, &kmsg.ListGroupsRequest{}).Groups)
		}
		return listed == 1
	})
}
