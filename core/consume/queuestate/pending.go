package queuestate

import "slices"

// Block delays a due record that the queue's view rejected or failed on, without counting a delivery. The record is
// due again at retry, or as soon as the view changes.
func (q *Queue) Block(p Place, now, retry int64) {
	if s, ok := q.pending.get(p); ok && s.Until <= now {
		s.Blocked, s.Until = true, retry
		q.pending.set(p, s)
	}
}

func (q *Queue) unblock() {
	for i := range q.pending {
		if s := &q.pending[i]; s.Blocked {
			s.Blocked, s.Until = false, 0
		}
	}
}

// Configure replaces the settings. If it removes the dead-letter topic, records that still wait for their dead letter
// become available with a delivery count of 0 instead of being discarded. Records with an invalid due time are read again.
func (q *Queue) Configure(config Config, now int64) {
	if q.DeadLetterTopic != "" && config.DeadLetterTopic == "" {
		for i := range q.pending {
			if s := &q.pending[i]; s.State == dead || q.exhausted(s.status) && (s.Until <= now || s.Blocked) {
				s.status = status{State: available}
			}
		}
	}
	q.Config = config
	q.retryInvalid()
}

// HasPending reports whether any record is pending or has a timer.
func (q *Queue) HasPending() bool { return len(q.pending) > 0 || q.hasTimers() }

// PendingBefore returns the number of pending records and timers in p's partition with a lower offset.
func (q *Queue) PendingBefore(p Place) (n int64) {
	before := Range{p.Partition, 0, p.Offset}
	n = q.delayed.countIn(before) + q.invalid.countIn(before)
	for _, s := range q.pending.overlapping(before) {
		n += min(s.To, p.Offset) - s.From
	}
	return n
}

// Trim forgets the records before a partition's log start offset, whatever their state, and counts the unfinished ones.
func (q *Queue) Trim(logStart Place) {
	q.losses.Deleted += q.UnfinishedBefore(logStart)
	if q.next[logStart.Partition] < logStart.Offset {
		q.next[logStart.Partition] = logStart.Offset
		delete(q.epochs, logStart.Partition) // it described records that are gone
	}
	for _, set := range []*timers{&q.delayed, &q.invalid} {
		if before := (Range{logStart.Partition, 0, logStart.Offset}); set.countIn(before) > 0 {
			set.cut(before)
		}
	}
	first, _ := q.pending.search(Place{logStart.Partition, 0})
	end, partial := q.pending.search(logStart)
	if partial {
		q.pending[end].From = logStart.Offset
	}
	q.pending = slices.Delete(q.pending, first, end)
}
