package log

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"slices"

	"github.com/wasmill/wasmill/raftstore/vfs"
)

// recoverState returns the log's state from what is on disk: it reads the last segment, cuts a torn tail, makes
// the rest durable (it may be in the page cache only: see rewrite), and removes the files of interrupted
// operations.
func (set *segmentSet) recoverState(d *directory) (*logState, error) {
	st := &logState{segments: set.segments, base: set.start.base, startOffset: set.start.startOffset}
	if n := len(set.segments); n > 0 {
		if err := set.syncFound(d); err != nil {
			return nil, err
		}
		if last := set.segments[n-1]; !last.compacted {
			if err := last.openTail(set.torn, d.logger); err != nil {
				return nil, err
			}
		}
		st.base = set.segments[0].base()
	}
	st.startOffset = min(max(st.startOffset, st.base.offset), st.tail().nextOffset)
	if err := set.removeUnused(d); err != nil {
		return nil, err
	}
	for _, name := range set.leftovers {
		if err := d.fs.Remove(name); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, fmt.Errorf("remove leftover: %w", err)
		}
	}
	d.keepSpare()
	return st, nil
}

// openTail opens the last segment for appending. torn means that it was sealed once, with another end.
func (s *segment) openTail(torn bool, logger *slog.Logger) error {
	f, err := s.fs.Open(s.name)
	if err != nil {
		return fmt.Errorf("open segment: %w", err)
	}
	tail, rest, err := s.recoverTail(f)
	if err == nil {
		err = s.rewrite(f, rest.durable, tail.size)
	}
	if err == nil && (rest.frames || torn) {
		// Frames of unacknowledged writes lie beyond the tail. If a new frame ended exactly where one of them
		// begins, a later scan could take it for the continuation. And an index file may describe the former end.
		err = s.writeCut(f, tail.size)
	}
	if err != nil {
		_ = f.Close()
		return err
	}
	if rest.frames || rest.garbled || torn {
		logger.Warn("removed a torn write from the end of the log; if no crash interrupted a write, the disk has damaged it",
			"file", s.name, "position", tail.size, "end_offset", tail.nextOffset)
	}
	s.file, s.refs = f, 1
	s.tail.Store(tail)
	return nil
}

// rewrite writes the header block, and everything from from to end, over itself and makes it durable. from is an
// end of bytes that are known to be durable already; the header's activation and cuts never are.
//
// What was read may be in the page cache only. After a killed process a sync would do; after a failed sync it
// would not: see vfs.Rewrite.
func (s *segment) rewrite(f vfs.File, from, end int64) error {
	if err := vfs.Rewrite(f, 0, segmentHeaderSize); err != nil {
		return fmt.Errorf("rewrite %s: %w", s.name, err)
	}
	if err := vfs.Rewrite(f, max(from, segmentHeaderSize), end); err != nil {
		return fmt.Errorf("rewrite %s: %w", s.name, err)
	}
	if err := f.SyncData(); err != nil {
		return fmt.Errorf("sync %s: %w", s.name, err)
	}
	return nil
}

// recoverTail scans the last segment, which is not sealed. It returns a *CorruptionError if a frame after the
// last valid one proves that the damage is not a torn tail.
func (s *segment) recoverTail(f io.ReaderAt) (*segmentTail, trailing, error) {
	window, giveBack := recoveryWindow(f, s.capacity)
	defer giveBack()
	scan := s.scanThrough(window)
	tail := s.emptyTail()
	durable := int64(0)
	var h frameHeader
	for {
		pos := scan.pos
		err := scan.next(&h)
		if err == nil {
			tail.index = s.appendIndex(tail.index, pos, &h, tail.maxTimestamp)
			tail.size, tail.lastIndex, tail.lastTerm, tail.nextOffset = scan.pos, h.index, h.term, h.nextOffset
			tail.maxTimestamp = max(tail.maxTimestamp, h.maxTimestamp)
			durable = max(durable, int64(h.durable))
			continue
		}
		if errors.Is(err, io.EOF) {
			return tail, trailing{durable: durable}, nil
		}
		var why *scanStop
		if !errors.As(err, &why) {
			return nil, trailing{}, fmt.Errorf("read %s: %w", s.name, err)
		}
		rest, err := s.checkTail(scan, why)
		rest.durable, rest.garbled = durable, errors.Is(why, errFrameHeader)
		return tail, rest, err
	}
}

