package groups

import (
	"context"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/consume/groupstate"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/server/kafkaapi/internal/wire"
)

// shareAssignor is the name of Kafka's only assignor for share groups.
const shareAssignor = "simple"

func (h *handlers) shareHeartbeat(ctx context.Context, r *wire.Request, q *kmsg.ShareGroupHeartbeatRequest) (kmsg.Response, error) {
	out := kmsg.NewPtrShareGroupHeartbeatResponse()
	if err := h.shareBeat(ctx, r, q, out); err != nil {
		return &kmsg.ShareGroupHeartbeatResponse{ErrorCode: Code(err), ErrorMessage: message(err)}, nil
	}
	return out, nil
}

func (h *handlers) shareBeat(ctx context.Context, r *wire.Request, q *kmsg.ShareGroupHeartbeatRequest, out *kmsg.ShareGroupHeartbeatResponse) error {
	switch {
	case q.GroupID == "" || q.MemberID == "" || q.MemberEpoch < -1:
		return errcode.New(errcode.InvalidRequest, "the heartbeat needs a group id, a member id and an epoch of at least -1")
	case q.MemberEpoch == 0 && len(q.SubscribedTopicNames) == 0:
		return errcode.New(errcode.InvalidRequest, "the first heartbeat needs a subscription")
	}
	m, err := h.shares.Heartbeat(ctx, q.GroupID, broker.MemberBeat{
		Client: clientOf(r, nil), Member: text(q.MemberID), Epoch: q.MemberEpoch, Rack: optional(q.RackID), Names: q.SubscribedTopicNames,
	})
	if err != nil {
		return err
	}
	out.MemberID, out.MemberEpoch = &q.MemberID, m.Epoch
	if m.Epoch < 0 {
		return nil
	}
	// Each response has the assignment, so none depends on the client having received an earlier one.
	topics, err := h.identified(ctx, allPartitions(m.Partitions))
	out.HeartbeatIntervalMillis, out.Assignment = int32(m.Interval.Milliseconds()), &kmsg.ShareGroupHeartbeatResponseAssignment{}
	for _, t := range topics.TopicPartitions {
		out.Assignment.TopicPartitions = append(out.Assignment.TopicPartitions,
			kmsg.ShareGroupHeartbeatResponseAssignmentTopicPartition{TopicID: t.TopicID, Partitions: t.Partitions})
	}
	return err
}

// allPartitions lists the partitions of topics, given their counts.
func allPartitions(counts map[string]int32) (topics []kmsg.ConsumerMemberAssignmentTopic) {
	for _, name := range slices.Sorted(maps.Keys(counts)) {
		t := kmsg.ConsumerMemberAssignmentTopic{Topic: name}
		for number := range counts[name] {
			t.Partitions = append(t.Partitions, number)
		}
		topics = append(topics, t)
	}
	return topics
}

func (h *handlers) shareDescribe(ctx context.Context, _ *wire.Request, q *kmsg.ShareGroupDescribeRequest) (kmsg.Response, error) {
	out := kmsg.NewPtrShareGroupDescribeResponse()
	for _, name := range distinct(q.GroupIDs) {
		g, err := h.describeShare(ctx, name, q.IncludeAuthorizedOperations)
		if err != nil {
			g = kmsg.ShareGroupDescribeResponseGroup{
				GroupID: name, ErrorCode: Code(err), ErrorMessage: message(err), AuthorizedOperations: omittedOperations,
			}
		}
		out.Groups = append(out.Groups, g)
	}
	return out, nil
}

func (h *handlers) describeShare(ctx context.Context, name string, withOperations bool) (g kmsg.ShareGroupDescribeResponseGroup, _ error) {
	d, err := h.groups.Describe(ctx, name)
	if err != nil {
		return g, err
	}
	if d.Kind != groupstate.Share {
		return g, errcode.New(errcode.GroupIDNotFound, "group %q is not a share group", name)
	}
	g = kmsg.ShareGroupDescribeResponseGroup{
		GroupID: name, GroupState: stateOf(&d.GroupView), GroupEpoch: d.Generation, AssignmentEpoch: d.Generation,
		Assignor: shareAssignor, AuthorizedOperations: operations(d, withOperations),
	}
	assigned := map[string]kmsg.Assignment{} // shared by the members
	for i := range d.Members {
		m := &d.Members[i]
		member := kmsg.ShareGroupDescribeResponseGroupMember{
			MemberID: m.ID, RackID: nullable(m.Rack), MemberEpoch: m.Epoch, ClientID: m.Kafka.ClientID, ClientHost: m.Kafka.ClientHost,
			SubscribedTopicNames: m.Kafka.Names,
		}
		for _, topic := range m.Topics {
			if _, known := assigned[topic]; !known {
				if assigned[topic], err = h.identified(ctx, allPartitions(map[string]int32{topic: h.shares.Partitions(ctx, topic)})); err != nil {
					return g, err
				}
			}
			for _, t := range assigned[topic].TopicPartitions {
				member.Assignment.TopicPartitions = append(member.Assignment.TopicPartitions,
					kmsg.ShareGroupDescribeResponseGroupMemberAssignmentTopicPartition{TopicID: t.TopicID, Topic: topic, Partitions: t.Partitions})
			}
		}
		g.Members = append(g.Members, member)
	}
	return g, nil
}
