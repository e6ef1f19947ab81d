package link

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/errgroup"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/consume/groupstate"
	"github.com/wasmill/wasmill/core/errcode"
)

const (
	groupsPerRequest = 100
	groupParallelism = 8
)

// followGroups copies the offsets that the selected groups have in the current topics.
func (s *survey) followGroups(ctx context.Context) {
	if len(s.current) == 0 || slices.Contains(s.Spec.Groups, "!*") {
		return
	}
	// The states are read before the offsets, so the offsets of a group that was empty are final.
	listed, err := ask[*kmsg.ListGroupsResponse](ctx, s.source.client, kmsg.NewPtrListGroupsRequest())
	if err == nil {
		err = refused("list its groups", listed.ErrorCode)
	}
	if err != nil {
		s.problem(ProblemSource, "", fmt.Errorf("%s; to copy no offsets, set groups to !*", errcode.From(err).Detail))
	}
	if listed == nil {
		return
	}
	s.omitted = map[string]func() (map[int32]int64, error){}
	for name, t := range s.current {
		s.omitted[name] = sync.OnceValues(func() (map[int32]int64, error) { return s.omittedHistory(ctx, t) })
	}
	states := map[string]string{}
	for _, g := range listed.Groups {
		// Connect's workers and share groups have no offsets of this kind.
		if selects(s.Spec.Groups, g.Group) && slices.Contains([]string{"", "consumer", "streams"}, g.ProtocolType) {
			states[g.Group] = g.GroupState
		}
	}
	for names := range slices.Chunk(slices.Sorted(maps.Keys(states)), groupsPerRequest) {
		s.problem(ProblemSource, "", s.completeStates(ctx, names, states))
		s.problem(ProblemSource, "", s.copyGroups(ctx, names, states))
	}
	slices.SortFunc(s.Groups, func(a, b api.LinkedGroup) int { return cmp.Compare(a.Name, b.Name) })
}

// completeStates asks for the states of groups that were listed without one, as they are before Kafka 2.6.
func (s *survey) completeStates(ctx context.Context, names []string, states map[string]string) error {
	q := kmsg.NewPtrDescribeGroupsRequest()
	q.Groups = slices.DeleteFunc(slices.Clone(names), func(name string) bool { return states[name] != "" })
	if len(q.Groups) == 0 {
		return nil
	}
	response, err := ask[*kmsg.DescribeGroupsResponse](ctx, s.source.client, q)
	if response != nil {
		for _, g := range response.Groups {
			states[g.Group] = g.State
		}
	}
	return err
}

func (s *survey) copyGroups(ctx context.Context, names []string, states map[string]string) error {
	q := kmsg.NewPtrOffsetFetchRequest()
	q.RequireStable = true
	for _, name := range names {
		g := kmsg.NewOffsetFetchRequestGroup()
		g.Group = name
		q.Groups = append(q.Groups, g)
	}
	response, err := ask[*kmsg.OffsetFetchResponse](ctx, s.source.client, q)
	if response == nil {
		return err
	}
	var mu sync.Mutex // guards the findings
	var all errgroup.Group
	all.SetLimit(groupParallelism)
	for _, g := range response.Groups {
		if !slices.Contains(names, g.Group) {
			continue
		}
		all.Go(func() error {
			state, err := s.copyGroup(ctx, g, states[g.Group] != "Empty" && states[g.Group] != "Dead")
			mu.Lock()
			defer mu.Unlock()
			if s.problem(ProblemGroup, g.Group, err); state != "" {
				s.Groups = append(s.Groups, api.LinkedGroup{Name: g.Group, State: state, CheckedAt: s.At})
			}
			return nil
		})
	}
	_ = all.Wait() // errors are reported per group
	return err
}

// copyGroup returns no state for a group without offsets in the linked topics.
func (s *survey) copyGroup(ctx context.Context, g kmsg.OffsetFetchResponseGroup, active bool) (api.LinkedGroupState, error) {
	if err := refused("read the group's offsets", g.ErrorCode); errors.Is(err, kerr.GroupIDNotFound) {
		return "", nil
	} else if err != nil {
		return "", err
	}
	var offsets []groupstate.Offset
	unstable := false
	for _, t := range g.Topics {
		for _, p := range t.Partitions {
			switch local := s.current[t.Topic]; {
			case local == nil || p.Partition < 0:
			case p.ErrorCode == kerr.UnstableOffsetCommit.Code, p.Partition >= local.Partitions: // the next survey has it
				unstable = true
			case p.ErrorCode != 0:
				return "", refused("read the group's offsets", p.ErrorCode)
			case p.Offset >= 0:
				o := groupstate.Offset{Partition: groupstate.Partition{Topic: t.Topic, Number: p.Partition}, Offset: p.Offset}
				if p.Metadata != nil && len(*p.Metadata) <= groupstate.MaxMetadataBytes {
					o.Detail.Metadata = *p.Metadata
				}
				offsets = append(offsets, o)
			}
		}
	}
	if len(offsets) == 0 && unstable {
		return api.GroupActiveAtSource, nil
	}
	if len(offsets) == 0 {
		return "", nil
	}
	state, err := s.Local.CopyOffsets(ctx, g.Group, slices.Clone(offsets))
	if err == nil && state != api.GroupMoved && (active || unstable) {
		state = api.GroupActiveAtSource
	}
	if state != api.GroupSynced {
		return state, err
	}
	for _, o := range offsets {
		omitted, err := s.omitted[o.Topic]()
		if err != nil {
			return "", err
		}
		if o.Offset < omitted[o.Number] {
			return api.GroupBehind, nil
		}
	}
	return state, nil
}
