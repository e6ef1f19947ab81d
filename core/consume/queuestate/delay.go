package queuestate

import (
	"cmp"
	"math"
	"slices"
)

const (
	// InvalidDue is the Timer.Due of a record whose due time is malformed or excessive. Such a record fails in the
	// queue and not at its write, because a topic does not know its queues.
	InvalidDue = math.MaxInt64
	// MaxTimers is the number of timers at which a queue must stop reading records that need another.
	MaxTimers = 5_000_000
	// MaxRelease is the maximum number of records that one Release makes pending.
	MaxRelease = 1000
)

// Undelivered reports whether the next delivery of a record is its first. The due time of such a record must be checked on
// every read, because the view or the due header may have changed since the last.
func (q *Queue) Undelivered(p Place) bool {
	s, ok := q.pending.get(p)
	return ok && s.undelivered() || p.Offset >= q.next[p.Partition]
}

func (s status) undelivered() bool { return s.State == available && s.Deliveries == 0 }

// keepsTimer reports whether a record waits outside the pending records. Otherwise it becomes a dead letter.
func (q *Queue) keepsTimer(t Timer) bool { return t.Due != InvalidDue || q.DeadLetterTopic == "" }

// delay applies the due times of a scan to its pending records, and stores the timers of those and of the unread ones.
func (q *Queue) delay(scan Scan, unread []Timer) {
	all := unread
	for _, t := range scan.Delayed {
		p := Place{scan.Partition, t.Offset}
		switch s, ok := q.pending.get(p); {
		case !ok || !s.undelivered():
		case q.keepsTimer(t):
			q.pending.remove(p)
			all = append(all, t)
		default:
			q.pending.set(p, status{State: dead})
		}
	}
	var delayed, invalid []Timer
	for _, t := range all {
		if t.Due == InvalidDue {
			invalid = append(invalid, Timer{Offset: t.Offset, Due: q.revision + 1})
		} else {
			delayed = append(delayed, t)
		}
	}
	q.delayed.add(scan.Partition, delayed)
	q.invalid.add(scan.Partition, invalid)
}

// retryInvalid has the records with an invalid due time read again.
func (q *Queue) retryInvalid() {
	if len(q.invalid) > 0 {
		q.revision++
	}
}

// dueChunk is a chunk with a timer that has expired.
type dueChunk struct {
	*chunk
	in    *timers
	clock int64 // the time, or the queue's revision for invalid records
}

// releasable returns the chunks from which Release may take records, and how many it may take from each partition.
//
// Released records fill at most half of MaxPending, so that a million jobs that become due together leave room for new
// ones. Each partition has its own share, so that an unavailable partition delays no other.
func (q *Queue) releasable(now int64) (due []dueChunk, quotas map[int32]int64) {
	if !q.hasTimers() || q.Room() == 0 {
		return nil, nil
	}
	share := max(1, min(MaxRelease, q.MaxPending/2/int64(max(1, q.Source.Partitions))))
	quotas = map[int32]int64{}
	for _, set := range []dueChunk{{in: &q.delayed, clock: now}, {in: &q.invalid, clock: q.revision}} {
		for _, c := range *set.in {
			if c.earliest > set.clock {
				continue
			}
			if _, known := quotas[c.Partition]; !known {
				quotas[c.Partition] = share - q.countReady(c.Partition, now)
			}
			if 2*quotas[c.Partition] > share { // a smaller release is not worth a write
				due = append(due, dueChunk{c, set.in, set.clock})
			}
		}
	}
	return due, quotas
}

// countReady returns the number of pending records in a partition that await their first delivery.
func (q *Queue) countReady(partition int32, now int64) (n int64) {
	for _, s := range q.pending.overlapping(Range{partition, 0, math.MaxInt64}) {
		if s.undelivered() && s.Until <= now {
			n += s.len()
		}
	}
	return n
}

// CanRelease reports whether Release would change the queue.
func (q *Queue) CanRelease(now int64) bool {
	due, _ := q.releasable(now)
	return len(due) > 0
}

// Release makes some delayed records available whose due time has come, beginning with the chunk that has waited longest.
func (q *Queue) Release(now int64) {
	due, quotas := q.releasable(now)
	slices.SortStableFunc(due, func(a, b dueChunk) int { return cmp.Compare(a.earliest, b.earliest) })
	room := min(q.Room(), MaxRelease)
	for _, c := range due {
		if room == 0 || quotas[c.Partition] == 0 {
			continue
		}
		c.in.edit(c.Range, func(all []Timer) []Timer {
			return slices.DeleteFunc(all, func(t Timer) bool {
				if t.Due > c.clock || room == 0 || quotas[c.Partition] == 0 {
					return false
				}
				room--
				quotas[c.Partition]--
				// Until keeps the record from a later coordinator whose clock is behind.
				q.pending.set(Place{c.Partition, t.Offset}, status{State: available, Until: now})
				return true
			})
		})
	}
}

func (q *Queue) hasTimers() bool { return len(q.delayed)+len(q.invalid) > 0 }

// Timers returns the number of records that wait outside the pending records.
func (q *Queue) Timers() (n int64) {
	for _, set := range []timers{q.delayed, q.invalid} {
		for _, c := range set {
			n += c.count
		}
	}
	return n
}

// Delays summarizes the records with a due time.
type Delays struct {
	Waiting   int64 `json:"waiting,omitempty"`    // for their due time
	LongestMS int64 `json:"longest_ms,omitempty"` // no waiting record is due later than this after its timestamp
	Invalid   int64 `json:"invalid,omitempty"`    // kept because there is no dead-letter topic
	Deleted   int64 `json:"deleted,omitempty"`    // by Trim, since the queue was created
}

// Delays returns the summary for all partitions.
func (q *Queue) Delays(now int64) Delays {
	d := Delays{Deleted: q.losses.Deleted}
	for partition := range q.Source.Partitions {
		_, waiting := q.delayed.countDue(partition, now)
		_, invalid := q.invalid.countDue(partition, q.revision)
		d.Waiting, d.Invalid = d.Waiting+waiting, d.Invalid+invalid
	}
	for _, c := range q.delayed {
		if c.latest > now {
			d.LongestMS = max(d.LongestMS, c.longest)
		}
	}
	return d
}
