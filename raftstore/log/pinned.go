package log

import (
	"errors"
	"fmt"
	"slices"
	"sort"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/raftstore/vfs"
)

// exportWindow is how much Export reads ahead.
const exportWindow = 64 << 10

// Pinned keeps the records of a log readable as they were, despite retention and compaction. Segments that leave the
// log keep their disk space until Release. Not safe for concurrent use.
type Pinned struct {
	reader   *reader
	segments []*segment
	// StartOffset is the log start offset. Before CompactedEnd the offsets may have gaps.
	StartOffset, CompactedEnd int64

	kept int // the first segments, whose files Keep holds open

	// Export last stopped here. A dropped segment has no index.
	lastSegment *segment
	last        scanStart
}

// Pin pins the current segments of a log. It does no I/O, unless it meets a segment that is being dropped.
func Pin(l *Log) (p *Pinned, err error) { return l.reader.pin() }

func (rd *reader) pin() (p *Pinned, err error) {
	err = rd.retrying(func(st *logState) error {
		p = &Pinned{reader: rd, StartOffset: st.startOffset, CompactedEnd: st.entries().offset}
		for _, s := range st.segments {
			s.mu.Lock()
			dropped := s.dropped
			if !dropped {
				s.pins++
			}
			s.mu.Unlock()
			if dropped {
				p.Release()
				return errSegmentDropped
			}
			p.segments = append(p.segments, s)
		}
		return nil
	})
	return p, err
}

// Release removes the files of the segments that have left the log. The log must stay open during the call. It is
// idempotent.
func (p *Pinned) Release() { p.unpin(true) }

// Abandon is Release for a log that may be closed. Its directory may belong to another log by now, so no file is
// removed; Open removes the leftovers.
func (p *Pinned) Abandon() { p.unpin(false) }

// Keep opens the files of the pinned segments, so that Export still works after the log was closed and its files were
// removed. The log must stay open during the call. Abandon closes the files, also after an error.
func (p *Pinned) Keep() error {
	for _, s := range p.segments[p.kept:] {
		if _, err := openDropped(s); err != nil {
			return err
		}
		p.kept++
	}
	return nil
}

// Files returns the number of files that Keep opens.
func (p *Pinned) Files() int { return len(p.segments) }

func (p *Pinned) unpin(remove bool) {
	for _, s := range p.segments[:p.kept] {
		s.release()
		s.close()
	}
	p.kept = 0
	for _, s := range p.segments {
		s.mu.Lock()
		s.pins--
		f, dispose := s.detachLocked()
		s.mu.Unlock()
		if dispose != nil && remove {
			dispose(f)
		} else {
			closeFile(f)
		}
	}
	p.segments = nil
}

// Size estimates the bytes that the records in [from, to) take on disk.
func (p *Pinned) Size(from, to int64) (bytes int64) { return sizeWithin(p.segments, from, to) }

// ExportRange selects the entries that have offsets in [From, To). They must be committed.
type ExportRange struct {
	From, To int64
	// Full is called after each entry with its end offset, its size and the size of all entries so far. If it returns
	// true, the export stops.
	Full func(next int64, size, total int) bool
}

// Export appends entries to dst and verifies their checksums. See ExportedEntries.
func (p *Pinned) Export(dst []byte, r ExportRange) ([]byte, error) {
	x := exporter{ExportRange: r, out: dst, start: len(dst)}
	first := sort.Search(len(p.segments), func(i int) bool { return p.segments[i].tail.Load().nextOffset > r.From })
	for _, s := range p.segments[first:] {
		if x.done || s.baseOffset >= r.To {
			break
		}
		if err := p.exportSegment(&x, s); err != nil {
			return dst, err
		}
	}
	return x.out, nil
}

type exporter struct {
	ExportRange
	out   []byte
	start int
	done  bool
}

func (p *Pinned) open(s *segment) (openSegment, error) {
	if p.kept > 0 { // the index files may be gone
		return openDropped(s)
	}
	o, err := p.reader.open(s)
	if errors.Is(err, errSegmentDropped) {
		return openDropped(s)
	}
	return o, err
}

func (p *Pinned) exportSegment(x *exporter, s *segment) error {
	o, err := p.open(s)
	if err != nil {
		return err
	}
	defer func() {
		s.release()
		if o.index == nil {
			closeDropped(s)
		}
	}()
	at := s.seekOffset(o.index, x.From)
	if p.lastSegment == s && p.last.offset <= x.From && p.last.pos > at.pos {
		at = p.last
	}
	vfs.BeforeTransfer(o.end.size - at.pos)
	buf := windows.Get().(*[scanWindow]byte)
	defer windows.Put(buf)
	w := &fileWindow{file: o.file, end: o.end.size, buf: buf[:exportWindow]}
	var h frameHeader
	for ; at.pos < o.end.size && at.offset < x.To && !x.done; at = at.next(&h) {
		b, err := w.view(at.pos, frameHeaderSize)
		if err != nil {
			return fmt.Errorf("read %s at %d: %w", s.name, at.pos, err)
		}
		if err := o.decode(b, at, &h); err != nil {
			return err
		}
		if h.kind == raft.LogCommand && h.dataLen > 0 && h.nextOffset > x.From && h.baseOffset < x.To {
			if err := x.add(o, w, at.pos, &h); err != nil {
				return err
			}
		}
	}
	p.lastSegment, p.last = s, at
	return nil
}

// add appends the frame at pos, whose header is in the window.
func (x *exporter) add(s openSegment, w *fileWindow, pos int64, h *frameHeader) error {
	before := len(x.out)
	x.out = slices.Grow(appendExportHeader(x.out, h), int(h.payloadLen()))
	payload := x.out[len(x.out):][:h.payloadLen()]
	n := copy(payload, w.buf[pos+frameHeaderSize-w.start:w.n])
	if len(payload) >= exportWindow/4 { // the next payload is probably large too, and reading it ahead would add a copy
		w.ahead = 0
	}
	if n < len(payload) {
		if err := readFull(s.file, payload[n:], pos+frameHeaderSize+int64(n)); err != nil {
			return fmt.Errorf("read %s at %d: %w", s.name, pos, err)
		}
	}
	if payloadSum(s.seed, nil, payload) != h.payloadCRC {
		return corrupt(s.name, pos, "%v", errFrameData)
	}
	if h.extLen > 0 {
		copy(payload, payload[h.extLen:])
	}
	x.out = x.out[:len(x.out)+int(h.dataLen)]
	x.done = x.Full(h.nextOffset, len(x.out)-before, len(x.out)-x.start)
	return nil
}

// openDropped takes a reference to a pinned segment that has left the log. Its file keeps its name until it is
// disposed of, unless compaction has reused the name. Compaction opens the file before it does that.
func openDropped(s *segment) (o openSegment, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.file == nil {
		if s.file, err = s.fs.OpenReadOnly(s.name); err != nil {
			s.file = nil
			return o, fmt.Errorf("open segment: %w", err)
		}
		s.pinOpened = true
	}
	s.refs++
	return openSegment{segment: s, file: s.file, end: s.tail.Load()}, nil
}

// closeDropped closes a file that openDropped opened. No cache does that for a dropped segment.
func closeDropped(s *segment) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.pinOpened {
		s.closeLocked()
	}
}
