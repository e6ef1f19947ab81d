package queues

import (
	"bytes"
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/wasmill/wasmill/core/consume/queuestate"
	"github.com/wasmill/wasmill/core/consume/statebudget"
	"github.com/wasmill/wasmill/core/guard/admission"
	"github.com/wasmill/wasmill/core/record"
)

const (
	// A read is sized for records like the last ones, or of usualRecordBytes, within these bounds. The upper one also bounds what is kept of it.
	minReadBytes, maxReadBytes = 64 << 10, 4 << 20
	usualRecordBytes           = 2 << 10
	// maxPassed bounds the records that a read passes over between those that it wants.
	maxPassed = 1 << 16
	// topUpWait bounds the second read of a selection.
	topUpWait = 100 * time.Millisecond
	// arenaBytes bounds the allocations that hold the keys and values of several records.
	arenaBytes = 16 << 10
	// maxSpareRecords bounds the lists that are reused, because they are outside the memory budget between selections.
	maxSpareRecords = 4096
	// headerBytes is the memory of a record.RecordHeader, which may take two bytes in a batch.
	headerBytes = 48
	// viewRetry is how long a record that the view rejected or failed on waits, unless the view changes. Each failure
	// costs a module instance.
	viewRetry = time.Minute
)

// selection is the records with some needs that one read of a queue's topic has found.
type selection struct {
	queue *queuestate.Queue // as it was before the read
	now   int64
	needs []queuestate.Need
	limit int // of records
	bytes int // that may still be taken; the first record may have more

	recordBytes int    // the expected size of a record; 0 if unknown
	copied      int    // the footprint of the records
	arena       []byte // the copies are appended to it

	rule     dueRule
	skipping bool // the previous read found only delayed records
	// onReady, unless nil, is called instead of selecting a record, and the read ends before that record.
	onReady func(queuestate.Place)

	state  *statebudget.Account
	memory *admission.Budget
	held   int64 // of memory, until release

	records    []selected
	spare      *[]selected                  // from spareRecords; nil before the first record
	offered    int                          // records that lease has passed
	blocked    []queuestate.Place           // records that the view rejected or failed on
	reads      []Read                       // those that have come anywhere
	delayed    map[int32][]queuestate.Timer // by partition
	timersFull bool                         // the read ended at a delayed record for which the queue has no room

	room, added, passed int64 // records that may become pending, that will, and that were skipped
	timers, addedTimers int64 // that the queue has, and will get
	refusal             error // why the read ended
}

// selected is a copy of a record.
type selected struct {
	queuestate.Place
	record record.Record
	need   queuestate.Need
}

var spareRecords = sync.Pool{New: func() any { return new([]selected) }}

// read fills the selection. Its error is that of the first range that failed; the others count nevertheless.
func (s *selection) read(ctx context.Context, topics Topics, ranges []queuestate.Range) error {
	s.room = s.queue.Room()
	rest, err := s.readOnce(ctx, topics, ranges)
	if err == nil && len(rest) > 0 && s.short() && !s.slow() {
		s.topUp(ctx, topics, rest)
	}
	return err
}

// short reports whether the selection has records and room for more. Batches that begin with delivered records cause that.
func (s *selection) short() bool { return len(s.records) > 0 && !s.full() && s.added < s.room }

// slow reports whether a view or skipped records made the read take long, so that a second one would delay the consumer.
func (s *selection) slow() bool { return s.passed > 0 || s.delayed != nil || s.queue.Source.View != 0 }

// topUp reads a second time. The selection already holds records and their memory, so it waits only briefly for more.
func (s *selection) topUp(ctx context.Context, topics Topics, ranges []queuestate.Range) {
	ctx, cancel := context.WithTimeout(ctx, topUpWait)
	defer cancel()
	first := len(s.reads)
	_, _ = s.readOnce(ctx, topics, ranges) // the next round reports an error that persists
	// A new leader has validated only the stored position, not the first read. The next round repeats the validation.
	kept := slices.DeleteFunc(s.reads[first:], func(r Read) bool { return r.LeaderEpoch != 0 || r.Truncated })
	s.reads = s.reads[:first+len(kept)]
}

// readOnce returns the ranges that have further records.
func (s *selection) readOnce(ctx context.Context, topics Topics, ranges []queuestate.Range) (rest []queuestate.Range, _ error) {
	if len(ranges) == 0 {
		return nil, nil
	}
	readBytes := max((s.limit-len(s.records))*cmp.Or(s.recordBytes, usualRecordBytes), minReadBytes)
	if s.skipping {
		readBytes = max(readBytes, skipBytes)
	}
	reads, err := topics.Read(ctx, s.queue, ranges, min(readBytes, s.bytes), s.visit)
	for i, r := range reads {
		if r.More {
			rest = append(rest, queuestate.Range{Partition: r.Partition, From: r.To, To: ranges[i].To})
		}
		if err = cmp.Or(err, r.Err); r.To != r.From || r.LeaderEpoch != 0 {
			r.Delayed = s.delayedIn(r.Range)
			s.reads = append(s.reads, r)
		}
	}
	return rest, cmp.Or(err, s.refusal)
}

func (s *selection) full() bool { return len(s.records) >= s.limit || s.bytes <= 0 }

