package kafkagroups

import (
	"context"

	"github.com/wasmill/wasmill/core/consume/groupstate"
	"github.com/wasmill/wasmill/core/errcode"
)

// skipGaps moves committed offsets to the ends of their gaps, as far as the log and the view are those in which the
// gaps were found.
func (s *Service) skipGaps(ctx context.Context, offsets []groupstate.Offset) error {
	var ends []groupstate.Offset
	var moved []*groupstate.Offset
	for i := range offsets {
		o := &offsets[i]
		gap := o.Detail.Gap
		if gap.End == 0 {
			continue
		}
		if gap.View != s.Groups.ViewVersion(o.Topic) {
			var err error
			if gap.End, err = s.Groups.DeletedPartOfGap(ctx, *o); err != nil {
				return errcode.New(errcode.CoordinatorNotAvailable,
					"cannot find the offset to resume at in %s/%d, whose view has changed; retry: %w", o.Topic, o.Number, err)
			}
		}
		detail := groupstate.Detail{LogEpoch: gap.LogEpoch, Recovery: o.Detail.Recovery}
		ends = append(ends, groupstate.Offset{Partition: o.Partition, Offset: gap.End, Detail: detail})
		moved = append(moved, o)
	}
	if err := s.rewind(ctx, ends); err != nil {
		return err
	}
	for i, o := range moved {
		if ends[i].Offset > o.Offset {
			o.Offset, o.Detail.LeaderEpoch = ends[i].Offset, -1
		}
	}
	return nil
}
