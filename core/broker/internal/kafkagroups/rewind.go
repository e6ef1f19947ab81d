package kafkagroups

import (
	"context"

	"github.com/wasmill/wasmill/core/broker/internal/position"
	"github.com/wasmill/wasmill/core/consume/groups"
	"github.com/wasmill/wasmill/core/consume/groupstate"
	"github.com/wasmill/wasmill/core/errcode"
)

// Kafka clients fetch without the coordinator, and many send no leader epoch. So each commit gets its epoch from the
// log, and each offset is validated when a client asks for it. The rewind is not stored: it follows from the stored
// epoch and the log until the next commit replaces the offset.

// describeLogs adds to a commit what its coordinator needs to choose the leader epochs of the offsets.
func (s *Service) describeLogs(ctx context.Context, r *groups.Request) {
	positions, recovery := make([]position.Position, len(r.Offsets)), s.Groups.Recovery()
	for i := range r.Offsets {
		o := &r.Offsets[i]
		o.Detail.Recovery, positions[i] = recovery, positionOf(o, position.AnyEpoch)
	}
	r.Logs = make([]groups.LogState, len(positions))
	for i, valid := range s.Groups.Positions.ValidateAll(ctx, positions) {
		r.Logs[i].Partition = r.Offsets[i].Partition
		if valid.Err != nil {
			continue // a partition without a leader does not block the commit
		}
		if r.Logs[i].LeaderEpoch = valid.LeaderEpoch; valid.Offset < positions[i].Offset {
			r.Logs[i].End = &valid.Offset
		}
	}
}

// rewind lowers the committed offsets whose records were lost.
//
// If a partition has no leader, its offset is withheld only when a loss is plausible: the topic is relaxed, or the
// cluster was recovered after the commit. Otherwise one offline partition would stop consumers in all the others.
func (s *Service) rewind(ctx context.Context, offsets []groupstate.Offset) error {
	var positions []position.Position
	var checked []*groupstate.Offset
	recovery := s.Groups.Recovery()
	for i := range offsets {
		o := &offsets[i]
		if epoch := o.Detail.EpochAfter(recovery); epoch != 0 && o.Offset > 0 {
			positions, checked = append(positions, positionOf(o, epoch)), append(checked, o)
		}
	}
	for i, valid := range s.Groups.Positions.ValidateAll(ctx, positions) {
		o := checked[i]
		recovered := max(o.Detail.Recovery, positions[i].LeaderEpoch) < recovery
		switch {
		case valid.Err == nil && valid.Offset < o.Offset:
			o.Offset, o.Detail.LeaderEpoch, o.Detail.Gap = valid.Offset, -1, groupstate.Gap{}
		case valid.Err != nil && (recovered || !s.Groups.Positions.Durable(o.Topic)):
			return errcode.New(errcode.CoordinatorNotAvailable,
				"cannot validate the offset in %s/%d, which may have lost records; retry: %w", o.Topic, o.Number, valid.Err)
		}
	}
	return nil
}

func positionOf(o *groupstate.Offset, epoch int32) position.Position {
	return position.Position{Topic: o.Topic, Partition: o.Number, Offset: o.Offset, LeaderEpoch: epoch}
}
