package kafkagroups

import (
	"context"
	"fmt"
	"slices"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/position"
	"github.com/wasmill/wasmill/core/consume/groups"
	"github.com/wasmill/wasmill/core/consume/groupstate"
)

// Copy stores the offsets that a group has at the source of a link, lowered to the ends of the local logs. The state is
// GroupSynced, GroupBehind or GroupMoved. See groupstate.Group.Copy.
func Copy(ctx context.Context, s *Service, group string, offsets []groupstate.Offset) (api.LinkedGroupState, error) {
	positions := make([]position.Position, len(offsets))
	for i := range offsets {
		positions[i] = positionOf(&offsets[i], position.AnyEpoch)
	}
	state, r := api.GroupSynced, &groups.Request{Do: groups.CopyOffsets, Group: group}
	for i, valid := range s.Groups.Positions.ValidateAll(ctx, positions) {
		o := offsets[i]
		if valid.Err != nil {
			return "", fmt.Errorf("find the end of %s/%d: %w", o.Topic, o.Number, valid.Err)
		}
		if valid.Offset < o.Offset {
			o.Offset, state = valid.Offset, api.GroupBehind
		}
		// No LogEpoch: if a linked log loses records, the link copies the same ones again.
		o.Detail = groupstate.Detail{Metadata: o.Detail.Metadata, Recovery: s.Groups.Recovery()}
		r.Offsets = append(r.Offsets, o)
	}
	answer, err := s.Groups.ServeKafka(ctx, r)
	if err != nil {
		return "", err
	}
	if answer.Moved {
		return api.GroupMoved, nil
	}
	return state, nil
}

// Yield lets Copy replace the offsets that any group has in a topic now.
func Yield(ctx context.Context, s *Service, topic string) error {
	all, err := s.Groups.Views(ctx)
	if err != nil {
		return err
	}
	for _, g := range all {
		offsets := slices.DeleteFunc(g.Offsets, func(o groupstate.Offset) bool { return o.Topic != topic })
		if len(offsets) == 0 {
			continue
		}
		if _, err := s.Groups.ServeKafka(ctx, &groups.Request{Do: groups.YieldOffsets, Group: g.Name, Offsets: offsets}); err != nil {
			return err
		}
	}
	return nil
}
