package log

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"path"
	"time"

	"github.com/wasmill/wasmill/raftstore/vfs"
)

// receivedSuffix is the end of the name of a compacted segment that has come from another replica, until Adopt.
const receivedSuffix = ".part"

// transfer keeps the log's base where it is while the compacted segments are sent to another replica, and for as long again:
// that needs the entries behind the base next. Were they compacted by then, it would need all segments once more, and might
// never come to an end.
//
// A replica that fails again and again must not keep this log from being compacted. So once the base was kept, it moves before
// it is kept again.
type transfer struct {
	running bool
	until   time.Time // when it is kept no longer, after the transfer
	spent   bool      // the base was kept where it is now
}

// keeps reports whether the base stays.
func (t *transfer) keeps() bool { return t.running || time.Now().Before(t.until) }

// OpenCompacted opens the compacted segments, which hold the records before the log's base, for ReceiveCompacted of another
// replica's log. size is how many bytes they have, 0 if there are none. The caller closes data.
func (l *Log) OpenCompacted() (data io.ReadCloser, size int64, err error) {
	l.removeMu.Lock() // no segment is dropped or replaced meanwhile
	defer l.removeMu.Unlock()
	st := l.state.Load()
	files := &compactedFiles{log: l, began: time.Now()}
	var readers []io.Reader
	for _, s := range st.segments[:st.compacted()] {
		f, err := s.acquire()
		if err != nil {
			return nil, 0, errors.Join(fmt.Errorf("open compacted segments: %w", err), files.Close())
		}
		files.segments = append(files.segments, s)
		readers = append(readers, io.NewSectionReader(f, 0, s.compaction.size))
		size += s.compaction.size
	}
	files.data = io.MultiReader(readers...)
	l.mu.Lock()
	defer l.mu.Unlock()
	if files.keeps = size > 0 && !l.transfer.spent; files.keeps {
		l.transfer = transfer{running: true, spent: true}
	}
	return files, size, nil
}

// compactedFiles reads segments one after the other, and holds references to them.
type compactedFiles struct {
	data     io.Reader
	log      *Log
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
	f.log.mu.Lock()
	defer f.log.mu.Unlock()
	if f.log.transfer = (transfer{}); f.used {
		f.log.transfer = transfer{spent: true, until: time.Now().Add(time.Since(f.began))}
	}
	return nil
}

// errIncomplete is for compacted segments of which not everything has come.
var errIncomplete = errors.New("compacted segments are incomplete")

// ReceiveCompacted takes what OpenCompacted of another replica's log gives. When Close has returned nil the segments are
// durable, checked, and ready for Adopt, until DropReceived is called; else they are gone. They take the place of what was
// received before.
func (l *Log) ReceiveCompacted() (io.WriteCloser, error) {
	if err := l.DropReceived(); err != nil {
		return nil, err
	}
	return &receiver{log: l}, nil
}

// DropReceived removes what ReceiveCompacted has taken and Adopt has not made part of the log.
func (l *Log) DropReceived() error {
	l.mu.Lock()
	l.received = nil
	l.mu.Unlock()
	entries, err := l.fs.ReadDir(l.dir)
	for _, e := range entries {
		if path.Ext(e.Name()) == receivedSuffix {
			err = errors.Join(err, l.fs.Remove(path.Join(l.dir, e.Name())))
		}
	}
	if err != nil {
		return fmt.Errorf("remove received segments: %w", err)
	}
	return nil
}

// receiver writes compacted segments to files of their own.
type receiver struct {
	log      *Log
	segments []*segment
	head     []byte   // what has come of the next segment's header block
	file     vfs.File // of the last segment, while it is incomplete
	pos      int64
	failed   error
}

// Write implements io.Writer.
func (r *receiver) Write(p []byte) (int, error) {
	done := 0
	for done < len(p) && r.failed == nil {
		n, err := r.take(p[done:])
		if done += n; err != nil {
			r.failed = fmt.Errorf("receive compacted segment %d: %w", len(r.segments), err)
		}
	}
	return done, r.failed
}

