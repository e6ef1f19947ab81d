package log

import (
	"errors"
	"fmt"
	"time"
)

// Retention is what a log may drop at its start.
type Retention struct {
	// MaxBytes is how many bytes of frames the log keeps; 0 is no limit.
	MaxBytes int64
	// MaxAge is the greatest age, at Now, of a segment that is kept; 0 is no limit. A segment is as old as its newest
	// record by timestamp, but no older than its last record's arrival, and by that alone if the timestamp is after Now.
	MaxAge time.Duration
	Now    time.Time
	// BeforeOffset is the new log start offset, if it is greater than the present one: earlier records cannot
	// be read any more. Their segments are dropped when all of their records are earlier.
	BeforeOffset int64
	// ArchivedBefore drops the segments that end at or before it, like BeforeOffset. The records of the next segment
	// stay readable.
	ArchivedBefore int64
}

// Trimmed is what Retain did.
type Trimmed struct {
	Segments int
	Bytes    int64
	// StartOffset and FirstIndex are those of the log afterwards.
	StartOffset int64
	FirstIndex  uint64
}

// Retain drops sealed segments from the start of the log as far as the retention allows, but no entry after
// safeIndex, the index up to which a durable snapshot covers the log: raft could not start without it. Durable
// when it returns. Appends and reads go on meanwhile.
func (l *Log) Retain(p Retention, safeIndex uint64) (Trimmed, error) {
	l.removeMu.Lock()
	defer l.removeMu.Unlock()
	st := l.segmentList.state.Load()
	trimmed, err := l.dropBefore(p.expired(&l.reader, st, st.droppable(safeIndex)), p.BeforeOffset)
	if err != nil {
		return trimmed, fmt.Errorf("retain: %w", err)
	}
	return trimmed, nil
}

// droppable counts the sealed segments that hold no entry after an index.
func (st *logState) droppable(index uint64) int {
	n := 0
	for n < len(st.segments)-1 && st.segments[n].tail.Load().lastIndex <= index {
		n++
	}
	return n
}

// expired counts how many of the first n segments, which are sealed, the retention drops. A segment that stays
// keeps all that follow.
func (p Retention) expired(rd *reader, st *logState, n int) int {
	size := int64(0)
	for _, s := range st.segments {
		size += s.tail.Load().size
	}
	for i, s := range st.segments[:n] {
		tail := s.tail.Load()
		tooMuch := p.MaxBytes > 0 && size-tail.size >= p.MaxBytes
		if tail.nextOffset > max(p.BeforeOffset, p.ArchivedBefore) && !tooMuch && !p.tooOld(rd, s) {
			return i
		}
		size -= tail.size
	}
	return n
}

// tooOld reports whether a sealed segment is older than the retention allows. Timestamps are what producers say, and
// a version before this one believed even the max timestamp of a batch: so they cannot make a segment older than
// its last record's arrival, and what lies ahead of the clock says nothing. Usually the timestamp decides and nothing
// is read. A segment without records keeps nothing.
func (p Retention) tooOld(rd *reader, s *segment) bool {
	if p.MaxAge <= 0 {
		return false
	}
	tail := s.tail.Load()
	newest := tail.maxTimestamp
	if newest >= p.oldest().UnixMilli() && newest <= p.Now.UnixMilli() {
		return false
	}
	if tail.nextOffset == s.baseOffset {
		return true
	}
	appended, err := rd.appendedAt(s, tail.nextOffset-1, &s.lastAppended)
	var damage *CorruptionError
	switch {
	case errors.As(err, &damage):
		return p.passed(noAppendedAt, newest) // what is damaged must not stay for ever
	case err != nil:
		rd.files.logger.Warn("segment not dropped: cannot read its last append time", "file", s.name, "error", err)
		return false
	}
	return p.passed(appended, newest)
}

// oldest is the time before which everything is too old.
func (p Retention) oldest() time.Time { return p.Now.Add(-p.MaxAge) }

// passed reports whether what was appended at a time, in ns since 1970, is too old; by the newest timestamp (ms) when
// the time is not known.
func (p Retention) passed(appendedAt, newest int64) bool {
	if appendedAt == noAppendedAt {
		return newest < p.oldest().UnixMilli()
	}
	return appendedAtTime(appendedAt).Before(p.oldest())
}

