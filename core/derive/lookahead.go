package derive

import (
	"context"
	"math"
	"slices"
	"sync/atomic"
	"time"

	"github.com/wasmill/wasmill/core/internal/transforms/streamtime"
	"github.com/wasmill/wasmill/core/transform"
)

// lookahead gives a task a watermark within its backlog. A source that derivations fill is not in time order, and their watermark
// holds only at its end, so a window or join at or behind the task would store the whole backlog. The task therefore reads the
// timestamps of the backlog first.
type lookahead struct {
	reading atomic.Bool // the task waits for the reader
	reader  backlogReader
	begunAt time.Time // when the reader got its end
	retimed bool      // the timestamps come from preview
	preview preview
	// pending is the writers' watermark, which holds from the reader's end on. beyond is the last one that the reader has reached.
	pending, beyond int64
	// minima covers the records from the task's position to the reader's. Its timestamps and ends increase.
	minima []minimum

	leastState int64 // the smallest size of the state since advanceStages last moved stream time
}

// minimum is the least timestamp of the records from the previous minimum on. One of them is before the offset end.
type minimum struct{ at, end int64 }

// reset must follow a change of the task's position other than by reading.
func (l *lookahead) reset() {
	l.reading.Store(false)
	l.reader, l.beyond, l.minima = backlogReader{}, 0, nil
}

// admits returns false, after a bounded time, until the task has read ahead. next is the offset after its fetch. cause is set if a
// user should know about the wait.
func (l *lookahead) admits(ctx context.Context, t *task, next int64, until time.Time) (open bool, cause string, err error) {
	if l.retimed != l.previews(t) {
		l.reset()
		l.retimed = !l.retimed
	}
	if next >= t.source.DurableEnd() || !l.applies(t) || l.reader.isDone(t) && !l.begin(ctx, t) {
		l.reading.Store(false)
		return true, "", nil
	}
	l.reading.Store(true)
	if l.retimed { // the timestamps may depend on the rows
		if open, cause, err = t.pipeline.AwaitFillers(ctx, l.begunAt, until); !open {
			return false, cause, err
		}
	}
	for done := false; !done; {
		if done, err = l.read(ctx, t, until); err != nil || !done && time.Now().After(until) {
			return false, "", err
		}
	}
	if l.reader.isDone(t) { // else the rest is in an open transaction, is not durable or has not been copied
		l.beyond = l.pending
	}
	l.reading.Store(false)
	return true, "", nil
}

// begin gives the reader a new end, unless that cannot raise the bound.
func (l *lookahead) begin(ctx context.Context, t *task) bool {
	if l.dropBefore(t.next.Load()); len(l.minima) == 0 {
		l.beyond = 0
	} else if l.minima[0].at < l.beyond {
		return false
	}
	if !aligns(t.meta, t.pipeline.Partitioning()) && !t.reachesStreamTime(ctx, t.meta.Name) {
		return false
	}
	writers := t.ticker.writers(ctx, t)
	if !writers.Fed || l.retimed && writers.Stalled { // their watermark says nothing about the new timestamps of their backlog
		return false
	}
	l.reader.end, l.pending, l.begunAt = writers.End, writers.Time, time.Now()
	return true
}

// writers describes the writers of the task's source.
func (k *ticker) writers(ctx context.Context, t *task) streamtime.Origin {
	of, exists := k.graph.Upstream(t.meta.ID)
	if !exists {
		return streamtime.Origin{Watermark: streamtime.Watermark{Time: streamtime.Unknown}, Fed: true}
	}
	return k.tracker.Source(ctx, of, t.number, t.inflow)
}

// peek gives a source in time order the time of its next records. A task that waits for other partitions needs it.
func (l *lookahead) peek(ctx context.Context, t *task, until time.Time) (err error) {
	if l.dropBefore(t.next.Load()); len(l.minima) > 0 || !l.applies(t) || !aligns(t.meta, t.pipeline.Partitioning()) {
		return nil
	}
	if writers := t.ticker.writers(ctx, t); !writers.Fed {
		l.reader.end = writers.End
		if _, err = l.read(ctx, t, until); len(l.minima) > 0 {
			l.beyond = l.minima[0].at
		}
		l.reader.end = l.reader.next
	}
	return err
}

