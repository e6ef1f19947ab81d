package log

import (
	"errors"
	"fmt"
	"io"
	"sync"
	"time"
)

// transfer keeps the log's base where it is while the compacted segments are sent to another replica, and for as long again:
// that needs the entries behind the base next. Were they compacted by then, it would need all segments once more, and might
// never come to an end.
//
// A replica that fails again and again must not keep this log from being compacted. So once the base was kept, it moves before
// it is kept again.
type transfer struct {
	onDamage func(error) // may be nil

	mu      sync.Mutex // covers the fields below; nothing is locked under it
	running bool
	until   time.Time // when it is kept no longer, after the transfer
	spent   bool      // the base was kept where it is now
}

// keeps reports whether the base stays.
func (t *transfer) keeps() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.running || time.Now().Before(t.until)
}

// begin keeps the base and returns true, unless the base was already kept at its current position.
func (t *transfer) begin() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.spent {
		return false
	}
	t.running, t.until, t.spent = true, time.Time{}, true
	return true
}

// end ends a transfer for which begin returned true. A transfer that read nothing does not count.
func (t *transfer) end(began time.Time, used bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.running, t.until, t.spent = false, time.Time{}, used
	if used {
		t.until = time.Now().Add(time.Since(began))
	}
}

// baseMoved allows the next transfer to keep the base again.
func (t *transfer) baseMoved() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.spent = false
}

// OpenCompacted opens the compacted segments, which hold the records before the log's base, for ReceiveCompacted of another
// replica's log. size is how many bytes they have, 0 if there are none. The caller closes data.
func (l *Log) OpenCompacted() (data io.ReadCloser, size int64, err error) {
	l.removeMu.Lock() // no segment is dropped or replaced meanwhile
	defer l.removeMu.Unlock()
	return l.transfer.open(l.segmentList.state.Load())
}

// open starts a transfer of the compacted segments of a state. The caller holds Log.removeMu.
func (t *transfer) open(st *logState) (data io.ReadCloser, size int64, err error) {
	files := &compactedFiles{transfer: t, began: time.Now()}
	var readers []io.Reader
	for _, s := range st.segments[:st.compacted()] {
		f, err := s.acquire()
		if err != nil {
			return nil, 0, errors.Join(fmt.Errorf("open compacted segments: %w", err), files.Close())
		}
		files.segments = append(files.segments, s)
		readers = append(readers, segmentCheck{s, f, t.onDamage}, io.NewSectionReader(f, 0, s.compaction.size))
		size += s.compaction.size
	}
	files.data = io.MultiReader(readers...)
	files.keeps = size > 0 && t.begin()
	return files, size, nil
}

// segmentCheck is an empty reader that verifies a compacted segment before it is sent. The receiver would refuse a
// damaged one too, but only the sender can have it repaired.
type segmentCheck struct {
	segment  *segment
	file     io.ReaderAt
	onDamage func(error)
}

// Read implements io.Reader.
func (c segmentCheck) Read([]byte) (int, error) {
	scan := c.segment.scan(c.file, c.segment.compaction.size)
	var h frameHeader
	var err error
	for err == nil {
		err = scan.next(&h)
	}
	if err = c.segment.dumpEnd(scan, err); err == nil {
		return 0, io.EOF
	}
	if _, damaged := errors.AsType[*CorruptionError](err); damaged && c.onDamage != nil {
		c.onDamage(err)
	}
	return 0, err
}

// compactedFiles reads segments one after the other, and holds references to them.
type compactedFiles struct {
	data     io.Reader
	transfer *transfer
	segments []*segment
	began    time.Time
	keeps    bool // the log's base
	used     bool
}

// Read implements io.Reader.
func (f *compactedFiles) Read(p []byte) (int, error) {
	f.used = true
	return f.data.Read(p)
}

// Close implements io.Closer.
func (f *compactedFiles) Close() error {
	for _, s := range f.segments {
		s.release()
	}
	f.segments = nil
	if !f.keeps {
		return nil
	}
	f.keeps = false
	f.transfer.end(f.began, f.used)
	return nil
}
