package log

import (
	"errors"
	"fmt"
	"sync/atomic"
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
	st := l.state.Load()
	trimmed, err := l.dropBefore(l.expired(st, p, st.droppable(safeIndex)), p.BeforeOffset)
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

// LastIndexBefore returns the last raft index of the sealed segments whose records all lie before an offset, the first
// ones without a gap; 0 if there are none. Retain drops them as soon as a snapshot covers that index.
func (l *Log) LastIndexBefore(offset int64) uint64 {
	st, last := l.state.Load(), uint64(0)
	for _, s := range st.segments[:max(len(st.segments)-1, 0)] {
		tail := s.tail.Load()
		if tail.nextOffset > offset {
			break
		}
		last = tail.lastIndex
	}
	return last
}

// expired counts how many of the first n segments, which are sealed, the retention drops. A segment that stays
// keeps all that follow.
func (l *Log) expired(st *logState, p Retention, n int) int {
	size := int64(0)
	for _, s := range st.segments {
		size += s.tail.Load().size
	}
	for i, s := range st.segments[:n] {
		tail := s.tail.Load()
		tooMuch := p.MaxBytes > 0 && size-tail.size >= p.MaxBytes
		if tail.nextOffset > p.BeforeOffset && !tooMuch && !l.tooOld(s, p) {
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
func (l *Log) tooOld(s *segment, p Retention) bool {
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
	appended, err := l.appendedAt(s, tail.nextOffset-1, &s.lastAppended)
	var damage *CorruptionError
	switch {
	case errors.As(err, &damage):
		return p.passed(noAppendedAt, newest) // what is damaged must not stay for ever
	case err != nil:
		l.o.Logger.Warn("segment not dropped: cannot read its last append time", "file", s.name, "error", err)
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

// appendedAt is when the record at an offset of a segment was appended, in ns since 1970; noAppendedAt if unknown.
// It is read once and kept in known. Without removeMu, the segment may be dropped meanwhile: errSegmentDropped.
func (l *Log) appendedAt(s *segment, offset int64, known *atomic.Int64) (int64, error) {
	if at := known.Load(); at != 0 {
		return at, nil
	}
	o, err := l.open(s)
	if err != nil {
		return 0, err
	}
	defer s.release()
	w := fileWindow{file: o.file, end: o.end.size, buf: make([]byte, indexInterval)}
	var h frameHeader
	for at := o.seekOffset(o.index, offset); h.nextOffset <= offset; at = at.next(&h) {
		b, err := w.view(at.pos, frameHeaderSize)
		if err != nil {
			return 0, fmt.Errorf("read %s at %d: %w", s.name, at.pos, err)
		}
		if err := o.decode(b, at, &h); err != nil {
			return 0, err
		}
	}
	known.Store(h.appendedAt)
	return h.appendedAt, nil
}

// RollExpired seals the active segment when its first record is too old for the retention, or all of them lie before
// BeforeOffset. Retain drops sealed segments only: a partition that gets few records, or none any more, would keep them
// for ever. So a record stays for twice MaxAge at most, and nothing stays of a quiet partition, or of one whose records
// were deleted. The new segment is as large as what it replaces was full.
func (l *Log) RollExpired(p Retention) error {
	l.removeMu.Lock()
	defer l.removeMu.Unlock()
	st := l.state.Load()
	if len(st.segments) == 0 {
		return nil
	}
	s := st.segments[len(st.segments)-1]
	if expired, err := l.activeExpired(s, p); err != nil || !expired {
		return err
	}
	l.mu.Lock()
	defer l.startMaintenance()
	defer l.mu.Unlock()
	if l.active != s { // it was sealed meanwhile
		return nil
	}
	if err := l.sealActiveLocked(); err != nil {
		return fmt.Errorf("seal segment %s: %w", s.name, err)
	}
	return nil
}

// activeExpired reports whether the active segment is to be sealed for the retention: see RollExpired. A record that
// comes meanwhile is sealed with the others, and keeps them.
func (l *Log) activeExpired(s *segment, p Retention) (bool, error) {
	tail := s.tail.Load()
	switch {
	case tail.nextOffset == s.baseOffset:
		return false, nil
	case tail.nextOffset <= p.BeforeOffset:
		return true, nil
	case p.MaxAge <= 0:
		return false, nil
	}
	first, err := l.appendedAt(s, s.baseOffset, &s.firstAppended)
	if err != nil {
		return false, fmt.Errorf("age of segment %s: %w", s.name, err)
	}
	return p.passed(first, tail.maxTimestamp), nil
}

// sealActiveLocked rolls although there is nothing to append. On a full disk a small segment must do, as this makes
// space; without room for that the log stays as it was.
func (l *Log) sealActiveLocked() error {
	if err := l.usableLocked(); err != nil {
		return err
	}
	defer l.noteRoomLocked()
	least, held := int64(FirstSegmentBytes), min(l.active.tail.Load().size, l.segmentBytes.Load())-segmentHeaderSize
	for {
		need := l.reserved.Load() + l.spare()
		if l.next != nil && l.next.capacity >= need+segmentHeaderSize {
			break
		}
		err := l.growNextLocked(l.fitCapacity(least, max(need, held)))
		if errors.Is(err, ErrDiskFull) && held > 0 {
			least, held = 2*segmentHeaderSize, 0
			continue
		}
		if err != nil {
			return err
		}
	}
	if err := l.rollLocked(); err != nil {
		return l.fail(err)
	}
	return nil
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
	l.mu.Lock()
	err := l.usableLocked()
	st := l.state.Load()
	l.mu.Unlock()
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
	if err := l.Sync(); err != nil {
		return Trimmed{}, err
	}
	if err := l.writeStart(logStart{base: base, startOffset: start}); err != nil {
		return Trimmed{}, l.startUncertain(err)
	}
	l.mu.Lock()
	now := *l.state.Load()
	gone := now.segments[:n]
	now.segments, now.base, now.startOffset = now.segments[n:], base, start
	l.state.Store(&now)
	l.maintenance.prepareFailed = l.maintenance.prepareFailed && n == 0
	l.mu.Unlock()
	trimmed.FirstIndex, _ = now.bounds()
	for _, s := range gone {
		trimmed.Bytes += s.tail.Load().size
		l.discard(s, s.name)
	}
	l.keepSpare()
	return trimmed, nil
}

// RetentionOffset returns the offset at which the log would start if everything that the retention allows
// were dropped now, even what snapshots still need. The leader proposes it as the new log start offset, so
// that all replicas agree on it; each then calls Retain with it as BeforeOffset.
func (l *Log) RetentionOffset(p Retention) int64 {
	l.removeMu.Lock() // no segment is dropped while it is asked for its age
	defer l.removeMu.Unlock()
	st := l.state.Load()
	if len(st.segments) == 0 {
		return st.startOffset
	}
	n := l.expired(st, p, len(st.segments)-1)
	return max(st.startOffset, st.segments[n].baseOffset)
}