// retimes reports whether a pipeline that has reached a lane is known to set timestamps.
func retimes(p *transform.Pipeline, lane streamtime.Lane) bool {
	return p.TimeTraits().SetsTimestamps || lane.Shifted
}

// previews reports whether the reader needs the timestamps of outputs. Stateful stages cannot run ahead of their task.
func (*lookahead) previews(t *task) bool { return !t.stateful() && retimes(t.pipeline, t.lane.Lane) }

// applies reports whether the reader finds the timestamps that bound describes. Only the first output of a user's module shows
// whether it sets them. A tail needs no reader, because backpressure limits its backlog.
func (l *lookahead) applies(t *task) bool {
	undecided := !l.retimed && !t.stateful() && t.pipeline.Partitioning().OwnModule && t.lane.Output == streamtime.Unknown
	return !t.meta.IsTail() && l.retimed == l.previews(t) && !undecided
}

func (l *lookahead) read(ctx context.Context, t *task, until time.Time) (done bool, err error) {
	if l.retimed {
		if err := l.preview.prepare(ctx, t); err != nil {
			return false, err
		}
	}
	least := int64(math.MaxInt64)
	note := func(timestamp int64) { least = min(least, timestamp) }
	done, err = l.reader.step(ctx, t, until, func(x *transform.Transformer, _ int64) error {
		if l.retimed {
			return l.preview.run(ctx, t, x, note)
		}
		for _, r := range x.All() {
			note(r.Timestamp)
		}
		return nil
	})
	if err == nil && least != math.MaxInt64 {
		l.add(minimum{least, l.reader.next})
	}
	return done, err
}

func (l *lookahead) add(m minimum) {
	for len(l.minima) > 0 && l.minima[len(l.minima)-1].at >= m.at {
		l.minima = l.minima[:len(l.minima)-1]
	}
	l.minima = append(l.minima, m)
}

func (l *lookahead) dropBefore(offset int64) {
	for len(l.minima) > 0 && l.minima[0].end <= offset {
		l.minima = l.minima[1:]
	}
}

// bound returns the least timestamp that the task can still write or, with state, read. It returns 0 if that is not known.
func (l *lookahead) bound(t *task) int64 {
	if l.dropBefore(t.next.Load()); len(l.minima) == 0 || !l.applies(t) {
		return 0
	}
	at := min(l.minima[0].at, l.beyond)
	if l.retimed && t.lane.Output != streamtime.Unknown { // a record that fails now can pass once its stage is corrected
		at = min(at, t.lane.Output)
	}
	if 0 < at && at <= t.present() {
		return at
	}
	return 0
}

// outputBound returns streamtime.Report.Bound.
func (l *lookahead) outputBound(t *task) int64 {
	at := l.bound(t)
	switch {
	case at == 0 || t.plan.Version != t.meta.Version:
		return 0
	case !t.stateful():
		return at
	case t.lane.Output != streamtime.Unknown && !retimes(t.pipeline, t.lane.Lane) && !slices.ContainsFunc(t.stages(), hasTimer):
		return at // the stages pass or drop each record
	}
	return max(min(at, t.pipeline.OutputBound(t.table)), 0)
}

// advanceStages moves held stream time to the bound, and reports whether it has. No tick records that, so the caller must save
// the state before it derives another record: a repetition would otherwise close windows at other records.
func (l *lookahead) advanceStages(t *task) bool {
	at := l.bound(t)
	if at == 0 || t.table == nil || !t.plan.Held || t.plan.Version != t.meta.Version {
		return false
	}
	if t.finishing() || t.unknown != nil || t.next.Load() <= t.local.Load().Position { // no checkpoint can precede the next results
		return false
	}
	size := t.table.Usage().Bytes
	l.leastState = min(l.leastState, size)
	if size-l.leastState < min(watchGrowth, t.State.MaxBytes/4) && time.Since(t.savedAt) < saveInterval(t.table) {
		return false
	}
	l.leastState = size
	return t.pipeline.Advance(t.table, at, t.present())
}
