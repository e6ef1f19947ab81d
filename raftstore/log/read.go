package log

import (
	"errors"
	"fmt"
	"io"
	"sync/atomic"

	"github.com/wasmill/wasmill/raftstore/vfs"
)

// reader reads entries by index and record batches by offset or time. It never takes head.mu, so it does not wait for
// an append. Safe for concurrent use.
type reader struct {
	list  *segmentList
	files *directory

	readersClosed atomic.Bool // set together with head.closed
	cursor        readCursor  // after the last lookup by index, since Raft mostly asks for the next one
	// The consumer of the last read of batches continues where it ended. Others start where it began.
	began, ended readCursor
	recent       recentHeads
}

// retrying runs a read with the present state, and again with a newer one if the read failed because the log
// changed under it:
//
//   - errSegmentDropped: retention, a truncation or Reset dropped a segment of the old state before the read
//     opened it. The new state is stored before segments are dropped, so it differs.
//   - Damage, and the log was truncated meanwhile: new entries may have been written over the frames that the
//     read expected. Without a truncation readable bytes never change, and damage is damage. The state with
//     the greater count is stored before new entries are written, so that it is seen here.
func (rd *reader) retrying(read func(*logState) error) error {
	for {
		if rd.readersClosed.Load() {
			return ErrClosed
		}
		st := rd.list.state.Load()
		err := read(st)
		if err == nil {
			return nil
		}
		now := rd.list.state.Load()
		if errors.Is(err, errSegmentDropped) && now != st {
			continue
		}
		var damage *CorruptionError
		if errors.As(err, &damage) && now.truncations != st.truncations {
			continue
		}
		return err
	}
}

// openSegment is a segment that is being read, with its tail and sparse index of one moment.
type openSegment struct {
	*segment
	file  vfs.File
	end   *segmentTail
	index []indexEntry
}

// open acquires a segment for reading; the caller releases it. The tail is loaded first: if the segment is
// sealed after that, the unsealed tail and the index in it are still right for what they describe.
func (rd *reader) open(s *segment) (openSegment, error) {
	tail := s.tail.Load()
	file, err := s.acquire()
	if err != nil {
		return openSegment{}, err
	}
	o := openSegment{segment: s, file: file, end: tail, index: tail.index}
	if tail.sealed {
		if o.index, err = rd.files.indexOf(s, file, tail); err != nil {
			s.release()
			return openSegment{}, err
		}
		rd.files.cache.touch(s)
	}
	return o, nil
}

// decode decodes the header of the frame at a known place, and checks that it is the expected one.
func (s openSegment) decode(b []byte, at scanStart, h *frameHeader) error {
	if err := h.decode(b, s.seed); err != nil {
		return corrupt(s.name, at.pos, "%v", err)
	}
	if !s.expects(at.index, at.offset, h) {
		return corrupt(s.name, at.pos, "raft index %d, offsets %d to %d, expected %d, %d", h.index, h.baseOffset, h.nextOffset, at.index, at.offset)
	}
	if at.pos+h.size() > s.end.size {
		return corrupt(s.name, at.pos, "%v", errFrameShort)
	}
	return nil
}

func readFull(f io.ReaderAt, b []byte, pos int64) error {
	n, err := f.ReadAt(b, pos)
	if n == len(b) {
		return nil
	}
	if err == nil || errors.Is(err, io.EOF) {
		err = io.ErrUnexpectedEOF
	}
	return err
}

// appendedAt is when the record at an offset of a segment was appended, in ns since 1970; noAppendedAt if unknown.
// It is read once and kept in known. Without removeMu, the segment may be dropped meanwhile: errSegmentDropped.
func (rd *reader) appendedAt(s *segment, offset int64, known *atomic.Int64) (int64, error) {
	if at := known.Load(); at != 0 {
		return at, nil
	}
	o, err := rd.open(s)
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
