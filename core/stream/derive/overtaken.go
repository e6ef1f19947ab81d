package derive

import (
	"context"
	"fmt"
	"slices"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/storage/partition"
	"github.com/wasmill/wasmill/core/stream/derive/internal/step"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// A record can be late only because of a handover. A tail inherits the stream time of one source partition, which may be
// ahead of the records that it now gets from the others. Its first tick ends that period. See metadata.Shuffle.Overtakes.

func (in *shuffleInput) mayOvertake() bool {
	return in.options.NoteStrays != nil && inheritsState(&in.Partition) && in.Meta.Declared().Shuffle.Overtakes
}

// beforeTick saves the offset of the first tick.
func (in *shuffleInput) beforeTick(ctx context.Context, offset int64) error {
	if !in.mayOvertake() {
		return nil
	}
	origin := step.FirstTickOrigin(in.Meta.ID)
	_, found, err := in.Source.Position(ctx, origin)
	if err == nil && !found {
		_, err = in.Source.Append(ctx, partition.Append{Positions: []partition.Position{partition.OffsetPosition(origin, offset)}})
	}
	return err
}

// check returns a misplacedError if a run has discarded such a record.
func (in *shuffleInput) check(ctx context.Context, s *segment, result *pipeline.Result) error {
	if !in.mayOvertake() || in.commit.Repeating() {
		return nil
	}
	at := slices.IndexFunc(result.Faults, func(f pipeline.Fault) bool {
		from, ok := s.envelope(f.Source)
		return ok && from.Partition != in.Number && f.Discarded && !f.Waived && f.Late
	})
	if at < 0 {
		return nil
	}
	source := result.Faults[at].Source
	firstTick, found, err := in.Source.Position(ctx, step.FirstTickOrigin(in.Meta.ID))
	if err != nil || found && firstTick.Next <= s.offsetOf(source) {
		return err
	}
	from, _ := s.envelope(source)
	return misplacedError{metadata.NoteStrays{Overtaken: fmt.Sprintf("partition %d: the record at offset %d", from.Partition, from.Offset)}}
}