// RollExpired seals the active segment when its first record is too old for the retention, or lies before
// BeforeOffset. Retain drops sealed segments only: a partition that gets few records, or none any more, would keep them
// for ever. So a record stays for twice MaxAge at most, and nothing stays of a quiet partition, or of one whose records
// were deleted. The new segment is as large as what it replaces was full.
func (l *Log) RollExpired(p Retention) error {
	l.removeMu.Lock()
	defer l.removeMu.Unlock()
	st := l.segmentList.state.Load()
	if len(st.segments) == 0 {
		return nil
	}
	s := st.segments[len(st.segments)-1]
	if expired, err := p.activeExpired(&l.reader, s); err != nil || !expired {
		return err
	}
	l.head.mu.Lock()
	defer l.maintenance.start()
	defer l.head.mu.Unlock()
	if l.head.active != s { // it was sealed meanwhile
		return nil
	}
	if err := l.appender.sealActiveLocked(); err != nil {
		return fmt.Errorf("seal segment %s: %w", s.name, err)
	}
	return nil
}

// activeExpired reports whether the active segment is to be sealed for the retention: see RollExpired. A record that
// comes meanwhile is sealed with the others, and keeps them.
func (p Retention) activeExpired(rd *reader, s *segment) (bool, error) {
	tail := s.tail.Load()
	switch {
	case tail.nextOffset == s.baseOffset:
		return false, nil
	case s.baseOffset < p.BeforeOffset:
		return true, nil
	case p.MaxAge <= 0:
		return false, nil
	}
	first, err := rd.appendedAt(s, s.baseOffset, &s.firstAppended)
	if err != nil {
		return false, fmt.Errorf("age of segment %s: %w", s.name, err)
	}
	return p.passed(first, tail.maxTimestamp), nil
}

// dropBefore drops the first n segments and raises the log start offset to start, or to the log's end. The
// caller holds removeMu, so that the first n segments are the same throughout, while appends add to the end:
// the state is read again before it is replaced.
//
// The log is durable up to its end before the start file is: the entry that asked for the new start is in it, and
// must not be lost while its effect stays.
//
// The start file is durable before anything is dropped. A crash after that leaves files of segments that have left
// the log, which Open removes by their sequence. Only then do readers see the new state, and only then are the
// files discarded: a reader of the old state either has a segment open, which keeps its file from being recycled,
// or gets errSegmentDropped and starts again with the new state.
func (l *Log) dropBefore(n int, start int64) (Trimmed, error) {
	l.head.mu.Lock()
	err := l.head.usableLocked()
	st := l.segmentList.state.Load()
	l.head.mu.Unlock()
	if err != nil {
		return Trimmed{}, err
	}
	base := st.base
	if n > 0 {
		base = st.segments[n].base()
	}
	start = max(st.startOffset, base.offset, min(start, st.tail().nextOffset))
	trimmed := Trimmed{Segments: n, StartOffset: start}
	trimmed.FirstIndex, _ = st.bounds()
	if n == 0 && start == st.startOffset {
		return trimmed, nil
	}
	if err := l.syncer.Sync(); err != nil {
		return Trimmed{}, err
	}
	if err := l.files.writeStart(logStart{base: base, startOffset: start}); err != nil {
		return Trimmed{}, l.head.startUncertain(err)
	}
	l.head.mu.Lock()
	now := *l.segmentList.state.Load()
	gone := now.segments[:n]
	now.segments, now.base, now.startOffset = now.segments[n:], base, start
	l.segmentList.state.Store(&now)
	if n > 0 {
		l.allocator.spaceFreedLocked()
	}
	l.head.mu.Unlock()
	trimmed.FirstIndex, _ = now.bounds()
	for _, s := range gone {
		trimmed.Bytes += s.tail.Load().size
		l.files.discard(s, s.name)
	}
	l.files.keepSpare()
	return trimmed, nil
}

// RetentionOffset returns the offset at which the log would start if everything that the retention allows
// were dropped now, even what snapshots still need. The leader proposes it as the new log start offset, so
// that all replicas agree on it; each then calls Retain with it as BeforeOffset.
func (l *Log) RetentionOffset(p Retention) int64 {
	l.removeMu.Lock() // no segment is dropped while it is asked for its age
	defer l.removeMu.Unlock()
	st := l.segmentList.state.Load()
	if len(st.segments) == 0 {
		return st.startOffset
	}
	n := p.expired(&l.reader, st, len(st.segments)-1)
	return max(st.startOffset, st.segments[n].baseOffset)
}