func (r *receiver) take(p []byte) (n int, err error) {
	if r.file == nil {
		n = min(len(p), segmentHeaderSize-len(r.head))
		if r.head = append(r.head, p[:n]...); len(r.head) < segmentHeaderSize {
			return n, nil
		}
		err = r.begin()
	} else {
		n = int(min(int64(len(p)), r.segments[len(r.segments)-1].compaction.size-r.pos))
		_, err = r.file.WriteAt(p[:n], r.pos)
		r.pos += int64(n)
	}
	if err == nil && r.pos == r.segments[len(r.segments)-1].compaction.size {
		err = r.end()
	}
	return n, diskFull(err)
}

// begin makes the file of a segment whose header is complete.
func (r *receiver) begin() (err error) {
	l := r.log
	s := &segment{fs: l.fs, name: sequenceName(l.dir, uint64(len(r.segments)+1), receivedSuffix)}
	if s.segmentIdentity, err = decodeIdentity(r.head); err != nil {
		return err
	}
	if !s.compacted {
		return errSegmentVersion
	}
	if err := s.describe(r.head, math.MaxInt64); err != nil {
		return err
	}
	if n := len(r.segments); n > 0 && !r.segments[n-1].endsAt(s.base()) {
		return fmt.Errorf("%w: it does not continue the previous segment", errIncomplete)
	}
	r.segments = append(r.segments, s)
	err = l.o.Recycler.relieved(s.compaction.size, func() (err error) {
		if r.file == nil {
			if r.file, err = l.fs.Create(s.name); err != nil {
				return err
			}
		}
		return r.file.Allocate(s.compaction.size)
	})
	if err == nil {
		_, err = r.file.WriteAt(r.head, 0)
	}
	r.head, r.pos = r.head[:0], segmentHeaderSize
	return err
}

// end checks a segment that is complete, and makes it durable.
func (r *receiver) end() error {
	s := r.segments[len(r.segments)-1]
	_, whole, err := s.readSealed()
	if err == nil && !whole {
		err = corrupt(s.name, segmentHeaderSize, "received a damaged compacted segment")
	}
	err = errors.Join(err, r.file.Sync(), r.file.Close())
	r.file = nil
	return err
}

// Close implements io.Closer.
func (r *receiver) Close() error {
	l, err := r.log, r.failed
	if err == nil && (r.file != nil || len(r.head) > 0) {
		err = errIncomplete
	}
	if err == nil {
		err = l.fs.SyncDir(l.dir)
	}
	if err != nil {
		closeFile(r.file)
		r.file = nil
		l.removeAll(r.segments)
		return fmt.Errorf("receive compacted segments: %w", err)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.received = r.segments
	return nil
}

// removeAll removes the files of segments that are not part of the log. What stays is removed by the next start.
func (l *Log) removeAll(segments []*segment) {
	for _, s := range segments {
		if err := l.fs.Remove(s.name); err != nil && !errors.Is(err, fs.ErrNotExist) {
			l.o.Logger.Warn("received log segment not removed; the next startup removes it", "file", s.name, "error", err)
		}
	}
}

// nameReceivedLocked makes segments that were received the first ones of the log, which is to begin anew, and gives them the
// names of segments. They follow a sequence number that no file has ever had: so they count from the moment when the start
// file names it, and never if that does not happen.
func (l *Log) nameReceivedLocked(segments []*segment) error {
	after := l.sequence + 1
	l.sequence = after + uint64(len(segments)) // also after an error: what cannot be removed keeps its name
	for i, s := range segments {
		s.sequence, s.prevSequence = after+uint64(i)+1, after+uint64(i)
		s.compaction.firstSequence, s.compaction.after = s.sequence, after
		if err := l.nameReceived(s); err != nil {
			return err
		}
	}
	return l.fs.SyncDir(l.dir)
}

func (l *Log) nameReceived(s *segment) error {
	err := l.inFile(s, func(f vfs.File) error {
		_, err := f.WriteAt(s.header(), 0)
		return errors.Join(err, f.SyncData())
	})
	if err != nil {
		return err
	}
	name := sequenceName(l.dir, s.sequence, segmentSuffix)
	if err := l.fs.Rename(s.name, name); err != nil {
		return err
	}
	s.name = name
	return nil
}
