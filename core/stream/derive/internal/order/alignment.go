package order

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/wasmill/wasmill/core/stream/derive/internal/eventtime"
	"github.com/wasmill/wasmill/core/stream/derive/internal/step"
	"github.com/wasmill/wasmill/core/stream/streamtime"
	"github.com/wasmill/wasmill/core/task/backoff"
)

// alignment keeps the tasks of a derivation's heads close together in event time. The tail's state holds every record from
// the watermark on, so a partition that ran ahead would be stored whole.
type alignment struct {
	gate      *Gate
	checkedAt int64 // Gate.readBytes at the last check
	goal      int64 // the task's event time at the last check
	first     int64 // the first goal that was known, or 0
	seen      map[inputID]sighting
	observed  alignmentSnapshot
}

func alignmentRule(g *Gate) rule {
	a := &alignment{gate: g, goal: streamtime.Unknown, seen: map[inputID]sighting{}}
	return rule{applies: a.applies, observe: a.observe, limit: a.limit, poll: pollInputs, after: a.after}
}

// inputID is one partition of one input.
type inputID struct {
	head      uint64
	partition int32
}

// sighting is since when a task has been at an offset.
type sighting struct {
	next  int64
	since time.Time
}

// alignmentSnapshot has times in ms since 1970.
type alignmentSnapshot struct {
	reached int64 // by the task
	goal    int64 // that the other tasks must reach
	floor   int64 // how far back something may hold the watermark
	inputs  []input
}

// input is a source partition of one of the derivation's heads.
type input struct {
	streamtime.Input
	own   bool          // it is the waiting task's
	still time.Duration // for how long its task has been seen at its offset
}

// limit applies after each step.SegmentBytes of the source. The task waits until the others with a backlog, there or
// upstream, have reached the time that it had at its previous check. It does not wait for a task that stands still with a
// backlog, which may be waiting for this one.
//
// The head of a join also waits for anything else that holds the watermark far back, such as a quiet partition.
func (a *alignment) limit(s snapshot) limit {
	if _, holder, held := a.observed.firstHolder(); held && holder != "" {
		return s.wait(fmt.Sprintf("waiting for %s, which is far behind in event time; a later record there or an idle timeout ends the wait", holder))
	} else if held || slices.ContainsFunc(a.observed.inputs, a.observed.catchesUp) {
		return s.wait("")
	}
	return noLimit
}

// lags reports whether another task has a backlog before the goal.
func (a alignmentSnapshot) lags(in input) bool { return !in.own && in.Backlog && in.Time < a.goal }

func (a alignmentSnapshot) catchesUp(in input) bool { return a.lags(in) && in.still < reportAfter }

// firstHolder finds the first input that holds the watermark below the floor. Its index is len(a.inputs) if there is none.
func (a alignmentSnapshot) firstHolder() (index int, holder string, found bool) {
	for i, in := range a.inputs {
		if in.Writers.Time < a.floor {
			return i, in.Writers.Holder, true
		}
		if !in.own && !a.catchesUp(in) && in.Task.Time < a.floor {
			return i, in.Task.Holder, true
		}
	}
	return len(a.inputs), "", false
}

// aligns reports whether a step is a head whose tail follows the watermark of several inputs.
func aligns(p *step.Partition) bool {
	by := p.Pipeline.Partitioning()
	return len(p.Meta.Inputs) > 0 && by.Shuffles() && by.UsesTime
}

// applies also accepts the head of one input, if its windows cannot close before the slowest partition has caught up. In a
// source that derivations fill, only a task that has read ahead knows its time.
func (a *alignment) applies(ctx context.Context) bool {
	g := a.gate
	if g.readBytes-a.checkedAt < step.SegmentBytes || !g.Ticks() { // the others may have reached their last records
		return false
	}
	by := g.Pipeline.Partitioning()
	return aligns(&g.Partition) || by.Shuffles() && by.OnlyClosedWindows && (g.Bound() > 0 || !g.time.Writers(ctx).Fed)
}

func (a *alignment) observe(ctx context.Context, _ *snapshot) error {
	g := a.gate
	reached := streamtime.Report{Lane: g.time.Reached(), Bound: g.Bound()}.HeadTime()
	a.goal = min(a.goal, reached) // reading ahead may have found older records
	a.observed = alignmentSnapshot{reached: reached, goal: a.goal, floor: a.watermarkFloor(), inputs: a.observed.inputs[:0]}
	if a.goal == streamtime.Unknown {
		return nil
	}
	var heads []uint64
	for _, head := range g.Meta.Declared().Heads() {
		heads = append(heads, head.ID)
	}
	inputs := g.time.Tracker().Inputs(ctx, heads)
	a.addInputs(&a.observed, inputs, inputID{g.Meta.ID, g.Number}, time.Now())
	return nil
}

// addInputs adds inputs to a snapshot, and remembers the offsets of those that the task waits for.
func (a *alignment) addInputs(s *alignmentSnapshot, inputs []streamtime.Input, own inputID, now time.Time) {
	for _, in := range inputs {
		id, still := inputID{in.Head, in.Partition}, time.Duration(0)
		if last, seen := a.seen[id]; seen && last.next == in.Next {
			still = now.Sub(last.since)
		}
		s.inputs = append(s.inputs, input{Input: in, own: id == own, still: still})
	}
	end, _, _ := s.firstHolder()
	for _, in := range s.inputs[:end] {
		if s.lags(in) && in.still == 0 {
			a.seen[inputID{in.Head, in.Partition}] = sighting{in.Next, now}
		}
	}
}

// watermarkFloor returns alignmentSnapshot.floor. The lead includes the idle timeout, and counts from the task's beginning at
// the earliest, so that a quiet partition does not delay the pairs of live inputs.
func (a *alignment) watermarkFloor() int64 {
	g := a.gate
	timeout := eventtime.IdleTimeout(g.Meta)
	if timeout == streamtime.Forever {
		timeout = eventtime.DefaultIdleTimeout
	}
	lead := g.Pipeline.Partitioning().JoinSpan + timeout.Milliseconds()
	if g.Pipeline.TimeTraits().Joins && !g.time.Graph().Manual && a.goal > a.first+lead {
		return a.goal - lead
	}
	return streamtime.Unknown
}

// pollInputs waits longer with more partitions, because each waiting task looks at all of them.
func pollInputs(s snapshot) backoff.Backoff {
	const least, perPartition = 20 * time.Millisecond, 250 * time.Microsecond
	longest := least
	if s.source != nil {
		longest = max(least, time.Duration(s.source.Partitions)*perPartition)
	}
	return backoff.New(time.Millisecond, longest)
}

func (a *alignment) after(_ context.Context, _ snapshot, passed bool) error {
	if !passed {
		return nil
	}
	a.checkedAt, a.goal = a.gate.readBytes, a.observed.reached
	if a.goal > a.gate.time.Graph().Present() { // the others would never get there
		a.goal = streamtime.Unknown
	}
	a.first = cmp.Or(a.first, max(a.goal, 0))
	return nil
}