// visit is the Visit of a read.
func (s *selection) visit(p queuestate.Place, r *record.Record, fetched int64) bool {
	need := s.queue.Need(p, s.now)
	switch {
	case s.full() || need == queuestate.FirstDelivery && s.added == s.room:
		return false
	case !slices.Contains(s.needs, need):
		s.passed++
		return s.passed < maxPassed
	case r == nil:
		if !s.reserve(need) {
			return false
		}
		s.blocked = append(s.blocked, p)
		return true
	case s.rule.header != "" && s.queue.Undelivered(p):
		if t, _ := s.rule.timer(p.Offset, r, s.now); t.Due > s.now { // the dead letter gives the reason for an invalid time
			return s.delay(p, t, need)
		}
	}
	if s.onReady != nil {
		s.onReady(p)
		return false
	}
	if !s.reserve(need) {
		return false
	}
	var taken int64
	size := footprint(r)
	if taken, s.refusal = s.memory.Grow(fetched+s.held, int64(size)); s.refusal != nil {
		return false
	}
	if s.spare == nil {
		s.spare = spareRecords.Get().(*[]selected)
		s.records = *s.spare
	}
	s.held, s.bytes, s.copied = s.held+taken, s.bytes-size, s.copied+size
	s.records = append(s.records, selected{p, s.clone(r), need})
	return true
}

// reserve counts an unread record as pending, and reports whether the state budget has room for it.
func (s *selection) reserve(need queuestate.Need) bool {
	if need != queuestate.FirstDelivery {
		return true
	}
	if s.refusal = s.admit(s.added + 1); s.refusal != nil {
		return false
	}
	s.added++
	return true
}

// delay notes a record that is not due, and reports whether the read continues. A pending record always gets its timer,
// which is smaller than its span.
func (s *selection) delay(p queuestate.Place, t queuestate.Timer, need queuestate.Need) bool {
	switch {
	case s.addedTimers == maxPassed:
		return false
	case t.Due == queuestate.InvalidDue && s.queue.DeadLetterTopic != "":
		if !s.reserve(need) {
			return false
		}
	case need == queuestate.FirstDelivery && !admitsTimers(s.state, s.timers, s.addedTimers+1):
		s.timersFull = true
		return false
	}
	if s.delayed == nil {
		s.delayed = map[int32][]queuestate.Timer{}
	}
	s.delayed[p.Partition] = append(s.delayed[p.Partition], t)
	s.addedTimers++
	return true
}

// delayedIn returns the timers that the read of a range has found. The ranges of a read do not overlap.
func (s *selection) delayedIn(r queuestate.Range) []queuestate.Timer {
	return slices.DeleteFunc(slices.Clone(s.delayed[r.Partition]), func(t queuestate.Timer) bool { return t.Offset < r.From || t.Offset >= r.To })
}

// admit checks that the state budget has room for more pending records.
func (s *selection) admit(records int64) error {
	return s.state.AdmitGrowth("receive", records*queuestate.PendingBytes)
}

// release gives back the memory of the records. It is idempotent.
func (s *selection) release() {
	s.memory.Release(s.held)
	if s.spare != nil && cap(s.records) <= maxSpareRecords {
		clear(s.records)
		*s.spare = s.records[:0]
		spareRecords.Put(s.spare)
	}
	s.held, s.records, s.spare = 0, nil, nil
}

// footprint is about how many bytes a copy of a record takes.
func footprint(r *record.Record) int { return record.SizeAlone(r) + len(r.Headers)*headerBytes }

// observe tells the queue, as it is by now, what was read. It reports false if that reads another topic or due header.
func (s *selection) observe(q *queuestate.Queue, now int64) bool {
	if q.Topic != s.queue.Topic || q.Source.ID != s.queue.Source.ID || q.Source.View != s.queue.Source.View ||
		q.DueHeader != s.queue.DueHeader {
		return false
	}
	// Dead letters are read concurrently with deliveries. A read is void if the other one has changed the epoch, and
	// a validation is void if the other one has moved the position.
	for _, r := range s.reads {
		before, after := s.queue.Position(r.Partition), q.Position(r.Partition)
		if before.LeaderEpoch != after.LeaderEpoch || r.LeaderEpoch != 0 && before != after {
			return false
		}
	}
	for _, r := range s.reads {
		q.SetLeaderEpoch(r.Partition, r.LeaderEpoch)
		switch end := (queuestate.Place{Partition: r.Partition, Offset: r.To}); {
		case r.Truncated:
			q.Truncate(end)
		case r.Deleted:
			q.Lose(end, now)
		default:
			q.Observe(r.Scan, now)
		}
	}
	for _, p := range s.blocked {
		q.Block(p, now, now+viewRetry.Milliseconds())
	}
	return true
}

func (s *selection) clone(r *record.Record) record.Record {
	own := record.Record{Timestamp: r.Timestamp, Key: s.keep(r.Key), Value: s.keep(r.Value)}
	for _, h := range r.Headers {
		own.Headers = append(own.Headers, record.RecordHeader{Key: s.keep(h.Key), Value: s.keep(h.Value)})
	}
	return own
}

// keep returns a copy of b. Small copies share allocations, which grow with the selection.
func (s *selection) keep(b []byte) []byte {
	if len(b) == 0 || len(b) > arenaBytes/8 {
		return bytes.Clone(b)
	}
	if len(b) > cap(s.arena)-len(s.arena) {
		s.arena = make([]byte, 0, min(s.copied, arenaBytes))
	}
	s.arena = append(s.arena, b...)
	return slices.Clip(s.arena[len(s.arena)-len(b):])
}
