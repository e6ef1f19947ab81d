package coordination

import (
	"context"
	"crypto/rand"
	"slices"
	"strings"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/fetch"
	"github.com/wasmill/wasmill/core/consume/groups"
	"github.com/wasmill/wasmill/core/consume/groupstate"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
)

const (
	defaultSessionTimeout   = 45 * time.Second
	defaultRebalanceTimeout = 5 * time.Minute
	// minSessionTimeout is longer than a broker leads a partition without a majority: a member that such a one answers is not
	// taken for gone by the next.
	minSessionTimeout = 6 * time.Second
)

// JoinGroup implements broker.Broker.JoinGroup.
func (svc *Groups) JoinGroup(ctx context.Context, group string, join api.GroupJoin, start fetch.OffsetSpec) (*api.GroupPosition, error) {
	anonymous := join.Member == ""
	r, err := joinRequest(group, &join)
	if err != nil {
		return nil, err
	}
	r.Anonymous = anonymous
	for _, topic := range join.Topics {
		offsets, logs, err := svc.offsetsAt(ctx, topic, nil, start, start.At != fetch.OffsetEarliest)
		if err != nil {
			return nil, err
		}
		if start.At != fetch.OffsetEarliest { // else what is the first when it is read
			r.Offsets, r.Logs = append(r.Offsets, offsets...), append(r.Logs, logs...)
		}
	}
	answer, err := svc.coordinate(ctx, r)
	if err != nil {
		return nil, err
	}
	return &api.GroupPosition{Member: r.Member, Generation: answer.Generation, Offsets: []api.GroupOffset{}}, nil
}

func joinRequest(group string, join *api.GroupJoin) (*groups.Request, error) {
	if join.Member == "" {
		join.Member = strings.ToLower(rand.Text())
	}
	if err := metadata.CheckName(errcode.InvalidGroupID, "consumer group", group); err != nil {
		return nil, err
	}
	if err := metadata.CheckName(errcode.InvalidGroupID, "member", join.Member); err != nil {
		return nil, err
	}
	spec := &groupstate.Spec{Rack: join.Rack, Topics: slices.Compact(slices.Sorted(slices.Values(join.Topics)))}
	if n := len(spec.Topics); n == 0 || n > groupstate.MaxTopics || len(join.Rack) > 255 {
		return nil, errcode.New(errcode.InvalidRequest, "join consumer group %q: specify 1 to %d topics, and a rack of 255 bytes at most", group, groupstate.MaxTopics)
	}
	assignor := groupstate.Assignor(join.Assignor)
	if assignor != "" && assignor != groupstate.Sticky && assignor != groupstate.Range {
		return nil, errcode.New(errcode.InvalidRequest, "join consumer group %q: unknown assignor %.40q; use sticky or range", group, join.Assignor)
	}
	for _, timeout := range []struct {
		name         string
		ms           int64
		to           *time.Duration
		usual, least time.Duration
	}{
		{"session_timeout_ms", join.SessionTimeoutMS, &spec.SessionTimeout, defaultSessionTimeout, minSessionTimeout},
		{"rebalance_timeout_ms", join.RebalanceTimeoutMS, &spec.RebalanceTimeout, defaultRebalanceTimeout, time.Second},
	} {
		switch least, most := timeout.least.Milliseconds(), groups.MaxSession.Milliseconds(); {
		case timeout.ms == 0:
			*timeout.to = timeout.usual
		case timeout.ms < least || timeout.ms > most:
			return nil, errcode.New(errcode.InvalidSessionTimeout, "join consumer group %q: %s is %d; it must be from %d to %d", group, timeout.name, timeout.ms, least, most)
		default:
			*timeout.to = time.Duration(timeout.ms) * time.Millisecond
		}
	}
	return &groups.Request{Do: groups.Join, Group: group, Member: join.Member, Spec: spec, Assignor: assignor}, nil
}

// CommitGroup implements broker.Broker.CommitGroup.
func (svc *Groups) CommitGroup(ctx context.Context, group string, at api.GroupPosition) error {
	_, err := svc.CommitGroupProgress(ctx, group, at)
	return err
}

// LeaveGroup implements broker.Broker.LeaveGroup.
func (svc *Groups) LeaveGroup(ctx context.Context, group string, at api.GroupPosition) error {
	_, err := svc.coordinate(ctx, memberRequest(groups.Leave, group, &at))
	if errcode.Is(err, errcode.UnknownMemberID) || errcode.Is(err, errcode.GroupIDNotFound) {
		return nil
	}
	return err
}

func memberRequest(do groups.Do, group string, at *api.GroupPosition) *groups.Request {
	return &groups.Request{Do: do, Group: group, Member: at.Member, Generation: at.Generation}
}

// offsetsRequest is memberRequest with the offsets of the position.
func offsetsRequest(do groups.Do, group string, at *api.GroupPosition) *groups.Request {
	r := memberRequest(do, group, at)
	for _, o := range at.Offsets {
		r.Offsets = append(r.Offsets, groups.Offset{Partition: groupstate.Partition{Topic: o.Topic, Number: o.Partition}, Offset: o.Offset})
	}
	return r
}

// unknownMember is err, which for a member of a group that is not there says what to do.
func unknownMember(r *groups.Request, err error) error {
	if errcode.Is(err, errcode.GroupIDNotFound) {
		return errcode.New(errcode.UnknownMemberID, "there is no consumer group %q, and so no member %q in it; join first", r.Group, r.Member)
	}
	return err
}
