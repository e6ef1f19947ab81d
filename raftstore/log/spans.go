package log

import (
	"errors"
	"fmt"
	"io"
	"os"
	"sync/atomic"
	"time"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

const (
	// minSpanBytes is the least that Spans holds, and spanBytesPerRead the least per header that is read to find it.
	// Below them, the system calls cost more than a copy.
	minSpanBytes     = 64 << 10
	spanBytesPerRead = 16 << 10
	freeSpanReads    = 4
	// maxOpenSpans bounds the file descriptors that slow clients can hold, in the whole process.
	maxOpenSpans = 32
	// sendWithin is how long verified spans are sent without another check. Their pages may be evicted while a client
	// stalls.
	sendWithin = time.Second
)

var (
	openSpans  atomic.Int32
	errNoSpans = errors.New("these batches must be copied")
)

// Spans are record batches that are still in their segment file, so that the kernel can send them without a copy.
//
// FindSpans does NOT verify their checksums; the receiver must do that. The fields that a batch's checksum does not cover
// have been compared with the verified header of its frame. Spans stay valid after the log drops the segment or closes.
type Spans struct {
	Bytes, Batches, Records int64
	Next                    int64 // the offset after the last batch

	file  *os.File
	spans []span

	verifiedIn *segment  // nil if the receiver verifies the batches
	sendBy     time.Time // see sendWithin
}

// span is consecutive batches of one frame.
type span struct {
	pos, size int64
	payload   framePayload
}

// framePayload locates the extensions and data of a frame.
type framePayload struct {
	pos, size int64
	crc       uint32
}

// FindSpans selects batches as Read does. It returns nil whenever Read must be used instead: for small batches, several
// segments, transactions, compacted segments, damage and errors. The caller closes the result.
func FindSpans(l *Log, offset, limit int64, maxBytes int) *Spans {
	return l.reader.findSpans(offset, limit, maxBytes, false)
}

// FindVerifiedSpans is FindSpans for a receiver that may not verify checksums. It selects only batches that were written
// or verified recently and have stayed in the page cache, and that have a record at each offset. It may select fewer
// batches than fit, and never exceeds maxBytes.
func FindVerifiedSpans(l *Log, offset, limit int64, maxBytes int) *Spans {
	return l.reader.findSpans(offset, limit, maxBytes, true)
}

func (rd *reader) findSpans(offset, limit int64, maxBytes int, verified bool) *Spans {
	st := rd.list.state.Load()
	limit = min(limit, st.tail().nextOffset)
	if rd.readersClosed.Load() || offset < st.startOffset || offset >= limit || maxBytes < minSpanBytes {
		return nil
	}
	s := st.segments[st.segmentOfOffset(offset)]
	if s.compacted || openSpans.Load() >= maxOpenSpans {
		return nil
	}
	o, err := rd.open(s)
	if err != nil {
		return nil
	}
	defer s.release()
	at := rd.seekBatch(o, offset)
	if o.end.size-at.pos < minSpanBytes {
		return nil
	}
	f := spanFinder{segment: o, offset: offset, limit: limit, maxBytes: int64(maxBytes), end: o.end.size}
	if verified { // before find, whose reads would reload evicted pages
		f.verifiedIn, f.sendBy = s, time.Now().Add(sendWithin)
		f.end = at.pos + min(f.end-at.pos, min(f.maxBytes, f.end)+2*indexInterval) // with room for the lookup and headers
		if f.limit = min(limit, s.verified.end(o.file, offset, at.pos, f.end)); f.limit == offset {
			return nil
		}
	}
	if f.find(at) != nil || f.Bytes < minSpanBytes || verified && f.Bytes > f.maxBytes {
		return nil
	}
	if f.file = s.share(); f.file == nil {
		return nil
	}
	if !verified { // verified spans are in the page cache
		last := f.spans[len(f.spans)-1]
		vfs.BeforeSend(o.file, f.spans[0].pos, last.pos+last.size)
	}
	openSpans.Add(1)
	return new(f.Spans)
}

// share opens the segment's file once more, or returns nil. The caller holds a reference.
func (s *segment) share() *os.File {
	f, err := vfs.Share(s.fs, s.name)
	if err != nil {
		return nil
	}
	s.private.Store(false)
	s.mu.Lock()
	dropped := s.dropped // after a truncation, the reference no longer keeps the file from the recycler
	s.mu.Unlock()
	var block [identitySize]byte
	if !dropped && readFull(f, block[:], 0) == nil { // compaction may have given the name to another file
		if id, err := decodeIdentity(block[:]); err == nil && id == s.segmentIdentity {
			return f
		}
	}
	_ = f.Close()
	return nil
}

// reusable reports whether another log may overwrite the file of a dropped segment, which has the given name by now.
// Otherwise a client could receive that log's records.
func (s *segment) reusable(name string) bool {
	return s.private.Load() || vfs.Evict(s.fs, name)
}

// fileSender is a writer that sends a range of a file completely or fails.
type fileSender interface {
	SendFile(f *os.File, pos, size int64) error
}

// WriteTo writes the batches. It passes them to w's SendFile method or, as a limited *os.File, to its ReadFrom method,
// if it has one of those.
func (s *Spans) WriteTo(w io.Writer) (total int64, err error) {
	for _, span := range s.spans {
		n, err := s.write(w, span)
		if total += n; err != nil {
			return total, err
		}
	}
	return total, nil
}

func (s *Spans) write(w io.Writer, span span) (int64, error) {
	if s.verifiedIn != nil && time.Now().After(s.sendBy) {
		n, err := s.copyVerified(w, span)
		return int64(n), err
	}
	if sender, ok := w.(fileSender); ok {
		if err := sender.SendFile(s.file, span.pos, span.size); err != nil {
			return 0, err
		}
		return span.size, nil
	}
	if _, err := s.file.Seek(span.pos, io.SeekStart); err != nil {
		return 0, err
	}
	n, err := io.Copy(w, &io.LimitedReader{R: s.file, N: span.size})
	if err == nil && n < span.size {
		err = fmt.Errorf("read %s: %w", s.file.Name(), io.ErrUnexpectedEOF)
	}
	return n, err
}

// copyVerified reads a span's frame, verifies it and writes the span. After an error, Read finds and reports the damage.
func (s *Spans) copyVerified(w io.Writer, span span) (int, error) {
	payload := make([]byte, span.payload.size)
	err := readFull(s.file, payload, span.payload.pos)
	if err == nil && payloadSum(s.verifiedIn.seed, nil, payload) != span.payload.crc {
		err = errFrameData
	}
	if err != nil {
		s.verifiedIn.verified.clear()
		return 0, fmt.Errorf("read %s at %d: %w", s.file.Name(), span.payload.pos, err)
	}
	return w.Write(payload[span.pos-span.payload.pos:][:span.size])
}

// Close closes the file. It is idempotent.
func (s *Spans) Close() {
	if s.file != nil {
		_ = s.file.Close() // only read
		s.file = nil
		openSpans.Add(-1)
	}
}

// spanFinder reads only the headers of frames and batches.
type spanFinder struct {
	Spans
	segment                 openSegment
	offset, limit, maxBytes int64
	end                     int64 // the position by which the selected frames must end
	reads                   int64
	done                    bool

	window    [frameHeaderSize + record.HeaderSize + 128]byte // usually covers the extensions too
	windowPos int64
	windowLen int
}

func (f *spanFinder) find(at scanStart) error {
	var h frameHeader
	for ; !f.done && at.pos < f.segment.end.size && at.offset < f.limit; at = at.next(&h) {
		b, err := f.view(at.pos, frameHeaderSize)
		if err == nil {
			err = f.segment.decode(b, at, &h)
		}
		if err == nil && at.pos+h.size() > f.end {
			return nil
		}
		if err == nil && h.nextOffset > max(f.offset, h.baseOffset) {
			err = f.addFrame(framePayload{at.pos + frameHeaderSize, h.payloadLen(), h.payloadCRC}, &h)
		}
		if err != nil {
			return err
		}
	}
	if !f.done && at.offset < f.limit { // the response continues in the next segment
		return errNoSpans
	}
	return nil
}

// addFrame checks that the batches fill the frame's bytes and offsets exactly, even those that it does not add.
func (f *spanFinder) addFrame(payload framePayload, h *frameHeader) error {
	const lengthEnd = 12 // a batch's length counts from here
	pos, end, next := payload.pos+int64(h.extLen), payload.pos+payload.size, h.baseOffset
	for pos < end {
		header, err := f.view(pos, record.HeaderSize)
		if err != nil {
			return err
		}
		b := record.Batch(header)
		size := lengthEnd + int64(b.Length())
		if size < record.HeaderSize || b.BaseOffset() != next || b.LeaderEpoch() != int32(uint32(h.term)) ||
			b.Magic() != record.Magic || b.IsTransactional() || b.IsControl() {
			return errNoSpans
		}
		if f.verifiedIn != nil && b.Count() != b.LastOffsetDelta()+1 {
			return errNoSpans
		}
		f.done = f.done || next >= f.limit || f.Bytes > 0 && f.Bytes+size > f.maxBytes
		if next = b.NextOffset(); next > f.offset && !f.done {
			f.add(span{pos, size, payload}, b)
		}
		pos += size
	}
	if pos != end || next != h.nextOffset {
		return errNoSpans
	}
	return nil
}

func (f *spanFinder) add(s span, b record.Batch) {
	if n := len(f.spans) - 1; n >= 0 && f.spans[n].pos+f.spans[n].size == s.pos {
		f.spans[n].size += s.size
	} else {
		f.spans = append(f.spans, s)
	}
	f.Bytes, f.Batches, f.Records, f.Next = f.Bytes+s.size, f.Batches+1, f.Records+int64(max(b.Count(), 0)), b.NextOffset()
}

func (f *spanFinder) view(pos int64, n int) ([]byte, error) {
	if pos < f.windowPos || pos+int64(n) > f.windowPos+int64(f.windowLen) {
		f.windowPos, f.windowLen = pos, int(min(int64(len(f.window)), f.segment.end.size-pos))
		if f.reads++; f.windowLen < n || f.reads > freeSpanReads+f.Bytes/spanBytesPerRead {
			return nil, errNoSpans
		}
		if err := readFull(f.segment.file, f.window[:f.windowLen], pos); err != nil {
			return nil, err
		}
	}
	return f.window[pos-f.windowPos:][:n], nil
}
