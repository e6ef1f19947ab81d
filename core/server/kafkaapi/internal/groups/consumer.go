package groups

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/consume/classicgroup"
	"github.com/wasmill/wasmill/core/consume/groupstate"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/server/kafkaapi/internal/wire"
)

const (
	// heartbeatMillis bounds how long a member takes to learn of a new assignment.
	heartbeatMillis = 1000
	// uniformAssignor is Kafka's name for groupstate.Sticky.
	uniformAssignor = "uniform"
	// consumerMember is the MemberType of a member that uses this protocol.
	consumerMember = 1
)

func assignorName(v *broker.GroupView) string {
	if v.Kind == groupstate.Consumer && v.Assignor == groupstate.Sticky {
		return uniformAssignor
	}
	return string(v.Assignor)
}

func (h *handlers) consumerHeartbeat(
	ctx context.Context, r *wire.Request, q *kmsg.ConsumerGroupHeartbeatRequest,
) (kmsg.Response, error) {
	out := kmsg.NewPtrConsumerGroupHeartbeatResponse()
	if err := h.reconcile(ctx, r, q, out); err != nil {
		return &kmsg.ConsumerGroupHeartbeatResponse{ErrorCode: Code(err), ErrorMessage: message(err)}, nil
	}
	return out, nil
}

func (h *handlers) reconcile(
	ctx context.Context,
	r *wire.Request,
	q *kmsg.ConsumerGroupHeartbeatRequest,
	out *kmsg.ConsumerGroupHeartbeatResponse,
) error {
	beat, err := beatOf(r, q)
	if err == nil {
		beat.Owned, err = h.owned(ctx, q.Topics)
	}
	if err != nil {
		return err
	}
	own, err := h.groups.Reconcile(ctx, q.Group, beat)
	if err != nil {
		return err
	}
	if out.MemberID, out.MemberEpoch = &own.ID, own.Epoch; own.Epoch < 0 {
		return nil
	}
	// Each response has the assignment, so none depends on the client having received an earlier one.
	topics, err := h.identified(ctx, claimed(own, false))
	out.HeartbeatIntervalMillis, out.Assignment = heartbeatMillis, &kmsg.ConsumerGroupHeartbeatResponseAssignment{}
	for _, t := range topics.TopicPartitions {
		out.Assignment.Topics = append(out.Assignment.Topics,
			kmsg.ConsumerGroupHeartbeatResponseAssignmentTopic{TopicID: t.TopicID, Partitions: t.Partitions})
	}
	return err
}

func beatOf(r *wire.Request, q *kmsg.ConsumerGroupHeartbeatRequest) (beat broker.MemberBeat, _ error) {
	switch joins := q.MemberEpoch == 0; {
	case q.Group == "":
		return beat, errcode.New(errcode.InvalidRequest, "the heartbeat needs a group id")
	case q.MemberEpoch < -2, q.MemberID == "" && (r.Version > 0 || !joins):
		return beat, errcode.New(errcode.InvalidRequest, "the heartbeat needs a member id and an epoch of at least -2")
	case joins && (q.RebalanceTimeoutMillis <= 0 || q.SubscribedTopicNames == nil && q.SubscribedTopicRegex == nil):
		return beat, errcode.New(
			errcode.InvalidRequest, "the first heartbeat needs a rebalance timeout and a subscription",
		)
	}
	beat = broker.MemberBeat{
		Client: clientOf(r, q.InstanceID), Member: text(q.MemberID), Epoch: q.MemberEpoch, Rack: optional(q.RackID),
		RebalanceTimeout: millis(max(0, q.RebalanceTimeoutMillis)), Names: q.SubscribedTopicNames,
		Pattern: q.SubscribedTopicRegex,
	}
	switch optional(q.ServerAssignor) {
	case "":
	case uniformAssignor:
		beat.Assignor = groupstate.Sticky
	case string(groupstate.Range):
		beat.Assignor = groupstate.Range
	default:
		return beat, classicgroup.UnsupportedAssignor
	}
	return beat, nil
}

