package groups

import (
	"bytes"
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/consume/classicgroup"
	"github.com/wasmill/wasmill/core/server/kafkaapi/internal/wire"
)

func millis(ms int32) time.Duration { return time.Duration(ms) * time.Millisecond }

func (h *handlers) join(ctx context.Context, r *wire.Request, q *kmsg.JoinGroupRequest) (kmsg.Response, error) {
	j := broker.ClassicJoin{Member: text(q.MemberID), ProtocolType: text(q.ProtocolType), Spec: classicgroup.Spec{
		Client:         clientOf(r, q.InstanceID),
		SessionTimeout: millis(q.SessionTimeoutMillis), RebalanceTimeout: millis(q.RebalanceTimeoutMillis),
	}}
	j.Delay = h.rebalanceDelay
	if j.RebalanceTimeout <= 0 { // as in version 0
		j.RebalanceTimeout = j.SessionTimeout
	}
	for _, p := range q.Protocols {
		j.Protocols = append(j.Protocols, classicgroup.Protocol{Name: text(p.Name), Metadata: bytes.Clone(p.Metadata)})
	}
	if q.ProtocolType == consumerProtocol && len(q.Protocols) > 0 {
		j.Topics = subscribedTopics(q.Protocols[0].Metadata)
	}
	joined, err := h.groups.Join(ctx, q.Group, j, r.Version >= 4)
	out := kmsg.NewPtrJoinGroupResponse()
	out.Generation, out.MemberID = -1, q.MemberID
	if joined != nil {
		out.MemberID = joined.Member
	}
	if out.ErrorCode = Code(err); out.ErrorCode != 0 {
		return out, nil
	}
	out.Generation, out.LeaderID = joined.Generation, joined.Leader
	out.ProtocolType, out.Protocol = &joined.ProtocolType, &joined.Protocol
	if joined.Replaced != "" && joined.Leader == joined.Member {
		if out.SkipAssignment = true; r.Version < 9 { // an older client skips it only if it is not the leader
			out.LeaderID = joined.Replaced
			return out, nil
		}
	}
	for _, m := range joined.Members {
		out.Members = append(out.Members, kmsg.JoinGroupResponseMember{
			MemberID: m.Member, InstanceID: nullable(m.Instance), ProtocolMetadata: m.Metadata,
		})
	}
	return out, nil
}

func (h *handlers) sync(ctx context.Context, _ *wire.Request, q *kmsg.SyncGroupRequest) (kmsg.Response, error) {
	s := broker.ClassicSync{
		Caller:       Member(q.MemberID, q.InstanceID, q.Generation),
		ProtocolType: optional(q.ProtocolType), Protocol: optional(q.Protocol),
		Assignments: map[string]classicgroup.Assignment{},
	}
	for _, a := range q.GroupAssignment {
		s.Assignments[text(a.MemberID)] = classicgroup.Assignment{
			Data: bytes.Clone(a.MemberAssignment), Partitions: assignedPartitions(a.MemberAssignment),
		}
	}
	synced, err := h.groups.Sync(ctx, q.Group, s)
	out := kmsg.NewPtrSyncGroupResponse()
	if out.ErrorCode = Code(err); err == nil {
		out.ProtocolType, out.Protocol, out.MemberAssignment = &synced.ProtocolType, &synced.Protocol, synced.Assignment
	}
	return out, nil
}

func (h *handlers) heartbeat(ctx context.Context, _ *wire.Request, q *kmsg.HeartbeatRequest) (kmsg.Response, error) {
	err := h.groups.Heartbeat(ctx, q.Group, Member(q.MemberID, q.InstanceID, q.Generation))
	return &kmsg.HeartbeatResponse{ErrorCode: Code(err)}, nil
}

func (h *handlers) leave(ctx context.Context, r *wire.Request, q *kmsg.LeaveGroupRequest) (kmsg.Response, error) {
	if r.Version < 3 {
		q.Members = []kmsg.LeaveGroupRequestMember{{MemberID: q.MemberID}}
	}
	members := make([]broker.GroupMember, len(q.Members))
	for i, m := range q.Members {
		members[i] = Member(m.MemberID, m.InstanceID, -1)
	}
	refusals, err := h.groups.Leave(ctx, q.Group, members)
	out := &kmsg.LeaveGroupResponse{ErrorCode: Code(err)}
	for i, refusal := range refusals {
		if r.Version < 3 {
			out.ErrorCode = int16(refusal)
		}
		out.Members = append(out.Members, kmsg.LeaveGroupResponseMember{
			MemberID: q.Members[i].MemberID, InstanceID: q.Members[i].InstanceID, ErrorCode: int16(refusal),
		})
	}
	return out, nil
}
