package sink

import (
	"context"
	"errors"
	"fmt"

	"github.com/wasmill/wasmill/core/record"
)

// minRead and maxRead bound the memory that one scan fills.
const minRead, maxRead = 64 << 10, 2 << 20

// read keeps the window filled until ctx ends or the sink must halt.
func (s *session) read(ctx context.Context) error {
	reading := s.failures.newRetry()
	defer reading.clear()
	for ctx.Err() == nil {
		err := s.fill(ctx)
		if halt, ok := errors.AsType[*Halt](err); ok {
			reading.clear()
			_, err = s.window.awaitRoom(ctx, -1) // the earlier records are delivered first
			if err == nil {
				return halt
			}
		}
		if err == nil {
			reading.clear()
		} else if ctx.Err() == nil {
			reading.fail(fmt.Errorf("partition %d: %w", s.number, err))
			reading.pause(ctx, nil)
		}
	}
	return context.Cause(ctx)
}

// fill adds one scan to the window. It holds no memory while it waits for room or for records.
func (s *session) fill(ctx context.Context) (err error) {
	limit := s.taskMemory.Load()
	c := collector{session: s, memory: min(limit/2, maxRead)}
	if c.room, err = s.window.awaitRoom(ctx, limit-c.memory); err != nil {
		return err
	}
	s.skipDeleted()
	unread := s.window.unread()
	if err := s.source.Await(ctx, unread[0].from); err != nil {
		return err
	}
	if err := s.records.acquire(ctx, c.memory); err != nil {
		return err
	}
	next, err := s.source.Scan(ctx, Scan{From: unread[0].from, MaxBytes: int(c.memory / 2), Wants: unread.contains, Visit: c.visit})
	s.records.release(c.memory - c.weight)
	s.window.admit(c.entries, c.filtered, next)
	s.Counters.Filtered.Add(c.filtered)
	switch {
	case c.halt != nil:
		return c.halt
	case err != nil && s.skipDeleted():
		return nil
	}
	return err
}

// skipDeleted moves past the unread records that are no longer in the log, and reports whether there were any.
func (s *session) skipDeleted() bool {
	start := s.source.Bounds().LogStart
	n := s.window.skipTo(start)
	if n > 0 {
		s.Counters.Skipped.Add(n)
		s.Logger.Warn("retention or a purge deleted records before a sink delivered them",
			"partition", s.number, "log_start_offset", start, "records", n)
	}
	return n > 0
}

// collector copies the records of one scan.
type collector struct {
	*session
	room   int
	memory int64

	entries          []*entry
	weight, filtered int64
	halt             error
}

func (c *collector) visit(offset int64, r *record.Record, failure *Refusal) bool {
	switch {
	case len(c.entries) == c.room || c.weight >= c.memory:
		return false
	case failure != nil && c.Spec.DeadLetterTopic == "":
		c.halt = Haltf("partition %d, offset %d: %s; correct the view or set a dead-letter topic, then resume the sink",
			c.number, offset, failure.Reason)
		return false
	case failure != nil:
		r = &record.Record{}
	case r == nil:
		c.filtered++
		return true
	}
	e := newEntry(c.number, offset, r)
	e.failure = failure
	c.entries, c.weight = append(c.entries, e), c.weight+e.weight()
	return true
}
