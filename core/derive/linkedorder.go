package derive

import (
	"context"
	"fmt"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/partition"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/transform"
)

// mergedError means that records would be late only because the source cluster has merged several partitions.
type mergedError struct{ offset int64 }

func (e *mergedError) Error() string {
	return fmt.Sprintf("the record at offset %d %s; windows on a linked topic cannot wait for them: derive into a local topic "+
		"first and aggregate that, raise grace, or resume the derivation to accept late records", e.offset, metadata.MergedHalt)
}

// linkedOrder checks the records that a windowed aggregate reads directly from a linked partition.
type linkedOrder struct{ *task }

// check refuses a fetch with a record that merging has made late. A linked partition takes no ticks, so each of its
// records advances stream time. It returns false while the link's source has yet to answer.
func (t linkedOrder) check(ctx context.Context, source *metadata.Topic, f partition.Fetched) (bool, error) {
	if source.Link == nil || t.Flow == nil || t.acceptsLate() || !t.stateful() || !t.pipeline.Partitioning().Aggregates {
		return true, nil
	}
	w, windowed := windowOf(t.meta.Stages)
	if !windowed {
		return true, nil
	}
	lanes, pending := t.Flow.LinkLanes(source, idleTimeout(t.meta))
	l, known := lanes[t.number]
	if !known || !l.Fed {
		return !pending || known || lanes != nil && len(lanes) == 0, nil
	}
	offset, err := t.firstLate(ctx, f, w)
	if err == nil && offset >= 0 && l.Merged {
		err = &mergedError{offset}
	}
	return err == nil && (offset < 0 || !pending || l.End > offset), err
}

// acceptsLate reports whether the user has resumed the derivation after a mergedError. An earlier format records only that
// there was a resume.
func (t linkedOrder) acceptsLate() bool {
	return t.meta.AcceptsLate || t.meta.Resumed > 0 && t.Loader.Image().AgreedVersion() < metadata.FlowVersion
}

// firstLate returns the offset of the first record whose window an earlier one closes, or -1.
func (t linkedOrder) firstLate(ctx context.Context, f partition.Fetched, w window) (int64, error) {
	x, reached := transform.GetTransformer(), t.lane.Source
	defer transform.PutTransformer(x)
	for batch, err := range record.All(f.Batches) {
		if err == nil && batch.IsControl() {
			continue
		}
		if err == nil {
			err = x.Decode(ctx, t.Budget, batch)
		}
		if err != nil {
			return 0, err
		}
		for _, r := range x.All() {
			offset := batch.BaseOffset() + int64(r.OffsetDelta)
			if r.Value != nil && w.misses(r.Timestamp, reached) && offset >= t.next.Load() {
				x.Release()
				return offset, nil
			}
			reached = max(reached, r.Timestamp)
		}
		x.Release()
	}
	return -1, nil
}
