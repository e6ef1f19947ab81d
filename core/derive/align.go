package derive

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/wasmill/wasmill/core/internal/backoff"
	"github.com/wasmill/wasmill/core/internal/transforms/streamtime"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/transform"
)

// alignment keeps the tasks of a derivation's heads close together in event time. The tail's state holds every
// record from the watermark on, so a partition that ran ahead would be stored whole.
//
// After each stretchBytes of its source, a task waits until the others with a backlog, there or upstream, have reached the time that
// it had at its previous check. It does not wait for a task that stands still with a backlog, which may be waiting for this one.
//
// The head of a join also waits for anything else that holds the watermark far back, such as a quiet partition.
type alignment struct {
	read  int       // bytes since the last check
	goal  int64     // the task's event time at the last check
	first int64     // the first goal that was known, or 0
	since time.Time // when the current wait began
	seen  map[laneID]sighting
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

// aligns reports whether a step is a head whose tail follows the watermark of several inputs.
func aligns(step *metadata.Derivation, by *transform.Partitioning) bool {
	return len(step.Inputs) > 0 && by.Shuffles() && by.UsesTime
}

// applies also accepts the head of one input, if its windows cannot close before the slowest partition has caught up. In a source
// that derivations fill, only a task that has read ahead knows its time.
func (*alignment) applies(ctx context.Context, t *task) bool {
	by := t.pipeline.Partitioning()
	return aligns(t.meta, by) || by.Shuffles() && by.OnlyClosedWindows && (t.gate.lookahead.bound(t) > 0 || !t.ticker.writers(ctx, t).Fed)
}

// longestDelay grows with the number of partitions, because each waiting task looks at all of them. source may be nil.
func longestDelay(source *metadata.Topic) time.Duration {
	const least, perPartition = 20 * time.Millisecond, 250 * time.Microsecond
	if source != nil {
		return max(least, time.Duration(source.Partitions)*perPartition)
	}
	return least
}

// admits returns false, after a bounded time, while the task is ahead. cause is set if a user should know about the wait.
func (a *alignment) admits(ctx context.Context, t *task, until time.Time) (open bool, cause string) {
	if a.read < stretchBytes || !a.applies(ctx, t) {
		return true, ""
	}
	if a.seen == nil {
		a.seen, a.goal = map[laneID]sighting{}, streamtime.Unknown
	}
	if a.since.IsZero() {
		a.since = time.Now()
	}
	reached := streamtime.Report{Lane: t.lane.Lane, Bound: t.gate.lookahead.bound(t)}.HeadTime()
	a.goal = min(a.goal, reached) // reading ahead may have found older records
	delays := backoff.New(time.Millisecond, longestDelay(t.Loader.Image().Topic(t.meta.Topic)))
	for a.goal != streamtime.Unknown {
		ahead, holder := a.isAhead(ctx, t)
		if !ahead {
			break
		}
		if holder != "" && time.Since(a.since) > reportAfter {
			cause = fmt.Sprintf("waiting for %s, which is far behind in event time; a later record there or an idle timeout ends the wait", holder)
		}
		if time.Now().After(until) || !delays.Wait(ctx.Done()) {
			return false, cause
		}
	}
	a.read, a.since = 0, time.Time{}
	a.goal = reached
	if a.goal > t.present() { // the others would never get there
		a.goal = streamtime.Unknown
	}
	a.first = cmp.Or(a.first, max(a.goal, 0))
	return true, ""
}

// least returns how far back something may hold the watermark. The lead includes the idle timeout, and counts from the task's
// beginning at the earliest, so that a quiet partition does not delay the pairs of live inputs.
func (a *alignment) least(t *task) int64 {
	by, timeout := t.pipeline.Partitioning(), idleTimeout(t.meta)
	if timeout == streamtime.Forever {
		timeout = defaultIdleTimeout
	}
	if lead := by.JoinSpan + timeout.Milliseconds(); t.pipeline.TimeTraits().Joins && !t.ManualTime && a.goal > a.first+lead {
		return a.goal - lead
	}
	return streamtime.Unknown
}

// isAhead names a holder of the watermark unless the task only waits for others to work off their backlogs.
func (a *alignment) isAhead(ctx context.Context, t *task) (ahead bool, holder string) {
	var heads []uint64
	for _, head := range t.meta.Declared().Heads() {
		heads = append(heads, head.ID)
	}
	least := a.least(t)
	for _, in := range t.ticker.tracker.Inputs(ctx, heads) {
		switch {
		case in.Writers.Time < least:
			return true, in.Writers.Holder
		case in.Head == t.meta.ID && in.Partition == t.number:
		case in.Backlog && in.Time < a.goal && a.moves(laneID{in.Head, in.Partition}, in.Next):
			ahead = true
		case in.Task.Time < least:
			return true, in.Task.Holder
		}
	}
	return ahead, ""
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
