package log

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/wasmill/wasmill/core/record"
)

// Purged describes a first segment that begins before the log start offset.
type Purged struct {
	Sequence  uint64 // of the segment
	EndOffset int64
	LastIndex uint64
}

// Purged reports whether the first segment may still hold records before the log start offset; see ErasePurged.
func (sl *segmentList) Purged() (Purged, bool) {
	st := sl.state.Load()
	if len(st.segments) == 0 {
		return Purged{}, false
	}
	s := st.segments[0]
	tail := s.tail.Load()
	return Purged{Sequence: s.sequence, EndOffset: tail.nextOffset, LastIndex: tail.lastIndex},
		max(s.baseOffset, s.freeBelow.Load()) < st.startOffset
}

// ErasePurged replaces the first segment by a compacted one without the records before the log start offset. It keeps all
// other committed records. The segment must qualify for Compact, and ErasePurged has the same rules of use. It ignores the options
// for keys and tombstones.
func (l *Log) ErasePurged(o Compaction) (Compacted, error) {
	c := l.newCompactor(o)
	err := c.erasePurged()
	if err != nil && !errors.Is(err, errOvertaken) && !errors.Is(err, errSegmentDropped) {
		return c.done, fmt.Errorf("erase purged records: %w", err)
	}
	return c.done, nil
}

func (c *compactor) erasePurged() error {
	st := c.list.state.Load()
	first, err := c.old(st.segments[:min(1, st.droppable(c.SafeIndex))])
	if err != nil || len(first) == 0 {
		return err
	}
	s := first[0]
	c.start, c.clean, c.onlyPurged, c.unread = st.startOffset, s.baseOffset, true, true
	if s.compacted {
		c.clean = s.compaction.clean
	}
	holds, err := c.holdsPurged(s)
	if err != nil {
		return err
	}
	if !holds {
		s.freeBelow.Store(c.start)
		return nil
	}
	return c.rewrite(first)
}

// errFound ends a walk over a segment's entries.
var errFound = errors.New("found")

// holdsPurged reports whether a segment has a record before the log start offset. Its first batch decides.
func (c *compactor) holdsPurged(s *segment) (holds bool, err error) {
	err = c.entries(s, 0, func(_ *frameHeader, data []byte) error {
		for b, err := range record.All(data) {
			if err == nil {
				var removed int
				_, removed, err = c.appendUnpurged(nil, b)
				holds = removed > 0
			}
			return cmp.Or(err, errFound)
		}
		return nil
	})
	if errors.Is(err, errFound) {
		err = nil
	}
	return holds, err
}

// appendUnpurged appends the part of a batch from the log start offset on. A batch that cannot be read stays whole.
func (c *compactor) appendUnpurged(dst []byte, b record.Batch) (out []byte, removed int, err error) {
	if b.LastOffset() < c.start || !b.IsControl() && c.hides(b) { // a compacted segment has no aborted records
		return dst, int(b.Count()), nil
	}
	if b.BaseOffset() < c.start {
		if _, err := c.filter.Decode(b); err == nil {
			return c.filter.Append(dst, func(r *record.Record) bool { return b.BaseOffset()+int64(r.OffsetDelta) >= c.start })
		}
	}
	return append(dst, b...), 0, nil
}
