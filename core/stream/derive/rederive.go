package derive

import (
	"context"

	"github.com/wasmill/wasmill/core/storage/partition"
	"github.com/wasmill/wasmill/core/stream/transform"
)

// rederive handles a record at which on_error=pause stops the repetition of a partly written segment, usually because its
// topic was deleted. The repetition is bound to the plan's version and topics, so neither a new topic nor a new version
// would end that pause. The record is therefore derived by itself: first by the plan's version with today's topics, and
// then by the current version. It returns the pause if both stop at the record.
func (t *task) rederive(ctx context.Context, repetition *segment, f partition.Fetched) (next int64, err error) {
	if err := t.changePlan(ctx, repetition.Topics.Plan()); err != nil { // it notes which topics have later records
		return 0, err
	}
	versions := []*transform.Pipeline{repetition.pipeline}
	// State and stored lookups would be replayed by the plan's version after a crash.
	replaceable := t.commit.Plan().Interrupted() && t.state.table == nil && !repetition.pipeline.ReadsTables() && !t.Pipeline.ReadsTables() &&
		!t.Meta.IsTail()
	if replaceable && t.commit.Plan().Version != t.Meta.Version {
		versions = append(versions, t.Pipeline)
	}
	var s *segment
	for _, through := range versions {
		if s, err = t.newSegment(ctx, through, false); err != nil {
			return 0, err
		}
		s.End, s.substitutes = s.Begin+1, through != repetition.pipeline
		if next, err = s.run(ctx, f); !s.pausedAtOnce() {
			return next, err
		}
	}
	s.paused.needsTopic = !replaceable
	return 0, s.paused
}