// isGone reports whether a topic was deleted or is now hidden from the caller, so that no member can keep reading it.
func isGone(err error) bool {
	return errcode.Is(err, errcode.UnknownTopicOrPartition) || errcode.Is(err, errcode.TopicAuthorizationFailed)
}

// owned returns the partitions that a member reports by topic name, or nil if it reports nothing.
func (h *handlers) owned(
	ctx context.Context, topics []kmsg.ConsumerGroupHeartbeatRequestTopic,
) (map[string][]int32, error) {
	var owned map[string][]int32
	if topics != nil {
		owned = map[string][]int32{}
	}
	for _, t := range topics {
		name, err := h.topology.NameOf(ctx, t.TopicID)
		if err == nil {
			owned[name] = append(owned[name], t.Partitions...)
		} else if !isGone(err) {
			return nil, err
		}
	}
	return owned, nil
}

// identified adds the ids of topics.
func (h *handlers) identified(
	ctx context.Context, topics []kmsg.ConsumerMemberAssignmentTopic,
) (a kmsg.Assignment, _ error) {
	for _, t := range topics {
		id, err := h.topology.IDOf(ctx, t.Topic)
		if err == nil {
			a.TopicPartitions = append(a.TopicPartitions,
				kmsg.AssignmentTopicPartition{TopicID: id, Topic: t.Topic, Partitions: t.Partitions})
		} else if !isGone(err) {
			return a, err
		}
	}
	return a, nil
}

func (h *handlers) consumerDescribe(
	ctx context.Context, _ *wire.Request, q *kmsg.ConsumerGroupDescribeRequest,
) (kmsg.Response, error) {
	out := kmsg.NewPtrConsumerGroupDescribeResponse()
	for _, name := range distinct(q.Groups) {
		g, err := h.describeConsumers(ctx, name, q.IncludeAuthorizedOperations)
		if err != nil {
			g = kmsg.ConsumerGroupDescribeResponseGroup{
				Group: name, ErrorCode: Code(err), ErrorMessage: message(err), AuthorizedOperations: omittedOperations,
			}
		}
		out.Groups = append(out.Groups, g)
	}
	return out, nil
}

func (h *handlers) describeConsumers(
	ctx context.Context, name string, withOperations bool,
) (g kmsg.ConsumerGroupDescribeResponseGroup, _ error) {
	d, err := h.groups.Describe(ctx, name)
	if err != nil {
		return g, err
	}
	if d.Kind != groupstate.Consumer { // clients then try DescribeGroups
		return g, errcode.New(errcode.GroupIDNotFound, "group %q does not use the consumer protocol", name)
	}
	g = kmsg.ConsumerGroupDescribeResponseGroup{
		Group: name, State: stateOf(&d.GroupView), Epoch: d.Generation, AssignmentEpoch: d.Generation,
		AssignorName: assignorName(&d.GroupView), AuthorizedOperations: operations(d, withOperations),
	}
	for i := range d.Members {
		m := &d.Members[i]
		member := kmsg.ConsumerGroupDescribeResponseGroupMember{
			MemberID: m.ID, InstanceID: nullable(m.Kafka.Instance), RackID: nullable(m.Rack), MemberEpoch: m.Epoch,
			ClientID: m.Kafka.ClientID, ClientHost: m.Kafka.ClientHost, MemberType: consumerMember,
			SubscribedTopics: m.Kafka.Names, SubscribedTopicRegex: &m.Kafka.Pattern,
		}
		if m.Kafka.Away {
			member.MemberEpoch = -2
		}
		if member.Assignment, err = h.identified(ctx, claimed(m, true)); err != nil {
			return g, err
		}
		if member.TargetAssignment, err = h.identified(ctx, claimed(m, false)); err != nil {
			return g, err
		}
		g.Members = append(g.Members, member)
	}
	return g, nil
}
