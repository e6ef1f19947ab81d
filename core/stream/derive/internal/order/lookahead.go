package order

import (
	"context"
	"math"
	"sync/atomic"
	"time"

	"github.com/wasmill/wasmill/core/stream/derive/internal/eventtime"
	"github.com/wasmill/wasmill/core/stream/derive/internal/step"
	"github.com/wasmill/wasmill/core/stream/streamtime"
	"github.com/wasmill/wasmill/core/stream/transform"
	"github.com/wasmill/wasmill/wasm/abi"
	"github.com/wasmill/wasmill/wasm/engine"
)

// lookahead gives a task a watermark within its backlog. A source that derivations fill is not in time order, and their watermark
// holds only at its end, so a window or join at or behind the task would store the whole backlog. The task therefore reads the
// timestamps of the backlog first.
type lookahead struct {
	step.Partition
	position func() int64
	time     *eventtime.State

	reading atomic.Bool // the task waits for the scanner
	scanner scanner
	begunAt time.Time // when the scanner got its end
	retimed bool      // the timestamps come from preview
	// preview finds the timestamps that the stages will set. It runs them as a trial on instances of its own, so that no record
	// counts twice. It is nil until it is needed.
	preview *transform.Pipeline
	// pending is the writers' watermark, which holds from the scanner's end on. beyond is the last one that the scanner has reached.
	pending, beyond int64
	// minima covers the records from the task's position to the scanner's. Its timestamps and ends increase.
	minima []minimum
}

// minimum is the least timestamp of the records from the previous minimum on. One of them is before the offset end.
type minimum struct{ at, end int64 }

func (l *lookahead) reset() {
	l.reading.Store(false)
	l.scanner.next, l.scanner.end, l.beyond, l.minima = 0, 0, 0, nil
}

func lookaheadRule(g *Gate) rule {
	return rule{observe: g.lookahead.readAhead, limit: untilReady, blocks: true}
}

// readAhead reads the backlog after the fetched records, until the deadline.
func (l *lookahead) readAhead(ctx context.Context, s *snapshot) error {
	if l.retimed != l.previews() {
		l.reset()
		l.retimed = !l.retimed
	}
	if s.end >= l.Source.DurableEnd() || !l.applies() || l.scanner.isDone() && !l.begin(ctx) {
		l.reading.Store(false)
		s.ready = true
		return nil
	}
	l.reading.Store(true)
	if l.retimed { // the timestamps may depend on the rows
		if filled, cause, err := l.Pipeline.AwaitFillers(ctx, l.begunAt, s.deadline); !filled {
			s.cause = cause
			return err
		}
	}
	for done := false; !done; {
		var err error
		if done, err = l.read(ctx, s.deadline); err != nil || !done && time.Now().After(s.deadline) {
			return err
		}
	}
	if l.scanner.isDone() { // else the rest is in an open transaction, is not durable or has not been copied
		l.beyond = l.pending
	}
	l.reading.Store(false)
	s.ready = true
	return nil
}

// begin gives the scanner a new end, unless that cannot raise the bound.
func (l *lookahead) begin(ctx context.Context) bool {
	l.dropBefore(l.position())
	if len(l.minima) == 0 {
		l.beyond = 0
	} else if l.minima[0].at < l.beyond {
		return false
	}
	if !aligns(&l.Partition) && !l.time.ReachesStreamTime(ctx) {
		return false
	}
	writers := l.time.Writers(ctx)
	if !writers.Fed || l.retimed && writers.Stalled { // their watermark says nothing about the new timestamps of their backlog
		return false
	}
	l.scanner.end, l.pending, l.begunAt = writers.End, writers.Time, time.Now()
	return true
}

// peek gives a source in time order the time of its next records. A task that waits for other partitions needs it.
func (l *lookahead) peek(ctx context.Context, deadline time.Time) (err error) {
	l.dropBefore(l.position())
	if len(l.minima) > 0 || !l.applies() || !aligns(&l.Partition) {
		return nil
	}
	if writers := l.time.Writers(ctx); !writers.Fed {
		l.scanner.end = writers.End
		_, err = l.read(ctx, deadline)
		if len(l.minima) > 0 {
			l.beyond = l.minima[0].at
		}
		l.scanner.end = l.scanner.next
	}
	return err
}

// previews reports whether the scanner needs the timestamps of outputs. Stateful stages cannot run ahead of their task.
func (l *lookahead) previews() bool { return !l.Stateful() && l.time.Retimes() }

// applies reports whether the scanner finds the timestamps that bound describes. Only the first output of a user's module shows
// whether it sets them. A tail needs no scanner, because backpressure limits its backlog.
func (l *lookahead) applies() bool {
	undecided := !l.retimed && !l.Stateful() && l.Pipeline.Partitioning().OwnModule && l.time.Reached().Output == streamtime.Unknown
	return !l.Meta.IsTail() && !l.Backfills() && !l.Meta.OnRows() && l.retimed == l.previews() && !undecided
}

func (l *lookahead) read(ctx context.Context, deadline time.Time) (done bool, err error) {
	if l.retimed {
		if err := l.preparePreview(ctx); err != nil {
			return false, err
		}
	}
	least := int64(math.MaxInt64)
	note := func(timestamp int64) { least = min(least, timestamp) }
	done, err = l.scanner.read(ctx, deadline, func(x *transform.Transformer, _ int64) (bool, error) {
		if l.retimed {
			return true, l.runPreview(ctx, x, note)
		}
		for _, r := range x.All() {
			note(r.Timestamp)
		}
		return true, nil
	})
	if err == nil && least != math.MaxInt64 {
		l.add(minimum{least, l.scanner.next})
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

// bound implements Gate.Bound.
func (l *lookahead) bound() int64 {
	l.dropBefore(l.position())
	if len(l.minima) == 0 || !l.applies() {
		return 0
	}
	at := min(l.minima[0].at, l.beyond)
	if written := l.time.Reached().Output; l.retimed && written != streamtime.Unknown {
		at = min(at, written) // a record that fails now can pass once its stage is corrected
	}
	if 0 < at && at <= l.time.Graph().Present() {
		return at
	}
	return 0
}

// preparePreview must precede the runs for a fetch.
func (l *lookahead) preparePreview(ctx context.Context) error {
	if l.preview == nil {
		spec := step.PipelineSpec(l.Meta, l.Meta.Version)
		spec.Trial = true
		l.preview = l.Loader.Load(ctx, spec)
	}
	if err := l.preview.Err(); err != nil {
		l.releasePreview()
		return err
	}
	return l.preview.SyncTables(ctx)
}

// runPreview notes the timestamps of the outputs of the batch at hand, apart from dead letters.
func (l *lookahead) runPreview(ctx context.Context, x *transform.Transformer, note func(timestamp int64)) error {
	in := transform.Input{Topic: l.Meta.Topic, Partition: l.Number, Place: abi.PlaceDerivation, Trial: new(engine.Trial)}
	for x.Next() {
		if err := x.Run(ctx, l.preview, in); err != nil {
			return err
		}
		for _, e := range x.Result.Own {
			note(e.Timestamp)
		}
		for _, e := range x.Result.Routed {
			if x.Result.Verdicts[e.Source].Message == "" {
				note(e.Timestamp)
			}
		}
	}
	return nil
}

func (l *lookahead) releasePreview() {
	l.preview.Release()
	l.preview = nil
}
