package log

import (
	"errors"
	"fmt"
	"math"
	"sort"
	"sync"

	"github.com/hashicorp/raft"
)

// segmentOfIndex returns the segment that holds a raft index within the state's bounds.
func (st *logState) segmentOfIndex(index uint64) *segment {
	i := sort.Search(len(st.segments), func(i int) bool { return st.segments[i].baseIndex > index })
	return st.segments[i-1]
}

// baseEntry is the type of what GetLog returns for the index before the first one. Raft knows no such type.
const baseEntry raft.LogType = 0xff

// GetLog implements raft.LogStore. Data and Extensions belong to the caller. For the index before the first
// one it returns an entry with nothing but index and term, if the term is known. Raft asks for it as for what
// comes before the entries that it sends; but when Retain has dropped it just now, Raft may be about to send it.
// StoreLogs refuses its type: a follower would have an empty entry in place of records. It then gets a snapshot.
//
// Raft remembers its last entry beside the log. After a truncation or Reset, until the next entries are stored,
// which a full disk can delay, it still asks for entries up to the one that was last: it must learn that its
// entry is not the leader's, as it takes an error there for a broken disk and answers nothing any more. So these
// have term 0, which conflicts with every entry of a leader.
//
// For every other index that the log does not hold it returns raft.ErrLogNotFound itself, not wrapped.
func (rd *reader) GetLog(index uint64, out *raft.Log) error {
	_, err := rd.readEntry(index, math.MaxInt, out)
	return err
}

// GetHead is GetLog, but leaves out Data and Extensions if these are more than most bytes, or if it has the rest of the entry
// in memory: whole is false then.
func (rd *reader) GetHead(index uint64, most int, out *raft.Log) (whole bool, err error) {
	st := rd.list.state.Load()
	if first, last := st.bounds(); first != 0 && first <= index && index <= last && !rd.readersClosed.Load() &&
		rd.recent.get(st.segmentOfIndex(index), index, out) {
		return false, nil
	}
	return rd.readEntry(index, most, out)
}

func (rd *reader) readEntry(index uint64, most int, out *raft.Log) (whole bool, err error) {
	err = rd.retrying(func(st *logState) (err error) {
		whole, err = rd.getHead(st, index, most, out)
		return err
	})
	return whole, readError(index, err)
}

// readError adds the index to an error, except to raft.ErrLogNotFound, which raft compares with ==.
func readError(index uint64, err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, raft.ErrLogNotFound):
		return raft.ErrLogNotFound
	}
	return fmt.Errorf("read raft index %d: %w", index, err)
}

func (rd *reader) getHead(st *logState, index uint64, most int, out *raft.Log) (whole bool, err error) {
	if base := st.entries(); index == base.index && base.term != 0 {
		*out = raft.Log{Index: index, Term: base.term, Type: baseEntry}
		return true, nil
	}
	if index > st.tail().lastIndex && index <= rd.list.removedLast.Load() {
		*out = raft.Log{Index: index}
		return true, nil
	}
	var h frameHeader
	s, pos, err := rd.locate(st, index, &h)
	if err != nil {
		return false, err
	}
	defer s.release()
	*out = raft.Log{Index: h.index, Term: h.term, Type: h.kind, AppendedAt: appendedAtTime(h.appendedAt)}
	if int(h.payloadLen()) > most {
		return false, nil
	}
	payload := make([]byte, h.payloadLen())
	if err := readFull(s.file, payload, pos+frameHeaderSize); err != nil {
		return false, fmt.Errorf("read %s at %d: %w", s.name, pos, err)
	}
	ext, data := payload[:h.extLen:h.extLen], payload[h.extLen:]
	if payloadSum(s.seed, ext, data) != h.payloadCRC {
		return false, corrupt(s.name, pos, "%v", errFrameData)
	}
	out.Data, out.Extensions = nilIfEmpty(data), nilIfEmpty(ext)
	return true, nil
}

// BytesAfter is how much the log takes behind the entry with a raft index; all of it if it does not hold that entry.
func (rd *reader) BytesAfter(index uint64) (bytes int64, err error) {
	err = rd.retrying(func(st *logState) error {
		bytes = 0
		first, last := st.bounds()
		if index >= last {
			return nil
		}
		var h frameHeader
		s, pos, err := rd.locate(st, max(index+1, first), &h)
		if err != nil {
			return err
		}
		defer s.release()
		for _, other := range st.segments {
			if other.baseIndex >= s.baseIndex {
				bytes += other.tail.Load().size
			}
		}
		bytes -= pos
		return nil
	})
	return bytes, readError(index, err)
}

// locate opens the segment that holds a raft index and reads the header of the entry's frame, which is at pos.
// The caller releases the segment unless there is an error.
func (rd *reader) locate(st *logState, index uint64, h *frameHeader) (s openSegment, pos int64, err error) {
	if first, last := st.bounds(); first == 0 || index < first || index > last {
		return s, 0, raft.ErrLogNotFound
	}
	if s, err = rd.open(st.segmentOfIndex(index)); err != nil {
		return s, 0, err
	}
	if pos, err = rd.findIndex(s, index, h); err != nil {
		s.release()
	}
	return s, pos, err
}

func nilIfEmpty(b []byte) []byte {
	if len(b) == 0 {
		return nil
	}
	return b
}

// findIndex returns the position of the frame with a raft index, which the segment holds, and its header.
func (rd *reader) findIndex(s openSegment, index uint64, h *frameHeader) (int64, error) {
	at := rd.cursor.advance(s.segment, s.seekIndex(s.index, index), func(at scanStart) bool { return at.index <= index })
	buf := headerBuffers.Get().(*[]byte)
	defer headerBuffers.Put(buf)
	// Far from the target read many headers at once; at the target no more than one.
	size := frameHeaderSize
	if index > at.index {
		size = indexInterval
	}
	w := fileWindow{file: s.file, end: s.end.size, buf: (*buf)[:size]}
	for {
		b, err := w.view(at.pos, frameHeaderSize)
		if err != nil {
			return 0, fmt.Errorf("read %s at %d: %w", s.name, at.pos, err)
		}
		if err := s.decode(b, at, h); err != nil {
			return 0, err
		}
		pos := at.pos
		at = at.next(h)
		if h.index == index {
			rd.cursor.set(s.segment, at)
			return pos, nil
		}
	}
}

var headerBuffers = sync.Pool{New: func() any {
	b := make([]byte, indexInterval)
	return &b
}}
