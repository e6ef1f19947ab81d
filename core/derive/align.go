package derive

import (
	"context"
	"time"

	"github.com/wasmill/wasmill/core/internal/backoff"
	"github.com/wasmill/wasmill/core/internal/transforms/streamtime"
)

// alignment keeps the heads of a derivation with several inputs close together in event time. The tail's state holds every
// record from the watermark on, so an input that ran ahead on a backlog would be stored whole.
//
// After each stretchBytes of its source, a task waits until the others with a backlog, there or upstream, have reached the time that it had at its
// previous check. It does not wait for a task that stands still, which may be waiting for this one.
type alignment struct {
	read int   // bytes since the last check
	goal int64 // the task's event time at the last check
	seen map[laneID]sighting
}

// laneID is one partition of one input.
type laneID struct {
	head      uint64
	partition int32
}

// sighting is since when a task has been at an offset.
type sighting struct {
	next  int64
	since time.Time
}

// admits returns false, after a bounded time, while the task is ahead.
func (a *alignment) admits(ctx context.Context, t *task, until time.Time) bool {
	if by := t.pipeline.Partitioning(); a.read < stretchBytes || len(t.meta.Inputs) == 0 || !by.Shuffles() || !by.UsesTime {
		return true
	}
	if a.seen == nil {
		a.seen, a.goal = map[laneID]sighting{}, streamtime.Unknown
	}
	for delays := backoff.New(time.Millisecond, 20*time.Millisecond); a.goal != streamtime.Unknown && a.isAhead(ctx, t); {
		if time.Now().After(until) || !delays.Wait(ctx.Done()) {
			return false
		}
	}
	if a.read, a.goal = 0, t.lane.Reached(); a.goal > time.Now().UnixMilli() { // the others would never get there
		a.goal = streamtime.Unknown
	}
	return true
}

func (a *alignment) isAhead(ctx context.Context, t *task) (ahead bool) {
	for _, head := range t.meta.Declared().Heads() {
		of, exists := t.ticker.graph.Upstream(head.ID)
		if !exists {
			return false
		}
		reports := t.ticker.graph.Reports(ctx, of)
		var fed streamtime.Watermark
		if len(of.Feeders) > 0 {
			fed, _ = t.ticker.tracker.Watermark(ctx, streamtime.Inflow{ProducedAgo: streamtime.Forever}, of.Feeders...)
		}
		for number := range of.Partitions {
			r, known := reports[number]
			hasBacklog := r.Stalled != "" && r.Next < r.Inflow.End || fed.Stalled
			lags := !known || hasBacklog && r.Lane.Reached() < a.goal
			if lags && a.moves(laneID{head.ID, number}, r.Next) {
				ahead = true
			}
		}
	}
	return ahead
}

// moves reports whether a task has recently been at another offset.
func (a *alignment) moves(lane laneID, next int64) bool {
	last, seen := a.seen[lane]
	if !seen || last.next != next {
		a.seen[lane] = sighting{next, time.Now()}
		return true
	}
	return time.Since(last.since) < reportAfter
}
