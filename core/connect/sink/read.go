package sink

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/wasmill/wasmill/core/record"
)

// minRead is the least memory that one scan may fill.
const minRead = 64 << 10

// reportWaitAfter is how long a task waits for memory before its status says so.
const reportWaitAfter = 10 * time.Second

var errNoMemory = errors.New("other sinks hold the memory that the next record needs; " +
	"repair or pause the failing sinks, or raise the broker's --memory-limit or --max-in-flight-bytes")

// read keeps the window filled until ctx ends or the sink must halt.
func (s *session) read(ctx context.Context) error {
	reading := s.failures.NewActivity(firstPause)
	defer reading.Clear()
	for ctx.Err() == nil {
		err := s.fill(ctx)
		if halt, ok := errors.AsType[*Halt](err); ok {
			reading.Clear()
			if s.window.awaitDrained(ctx) { // the earlier records are delivered first
				return halt
			}
			continue
		}
		if err == nil {
			reading.Clear()
		} else if ctx.Err() == nil {
			reading.Fail(fmt.Errorf("partition %d: %w", s.number, err))
			reading.Pause(ctx, nil)
		}
	}
	return context.Cause(ctx)
}

// fill adds one scan to the window. It holds no memory while it waits for room or for records.
func (s *session) fill(ctx context.Context) (err error) {
	limit := s.taskMemory()
	want := min(limit/2, 2*int64(s.window.batchBytes))
	c := collector{session: s}
	if c.room, err = s.window.awaitRoom(ctx, limit-want); err != nil {
		return err
	}
	s.skipDeleted()
	unread := s.window.unread()
	if s.window.empty() && unread[0].from >= s.source.Bounds().HighWatermark {
		s.noteProgress()
	}
	if arrived, err := s.awaitRecords(ctx, unread[0].from); !arrived {
		return err
	}
	if c.lease, err = s.acquire(ctx, max(s.nextWeight, entryBytes), max(want, s.nextWeight, s.lastWeight)); err != nil {
		return err
	}
	s.nextWeight = 0
	c.preparation = s.beginPreparation(ctx)
	next, err := s.source.Scan(ctx, Scan{
		From: unread[0].from, MaxBytes: int(min(want/2, s.bytesFor(c.room.records))), Wants: unread.contains, Visit: c.visit,
		Identify: func(stored *record.Record) { c.digest = DigestOf(stored) },
	})
	c.preparation.Close()
	c.lease.Release(c.lease.Bytes() - c.weight)
	s.window.admit(c.entries, c.filtered, next)
	s.Counters.Filtered.Add(c.filtered)
	switch {
	case c.err != nil:
		return c.err
	case err != nil && s.skipDeleted():
		return nil
	}
	return err
}

// awaitRecords waits for the record at an offset. It returns false without an error if a backlog must be read first.
func (s *session) awaitRecords(ctx context.Context, offset int64) (arrived bool, _ error) {
	waiting, cancel := context.WithCancel(ctx)
	defer cancel()
	if !s.window.watchBacklogs(cancel) {
		return false, nil
	}
	err := s.source.Await(waiting, offset)
	if waiting.Err() != nil {
		return false, context.Cause(ctx)
	}
	return err == nil, err
}

// bytesFor estimates how much of the log a number of records occupy. The next scan would read the rest of a longer read again.
func (s *session) bytesFor(records int) int64 {
	const framing, least = 16, 1 << 20
	return max(int64(records)*((s.lastWeight-entryBytes)/2+framing), least)
}

// acquire waits for the memory of a scan.
func (s *session) acquire(ctx context.Context, least, want int64) (*Lease, error) {
	s.awaitsMemory.Store(new(time.Now()))
	defer s.awaitsMemory.Store(nil)
	return s.Memory.Acquire(ctx, least, want)
}

// lackOfMemory reports a long wait for memory, unless the sink's own records are the reason.
func (s *session) lackOfMemory() error {
	if since := s.awaitsMemory.Load(); since == nil || time.Since(*since) < reportWaitAfter || s.Memory.Held() > 0 {
		return nil
	}
	return fmt.Errorf("partition %d: %w", s.number, errNoMemory)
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
	room        room
	lease       *Lease
	preparation Preparation

	digest           uint64 // of the record that is visited next
	entries          []*entry
	weight, filtered int64
	err              error // why the scan has ended early
}

func (c *collector) visit(offset int64, r *record.Record, failure *Refusal) bool {
	switch {
	case len(c.entries) == c.room.records, offset >= c.room.end:
		return false
	case failure != nil && c.Spec.DeadLetterTopic == "" && !c.skips(offset):
		c.err = SuggestSkip(Haltf("partition %d, offset %d: %s; correct the view or set a dead-letter topic, then resume the sink",
			c.number, offset, failure.Reason), c.Name, c.number, offset)
		return false
	case failure != nil:
		r = &record.Record{}
	case r == nil:
		c.filtered++
		return true
	}
	var prepared Prepared
	refusal := failure
	if failure == nil {
		var err error
		prepared, err = c.preparation.Prepare(r)
		if refusal, _ = errors.AsType[*Refusal](err); err != nil && refusal == nil && c.skips(offset) {
			refusal = refusalFor(err, "a user has skipped the record")
		} else if err != nil && refusal == nil {
			c.err = fmt.Errorf("offset %d: %w", offset, err)
			return false
		}
	}
	weight := weightOf(r, prepared)
	if c.weight+weight > c.lease.Bytes() { // the next scan reads it again
		c.nextWeight = weight
		return false
	}
	e := newEntry(c.number, offset, r, prepared)
	e.refusal, e.withheld, e.lease = refusal, failure != nil, c.lease
	if c.digests.covers(offset) {
		e.Digest = c.digest
	}
	if offset < c.inherited.end {
		e.InDoubt = c.inherited.at
	}
	c.entries, c.weight, c.lastWeight = append(c.entries, e), c.weight+weight, weight
	return true
}
