package coordination

import (
	"context"
	"slices"
	"strings"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/fetch"
	"github.com/wasmill/wasmill/core/broker/internal/request"
	"github.com/wasmill/wasmill/core/broker/internal/shape"
	"github.com/wasmill/wasmill/core/consume/classicgroup"
	"github.com/wasmill/wasmill/core/consume/groups"
	"github.com/wasmill/wasmill/core/consume/groupstate"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
)

// Groups implements broker.Broker.Groups.
func (svc *Groups) Groups(ctx context.Context) ([]api.Group, error) {
	views, err := svc.Views(ctx)
	if err != nil {
		return nil, err
	}
	all, ends := []api.Group{}, svc.logEnds()
	for i := range views {
		g := groupShape(ctx, svc.Meta.Image(), &views[i], ends)
		g.Partitions = nil
		all = append(all, g)
	}
	slices.SortFunc(all, func(a, b api.Group) int { return strings.Compare(a.Name, b.Name) })
	return all, nil
}

// isShare reports whether a group is a share group. Its queues show its progress.
func isShare(v groups.View) bool { return v.Kind == groupstate.Share }

// Views returns all groups, except share groups, with their offsets. It fails if a coordinator does not respond.
func (svc *Groups) Views(ctx context.Context) (views []groups.View, _ error) {
	t, err := svc.find(ctx)
	if errcode.Is(err, errcode.UnknownTopicOrPartition) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	for number := range t.Meta.Partitions {
		answer, err := svc.ask(ctx, t, number, &groups.Request{Do: groups.List})
		if err != nil {
			return nil, err
		}
		views = append(views, slices.DeleteFunc(answer.Groups, isShare)...)
	}
	return views, nil
}

// CoordinatedGroups implements broker.Broker.CoordinatedGroups.
func (svc *Groups) CoordinatedGroups(ctx context.Context) []api.Group {
	var all []api.Group
	ends := svc.logEnds()
	for c := range svc.led {
		answer, err := c.Serve(ctx, &groups.Request{Do: groups.List})
		if err != nil {
			continue // another broker shows them now
		}
		answer.Groups = slices.DeleteFunc(answer.Groups, isShare)
		for i := range answer.Groups {
			all = append(all, groupShape(ctx, svc.Meta.Image(), &answer.Groups[i], ends))
		}
	}
	return all
}

// Group implements broker.Broker.Group.
func (svc *Groups) Group(ctx context.Context, name string) (*api.Group, error) {
	v, err := svc.Describe(ctx, name)
	if err != nil {
		return nil, err
	}
	if isShare(*v) {
		return nil, groups.ErrShareGroup(name)
	}
	g := groupShape(ctx, svc.Meta.Image(), v, svc.logEnds())
	return &g, nil
}

// DeleteGroup implements broker.Broker.DeleteGroup.
func (svc *Groups) DeleteGroup(ctx context.Context, name string) error {
	_, err := svc.coordinate(ctx, &groups.Request{Do: groups.Delete, Group: name})
	if err == nil {
		request.LogCall(ctx, svc.Logger, "consumer group deleted", "group", name)
	}
	return err
}

// ResetGroup implements broker.Broker.ResetGroup.
func (svc *Groups) ResetGroup(ctx context.Context, name, topic string, partitions []int32, to GroupPlace) ([]api.GroupOffset, error) {
	if err := metadata.CheckName(errcode.InvalidGroupID, "consumer group", name); err != nil {
		if _, missing := svc.Describe(ctx, name); missing != nil { // else a Kafka client has created it
			return nil, err
		}
	}
	if to.Offset >= 0 {
		to.OffsetSpec = fetch.OffsetSpec{At: fetch.OffsetLatest}
	}
	offsets, logs, err := svc.offsetsAt(ctx, topic, partitions, to.OffsetSpec, true)
	if err != nil {
		return nil, err
	}
	if to.Offset >= 0 {
		for i := range offsets {
			offsets[i].Offset = min(to.Offset, offsets[i].Offset) // nothing is behind the end
		}
	}
	reset := &groups.Request{Do: groups.Reset, Group: name, Offsets: offsets, Logs: logs}
	if _, err := svc.coordinate(ctx, reset); err != nil {
		return nil, err
	}
	request.LogCall(ctx, svc.Logger, "consumer group reset", "group", name, "topic", topic)
	return shape.Convert(offsets, func(o groups.Offset) api.GroupOffset {
		return api.GroupOffset{Topic: o.Topic, Partition: o.Number, Offset: o.Offset}
	}), nil
}

// GroupPlace is a place that a group is set to: an offset, or what OffsetSpec says if that is negative.
type GroupPlace struct {
	fetch.OffsetSpec
	Offset int64
}

func groupShape(
	ctx context.Context, image *metadata.Image, v *groups.View,
	ends func(ctx context.Context, topic string) []api.PartitionState,
) api.Group {
	g := api.Group{
		Name: v.Name, State: api.GroupStable, Generation: v.Generation, Assignor: string(v.Assignor), MemberCount: v.Count, EmptySince: v.EmptySince,
	}
	if v.Kind == groupstate.Classic {
		g.Generation, g.Assignor = v.Classic.Generation, v.Classic.Protocol
	}
	switch {
	case v.Count == 0:
		g.State = api.GroupEmpty
	case v.Owes, v.Kind == groupstate.Classic && v.Classic.State != classicgroup.Stable:
		g.State = api.GroupRebalancing
	}
	readers := map[groupstate.Partition]string{}
	for _, m := range v.Members {
		g.Members = append(g.Members, api.GroupMember{Member: m.ID, Topics: append([]string{}, m.Topics...), Rack: m.Rack, Partitions: len(m.Claims)})
		for _, c := range m.Claims {
			readers[c.Partition] = m.ID
		}
	}
	committed := map[groupstate.Partition]int64{}
	for _, o := range v.Offsets {
		committed[o.Partition] = o.Offset
		if gap := o.Detail.Gap; gap.End != 0 && gap.View == viewVersion(image, o.Topic) {
			committed[o.Partition] = gap.End
		}
	}
	for topic, known := range v.Topics {
		states := ends(ctx, topic)
		for number := range known.Partitions {
			p := groupstate.Partition{Topic: topic, Number: number}
			at := api.GroupPartition{Topic: topic, Partition: number, Member: readers[p], Offset: -1}
			if offset, ok := committed[p]; ok {
				at.Offset = offset
			}
			if int(number) < len(states) {
				s := states[number]
				at.HighWatermark, at.Lag = s.HighWatermark, max(0, s.HighWatermark-max(at.Offset, s.LogStartOffset))
			}
			g.Lag += at.Lag
			g.Partitions = append(g.Partitions, at)
		}
	}
	slices.SortFunc(g.Partitions, func(a, b api.GroupPartition) int {
		return groupstate.Partition{Topic: a.Topic, Number: a.Partition}.Compare(groupstate.Partition{Topic: b.Topic, Number: b.Partition})
	})
	return g
}
