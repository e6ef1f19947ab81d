package order

import (
	"context"
	"math"
	"sync/atomic"
	"time"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/storage/partition"
	"github.com/wasmill/wasmill/core/stream/derive/internal/eventtime"
	"github.com/wasmill/wasmill/core/stream/derive/internal/step"
	"github.com/wasmill/wasmill/core/stream/streamtime"
	"github.com/wasmill/wasmill/core/task/backoff"
)

// maxWait is how long a task waits at its gate before it saves its position and checks its leadership.
const maxWait = 500 * time.Millisecond

// Options configure a Gate. All are required.
type Options struct {
	// Position returns the source offset of the task's next record.
	Position func() int64
	Time     *eventtime.State
	Groups   Groups
	Budget   *record.Budget // for decompressed batches
	// ShuffleBytes is MaxShuffleBytes, except in tests.
	ShuffleBytes int64
}

// Gate applies the rules to the fetches of one task. Only Reason and Scanning are safe for concurrent use.
type Gate struct {
	step.Partition
	position func() int64
	time     *eventtime.State
	groups   Groups

	reason       atomic.Pointer[string]
	waitingSince []time.Time // by rule; zero if the task does not wait for it

	// What the rules remember between fetches:
	crossed      int32 // the source's partition count after the last growth that every partition has reached
	lookahead    lookahead
	backlog      backlog
	alignment    alignment
	fillers      fillers
	backpressure backpressure
}

// NewGate returns the gate of a task.
func NewGate(p step.Partition, o Options) *Gate {
	g := &Gate{Partition: p, position: o.Position, time: o.Time, groups: o.Groups, waitingSince: make([]time.Time, len(rules))}
	scan := scanner{source: p.Source, budget: o.Budget, position: o.Position}
	g.lookahead = lookahead{Partition: p, position: o.Position, time: o.Time, scanner: scan}
	g.backlog = backlog{scanner: scan, pending: o.Groups.ChecksBacklog()}
	g.backlog.unread.Store(g.backlog.pending)
	g.alignment = alignment{goal: streamtime.Unknown, seen: map[inputID]sighting{}}
	g.backpressure = backpressure{limit: shuffleLimit(&p, o.ShuffleBytes), goal: math.MaxInt64}
	return g
}

// Admit returns the part of a fetch that the task may derive now. It returns false, after a bounded wait, if there is none.
func (g *Gate) Admit(ctx context.Context, f partition.Fetched) (_ partition.Fetched, admitted bool, err error) {
	var l limit
	defer func() {
		if l.reason != g.Reason() {
			g.reason.Store(new(l.reason))
		}
	}()
	if len(f.Batches) == 0 {
		return f, true, nil
	}
	next, deadline, s := g.position(), time.Now().Add(maxWait), new(snapshot)
	for i, r := range rules {
		if r.applies != nil && !r.applies(g, ctx) {
			g.waitingSince[i] = time.Time{}
			continue
		}
		*s = snapshot{partition: g.Number, source: g.SourceTopic(), next: next, end: f.Next, highWatermark: f.HighWatermark, deadline: deadline}
		l, err = g.await(ctx, r, s, &g.waitingSince[i])
		passed := l.offset > next
		if err == nil && r.after != nil {
			err = r.after(g, ctx, *s, passed)
		}
		if err != nil || !passed {
			return f, false, err
		}
		if l != noLimit {
			f = Before(f, l.offset)
		}
	}
	return f, true, nil
}

// await polls until a rule allows a record, or the deadline passes. since is when the task began to wait for the rule.
func (g *Gate) await(ctx context.Context, r rule, s *snapshot, since *time.Time) (limit, error) {
	var delays backoff.Backoff
	if r.poll != nil {
		delays = r.poll(*s)
	}
	for {
		if !since.IsZero() {
			s.waited = time.Since(*since)
		}
		if r.observe != nil {
			if err := r.observe(g, ctx, s); err != nil {
				return limit{}, err
			}
		}
		l := r.limit(*s)
		if l.offset > s.next {
			*since = time.Time{}
			return limit{offset: l.offset}, nil
		}
		if since.IsZero() {
			*since = time.Now()
		}
		if r.poll == nil || time.Now().After(s.deadline) || !delays.Wait(ctx.Done()) {
			return l, nil
		}
	}
}

// Reason returns why the task has waited for long, or "".
func (g *Gate) Reason() string {
	if reason := g.reason.Load(); reason != nil {
		return *reason
	}
	return ""
}

// Scanning reports whether the task has yet to read through its backlog before it derives it.
func (g *Gate) Scanning() bool { return g.backlog.unread.Load() || g.lookahead.reading.Load() }

// Bound returns the least timestamp that the task can still write or, with state, read. It returns 0 if that is unknown.
func (g *Gate) Bound() int64 { return g.lookahead.bound() }

// Reset must follow a change of the task's position other than by reading.
func (g *Gate) Reset() { g.lookahead.reset() }

// Release frees the pipeline that reads ahead.
func (g *Gate) Release() { g.lookahead.releasePreview() }

// Before returns the batches of a fetch that begin before a source offset.
func Before(f partition.Fetched, offset int64) partition.Fetched {
	kept, end := 0, offset
	for batch, err := range record.All(f.Batches) {
		if err != nil || batch.BaseOffset() >= offset {
			break // an unreadable batch is reported when it is derived
		}
		kept += len(batch)
		end = max(end, batch.NextOffset())
	}
	f.Batches, f.Next = f.Batches[:kept], min(f.Next, end)
	return f
}
