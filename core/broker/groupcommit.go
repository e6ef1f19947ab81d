package broker

import (
	"context"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/coordinator"
)

// CommitGroupProgress is CommitGroup that also reports whether the member should fetch again: its assignment has
// changed since the position's generation, or it has partitions to release.
func (b *Broker) CommitGroupProgress(ctx context.Context, group string, at api.GroupPosition) (bool, error) {
	r := offsetsRequest(coordinator.Commit, group, &at)
	r.Logs = endsBefore(ctx, b, r.Offsets)
	answer, err := b.coordinate(ctx, r)
	if err != nil {
		return false, unknownMember(r, err)
	}
	return answer.Rebalance, nil
}

// endsBefore returns the logs that end before an offset of a commit. A partition without a reachable leader does not
// block the commit: its next leader has a later epoch, so the next fetch validates the offset.
func endsBefore(ctx context.Context, b *Broker, offsets []coordinator.Offset) []coordinator.LogState {
	var unknown []coordinator.Offset
	for _, o := range offsets {
		at, err := b.reader.placeOf(&FetchPartition{Topic: o.Topic, Partition: o.Number})
		if err == nil && o.Offset > at.knownEnd() {
			unknown = append(unknown, o)
		}
	}
	if len(unknown) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, lookupWait)
	defer cancel()
	logs := make([]coordinator.LogState, len(unknown))
	var all errgroup.Group
	all.SetLimit(appendParallelism)
	for i, o := range unknown {
		all.Go(func() error {
			end, err := b.ResolveOffset(ctx, o.Topic, o.Number, OffsetSpec{At: OffsetLatest})
			if err == nil && end < o.Offset { // only a refusal needs a confirmed leader
				end, err = b.ResolveOffset(ctx, o.Topic, o.Number, OffsetSpec{At: offsetConfirmedEnd})
			}
			if err == nil && end < o.Offset {
				logs[i] = coordinator.LogState{Partition: o.Partition, End: &end}
			}
			return err
		})
	}
	if err := all.Wait(); err != nil {
		b.logger.Debug("cannot compare a committed offset with the end of its log", "error", err)
	}
	return slices.DeleteFunc(logs, func(l coordinator.LogState) bool { return l.End == nil })
}

// knownEnd is an offset that the partition is known to have reached, without a request to its leader.
func (at *place) knownEnd() (end int64) {
	if at.replica != nil {
		end = at.replica.Bounds().HighWatermark
	}
	if !at.here() {
		end = max(end, at.others.fetchedEnd.Load())
	}
	return end
}
