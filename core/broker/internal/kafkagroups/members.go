package kafkagroups

import (
	"context"
	"regexp"
	"slices"
	"time"

	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/broker/internal/request"
	"github.com/wasmill/wasmill/core/consume/classicgroup"
	"github.com/wasmill/wasmill/core/consume/groups"
	"github.com/wasmill/wasmill/core/consume/groupstate"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
)

const (
	minGroupSession    = 6 * time.Second // longer than a leader lasts without a majority
	maxGroupProtocols  = 32
	maxGroupDataBytes  = 1 << 20 // of a member's metadata, and of its assignment
	maxGroupSyncBytes  = 16 << 20
	maxGroupTopics     = 10_000
	maxGroupPatternLen = 4096
)

// CheckJoin checks the limits of a join.
func CheckJoin(j *classicgroup.Join) error {
	if j.SessionTimeout < minGroupSession || j.SessionTimeout > groups.MaxSession {
		return errcode.New(
			errcode.InvalidSessionTimeout,
			"the session timeout is %v; it must be from %v to %v",
			j.SessionTimeout,
			minGroupSession,
			groups.MaxSession,
		)
	}
	size := 0
	for _, p := range j.Protocols {
		size += len(p.Name) + len(p.Metadata)
	}
	if len(j.Protocols) > maxGroupProtocols || size > maxGroupDataBytes {
		return errcode.New(errcode.InvalidRequest,
			"a member can have %d protocols with %d bytes of metadata", maxGroupProtocols, maxGroupDataBytes)
	}
	return nil
}

// Join implements broker.GroupService.Join. Call CheckJoin first.
func (s *Service) Join(
	ctx context.Context, group string, j *classicgroup.Join, handshake bool,
) (*classicgroup.Joined, error) {
	answer, err := s.Groups.ServeKafka(ctx, &groups.Request{
		Do: groups.ClassicJoin, Group: group, Join: j, Handshake: handshake, Wait: groups.MaxSession,
	})
	if answer == nil {
		return nil, err
	}
	return answer.Joined, err
}

// ValidTopics returns the distinct names that a topic could have, in order.
func ValidTopics(names []string) []string {
	return slices.DeleteFunc(slices.Compact(slices.Sorted(slices.Values(names))), func(name string) bool {
		return metadata.CheckName(errcode.InvalidTopic, "topic", name) != nil
	})
}

// CheckSync checks the limits of the assignments in a sync.
func CheckSync(s *classicgroup.Sync) error {
	total := 0
	for _, a := range s.Assignments {
		if total += len(a.Data); len(a.Data) > maxGroupDataBytes || total > maxGroupSyncBytes {
			return errcode.New(errcode.InvalidRequest,
				"assignments can have %d bytes each and %d in total", maxGroupDataBytes, maxGroupSyncBytes)
		}
	}
	return nil
}

// Sync implements broker.GroupService.Sync. Call CheckSync first.
func (s *Service) Sync(ctx context.Context, group string, sync *classicgroup.Sync) (*classicgroup.Synced, error) {
	r := &groups.Request{Do: groups.ClassicSync, Group: group, Sync: sync, Wait: groups.MaxSession}
	answer, err := s.Groups.ServeKafka(ctx, r)
	if err != nil {
		return nil, err
	}
	return answer.Synced, nil
}

// Heartbeat implements broker.GroupService.Heartbeat.
func (s *Service) Heartbeat(ctx context.Context, group string, by classicgroup.Caller) error {
	_, err := s.Groups.ServeKafka(ctx, &groups.Request{Do: groups.ClassicBeat, Group: group, By: by})
	return err
}

// Leave implements broker.GroupService.Leave.
func (s *Service) Leave(
	ctx context.Context, group string, members []classicgroup.Caller,
) ([]classicgroup.Refusal, error) {
	if len(members) > classicgroup.MaxMembers {
		return nil, errcode.New(
			errcode.InvalidRequest, "a request can remove at most %d members", classicgroup.MaxMembers,
		)
	}
	answer, err := s.Groups.ServeKafka(
		ctx, &groups.Request{Do: groups.Remove, Group: group, Leaving: members},
	)
	if err != nil {
		return nil, err
	}
	for i, m := range members {
		if m.Member == "" && answer.Refusals[i] == 0 {
			request.LogCall(ctx, s.Groups.Logger, "static member removed", "group", group, "instance", m.Instance)
		}
	}
	return answer.Refusals, nil
}

// Names lists the topics and views that the caller may describe.
type Names func(context.Context) ([]string, error)

// CheckSubscription checks the number of names in a heartbeat.
func CheckSubscription(names []string) error {
	if len(names) > maxGroupTopics {
		return errcode.New(errcode.InvalidRequest, "a member can subscribe to at most %d names", maxGroupTopics)
	}
	return nil
}

// Reconcile implements broker.GroupService.Reconcile. Call CheckSubscription first.
func (s *Service) Reconcile(
	ctx context.Context, group string, beat groups.Beat, visible Names,
) (*groups.MemberView, error) {
	if err := prepareBeat(ctx, &beat, visible); err != nil {
		return nil, err
	}
	r := &groups.Request{Do: groups.Reconcile, Group: group, Beat: &beat}
	answer, err := s.Groups.ServeKafka(ctx, r)
	if err != nil {
		return nil, err
	}
	if own := answer.Own; beat.Pattern == nil && own.Kafka != nil && own.Kafka.Pattern != "" {
		matched, err := matches(ctx, own.Kafka.Pattern, visible)
		if err != nil {
			return nil, err
		}
		if !slices.Equal(own.Topics, ValidTopics(slices.Concat(own.Kafka.Names, matched))) {
			r.Beat = &groups.Beat{Member: own.ID, Epoch: own.Epoch, Matches: matched}
			if answer, err = s.Groups.ServeKafka(ctx, r); err != nil {
				return nil, err
			}
		}
	}
	return answer.Own, nil
}

// prepareBeat normalizes the names of a heartbeat, checks its assignor and sets its Matches.
func prepareBeat(ctx context.Context, beat *groups.Beat, visible Names) (err error) {
	if beat.Names != nil {
		beat.Names = append([]string{}, ValidTopics(beat.Names)...)
	}
	if a := beat.Assignor; a != "" && a != groupstate.Sticky && a != groupstate.Range {
		return classicgroup.UnsupportedAssignor
	}
	if beat.Matches = nil; beat.Pattern != nil {
		beat.Matches, err = matches(ctx, *beat.Pattern, visible)
	}
	return err
}

// matches returns the names that a pattern matches entirely, and never nil. Internal topics do not match.
func matches(ctx context.Context, pattern string, visible Names) ([]string, error) {
	if len(pattern) > maxGroupPatternLen {
		return nil, classicgroup.InvalidPattern
	}
	re, err := regexp.Compile(pattern)
	if err != nil {
		return nil, classicgroup.InvalidPattern
	}
	re.Longest()
	names, err := visible(ctx)
	return append([]string{}, slices.DeleteFunc(names, func(name string) bool {
		return re.FindString(name) != name || catalog.KeptIn(name) != ""
	})...), err
}
