package log

import (
	"errors"
	"sync/atomic"
	"time"
)

// Waiting is the first record of a range that waits for something. Its zero value means that the range is empty.
type Waiting struct {
	AppendedAt time.Time // zero if unknown
	SegmentEnd int64     // the offset after the record's segment
}

// FirstUncompacted describes the first record that compaction has not compared with the records before it.
func FirstUncompacted(l *Log) (Waiting, error) {
	segments := l.segmentList.state.Load().segments
	dirty, from := firstDirty(segments)
	return l.reader.waitingFrom(segments[dirty:], from)
}

// CleanEnd returns the offset before which compaction may have removed superseded records. A purge does not raise it above the
// log start offset.
func CleanEnd(l *Log) (offset int64) {
	st := l.segmentList.state.Load()
	for _, s := range st.segments[:st.compacted()] {
		offset = max(offset, s.compaction.clean)
	}
	return offset
}

// FirstRetained describes the first record at or after an offset, which must not be before the log start offset.
func FirstRetained(l *Log, offset int64) (Waiting, error) {
	return l.reader.waitingFrom(l.segmentList.state.Load().segments, offset)
}

func (rd *reader) waitingFrom(segments []*segment, offset int64) (Waiting, error) {
	for _, s := range segments {
		end, first := s.tail.Load().nextOffset, max(offset, s.baseOffset)
		if end <= first {
			continue
		}
		appended, err := rd.appendedAt(s, first, new(atomic.Int64))
		if errors.Is(err, errSegmentDropped) {
			return Waiting{}, nil
		}
		if err != nil && s.compacted { // it may have no entry left from that offset on
			appended, err = s.compaction.lastAppended, nil
		}
		if err != nil || appended == noAppendedAt {
			return Waiting{SegmentEnd: end}, err
		}
		return Waiting{AppendedAt: appendedAtTime(appended), SegmentEnd: end}, nil
	}
	return Waiting{}, nil
}
