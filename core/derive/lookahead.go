package derive

import (
	"context"
	"math"
	"sync/atomic"
	"time"

	"github.com/wasmill/wasmill/core/internal/transforms/streamtime"
	"github.com/wasmill/wasmill/core/record"
)

// lookahead gives a head of several inputs a watermark within its backlog. A source that derivations fill is not in time order,
// and their watermark holds only at its end, so the tail would store the whole backlog. The task therefore reads the timestamps
// of the backlog first.
type lookahead struct {
	reading atomic.Bool // the task waits for the reader
	reader  backlogReader
	// pending is the writers' watermark, which holds from the reader's end on. beyond is the last one that the reader has reached.
	pending, beyond int64
	// minima covers the records from the task's position to the reader's. Its timestamps and ends increase.
	minima []minimum
}

// minimum is the least timestamp of the records from the previous minimum on. One of them is before the offset end.
type minimum struct{ at, end int64 }

// reset must follow a change of the task's position other than by reading.
func (l *lookahead) reset() {
	l.reading.Store(false)
	l.reader, l.beyond, l.minima = backlogReader{}, 0, nil
}

// admits returns false, after a bounded time, until the task has read ahead. next is the offset after its fetch.
func (l *lookahead) admits(ctx context.Context, t *task, next int64, until time.Time) (open bool, err error) {
	if next >= t.source.DurableEnd() || !l.applies(t) || l.reader.isDone(t) && !l.begin(ctx, t) {
		l.reading.Store(false)
		return true, nil
	}
	l.reading.Store(true)
	for done := false; !done; {
		if done, err = l.read(ctx, t, until); err != nil || !done && time.Now().After(until) {
			return false, err
		}
	}
	if l.reader.isDone(t) { // else the rest is in an open transaction, is not durable or has not been copied
		l.beyond = l.pending
	}
	l.reading.Store(false)
	return true, nil
}

// begin gives the reader a new end, unless that cannot raise the bound.
func (l *lookahead) begin(ctx context.Context, t *task) bool {
	if l.dropBefore(t.next.Load()); len(l.minima) == 0 {
		l.beyond = 0
	} else if l.minima[0].at < l.beyond {
		return false
	}
	watermark, from, fed := l.writers(ctx, t)
	if fed {
		l.reader.end, l.pending = from, watermark
	}
	return fed
}

func (*lookahead) writers(ctx context.Context, t *task) (watermark, from int64, fed bool) {
	of, exists := t.ticker.graph.Upstream(t.meta.ID)
	if !exists {
		return streamtime.Unknown, 0, true
	}
	return t.ticker.tracker.Source(ctx, of, t.number, t.inflow)
}

// peek gives a source in time order the time of its next records. A task that waits for other partitions needs it.
func (l *lookahead) peek(ctx context.Context, t *task, until time.Time) (err error) {
	if l.dropBefore(t.next.Load()); len(l.minima) > 0 || !l.applies(t) {
		return nil
	}
	if _, end, fed := l.writers(ctx, t); !fed {
		l.reader.end = end
		if _, err = l.read(ctx, t, until); len(l.minima) > 0 {
			l.beyond = l.minima[0].at
		}
		l.reader.end = l.reader.next
	}
	return err
}

// applies reports whether the timestamps of the source are those of the head's outputs.
func (l *lookahead) applies(t *task) bool {
	mayShift := t.pipeline.TimeTraits().SetsTimestamps || t.pipeline.Partitioning().OwnModule && t.lane.Output == streamtime.Unknown
	return t.gate.alignment.aligns(t) && !t.lane.Shifted && !mayShift
}

func (l *lookahead) read(ctx context.Context, t *task, until time.Time) (done bool, err error) {
	least := int64(math.MaxInt64)
	done, err = l.reader.step(ctx, t, until, func(records []record.Record, _ int64) error {
		for i := range records {
			least = min(least, records[i].Timestamp)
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

// bound returns the least timestamp that the task can still write, or 0 if it is not known.
func (l *lookahead) bound(t *task) int64 {
	if l.dropBefore(t.next.Load()); len(l.minima) == 0 || !l.applies(t) {
		return 0
	}
	if at := min(l.minima[0].at, l.beyond); 0 < at && at <= time.Now().UnixMilli() {
		return at
	}
	return 0
}
