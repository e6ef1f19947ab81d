package order

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/storage/partition"
	"github.com/wasmill/wasmill/core/stream/derive/internal/eventtime"
	"github.com/wasmill/wasmill/core/stream/derive/internal/step"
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
	position     func() int64
	time         *eventtime.State
	groups       Groups
	budget       *record.Budget
	shuffleBytes int64

	rules     []activeRule
	lookahead lookahead
	reason    atomic.Pointer[string]
	scanning  atomic.Bool // the task has yet to look for misplaced records in its backlog

	readBytes int64  // that the task has derived
	shuffled  volume // that it has written to the shuffle topic
}

// activeRule is a rule of a gate. waitingSince is zero unless the task waits for it.
type activeRule struct {
	rule
	waitingSince time.Time
}

type volume struct{ records, bytes int64 }

// NewGate returns the gate of a task.
func NewGate(p step.Partition, o Options) *Gate {
	g := &Gate{Partition: p, position: o.Position, time: o.Time, groups: o.Groups, budget: o.Budget, shuffleBytes: o.ShuffleBytes}
	g.lookahead = lookahead{Partition: p, position: o.Position, time: o.Time, scanner: g.newScanner()}
	g.scanning.Store(o.Groups.ChecksBacklog())
	for _, newRule := range rules {
		g.rules = append(g.rules, activeRule{rule: newRule(g)})
	}
	return g
}

func (g *Gate) newScanner() scanner {
	return scanner{source: g.Source, budget: g.budget, position: g.position}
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
	for i := range g.rules {
		r := &g.rules[i]
		if r.applies != nil && !r.applies(ctx) {
			r.waitingSince = time.Time{}
			continue
		}
		*s = snapshot{partition: g.Number, source: g.SourceTopic(), next: next, end: f.Next, highWatermark: f.HighWatermark, deadline: deadline}
		l, err = r.await(ctx, s)
		passed := l.offset > next
		if err == nil && r.after != nil {
			err = r.after(ctx, *s, passed)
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

// await polls until a rule allows a record, or the deadline passes.
func (r *activeRule) await(ctx context.Context, s *snapshot) (limit, error) {
	delays := backoff.New(time.Millisecond, 100*time.Millisecond)
	if r.poll != nil {
		delays = r.poll(*s)
	}
	for {
		if !r.waitingSince.IsZero() {
			s.waited = time.Since(r.waitingSince)
		}
		if r.observe != nil {
			if err := r.observe(ctx, s); err != nil {
				return limit{}, err
			}
		}
		l := r.limit(*s)
		if l.offset > s.next {
			r.waitingSince = time.Time{}
			return limit{offset: l.offset}, nil
		}
		if r.waitingSince.IsZero() {
			r.waitingSince = time.Now()
		}
		if r.blocks || time.Now().After(s.deadline) || !delays.Wait(ctx.Done()) {
			return l, nil
		}
	}
}

// NoteRead counts the bytes of a fetch that the task derives.
func (g *Gate) NoteRead(bytes int) { g.readBytes += int64(bytes) }

// NoteShuffled counts a record that the task writes to the shuffle topic.
func (g *Gate) NoteShuffled(bytes int) {
	g.shuffled.records++
	g.shuffled.bytes += int64(bytes)
}

// Reason returns why the task has waited for long, or "".
func (g *Gate) Reason() string {
	if reason := g.reason.Load(); reason != nil {
		return *reason
	}
	return ""
}

// Scanning reports whether the task has yet to read through its backlog before it derives it.
func (g *Gate) Scanning() bool { return g.scanning.Load() || g.lookahead.reading.Load() }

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