// checkTail decides whether a scan that stopped within the last segment met a torn tail or damage. A frame
// further on that was written when the place was durable already proves damage, and so does a durableMark beyond
// the place. Without either, the place is not known to have been durable.
func (s *segment) checkTail(scan *frameScan, why error) (trailing, error) {
	rest, err := scan.search()
	if err != nil {
		return trailing{}, fmt.Errorf("read %s: %w", s.name, err)
	}
	if rest.provenAt != 0 {
		return rest, corrupt(s.name, scan.pos, "%v; the frame at byte %d was written after this position was durable", why, rest.provenAt)
	}
	marked, err := s.markedDurable(scan.window.file)
	if marked > scan.pos {
		err = corrupt(s.name, scan.pos, "%v; the log ends at offset %d, but it was durable up to byte %d", why, scan.nextOffset, marked)
	}
	return rest, err
}

// writeCut durably voids every frame at or after pos. The frames before it must be durable already.
func (s *segment) writeCut(f vfs.File, pos int64) error {
	c := segmentCut{generation: s.cut.generation + 1, pos: pos}
	if _, err := f.WriteAt(c.encode(s.seed), c.slot()); err != nil {
		return fmt.Errorf("cut %s at %d: %w", s.name, pos, err)
	}
	if err := f.SyncData(); err != nil {
		return fmt.Errorf("cut %s at %d: %w", s.name, pos, err)
	}
	s.cut = c
	return nil
}

// removeUnused examines the segments after the last one that have no valid activation. A crash may have
// interrupted one when it became active; but if its frames prove that the activation was durable, entries are
// missing. None is used again: frames under its present salt may lie anywhere in it.
//
// One that has an activation must be gone for good before anything is appended, as it might continue that, and after
// those that continue it.
func (set *segmentSet) removeUnused(d *directory) error {
	for _, u := range set.unused {
		if err := u.checkUnused(); err != nil {
			return err
		}
	}
	for _, u := range slices.Backward(set.unused) {
		if err := d.fs.Remove(u.indexName()); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("remove index of unused segment: %w", err)
		}
		if u.baseIndex == 0 {
			set.leftovers = append(set.leftovers, u.name)
			continue
		}
		if err := d.fs.Remove(u.name); err != nil {
			return fmt.Errorf("remove unused segment: %w", err)
		}
		if err := d.fs.SyncDir(d.dir); err != nil {
			return fmt.Errorf("remove unused segment: %w", err)
		}
	}
	return nil
}

func (s *segment) checkUnused() error {
	f, err := s.fs.OpenReadOnly(s.name)
	if err != nil {
		return fmt.Errorf("open segment: %w", err)
	}
	defer f.Close()
	marked, err := s.markedDurable(f)
	if marked > 0 {
		err = corrupt(s.name, activationPos, "the log ends before this segment, but the segment was durable up to byte %d", marked)
	}
	if err != nil {
		return err
	}
	written, err := s.wasWritten(f)
	if err != nil || !written {
		return err
	}
	rest, err := s.scan(f, s.capacity).search()
	if err != nil {
		return fmt.Errorf("read %s: %w", s.name, err)
	}
	if rest.provenAt != 0 {
		return corrupt(s.name, activationPos, "the log ends before this segment, but the frame at byte %d was written after its activation was durable", rest.provenAt)
	}
	return nil
}

// wasWritten reads only a few bytes: those that are written first.
func (s *segment) wasWritten(f io.ReaderAt) (bool, error) {
	b := make([]byte, frameHeaderSize)
	if _, err := f.ReadAt(b[:activationSize], activationPos); err != nil {
		return false, fmt.Errorf("read %s: %w", s.name, err)
	}
	for _, c := range b[:activationSize] {
		if c != 0 {
			return true, nil
		}
	}
	if _, err := f.ReadAt(b, segmentHeaderSize); err != nil && !errors.Is(err, io.EOF) {
		return false, fmt.Errorf("read %s: %w", s.name, err)
	}
	var h frameHeader
	return h.decode(b, s.seed) == nil, nil
}
