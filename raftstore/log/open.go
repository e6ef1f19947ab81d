package log

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"path"
	"slices"

	"github.com/wasmill/wasmill/raftstore/vfs"
)

// Open opens the log in dir, which is made if it is missing. It reads the headers of all segments and the
// frames of the last one, and cuts a torn tail. Damage is refused with a *CorruptionError.
//
// Whatever it goes by is durable first. A process that was killed may have left names and bytes in memory only: a
// renamed start file, segments whose names are not on disk, a removal. Were they lost after entries had been
// acknowledged on top of them, the log would end before those or have a hole.
func Open(fsys vfs.FS, dir string, o Options) (*Log, error) {
	o = o.withDefaults()
	if err := o.validate(); err != nil {
		return nil, fmt.Errorf("open log %s: %w", dir, err)
	}
	l := newLog(fsys, dir, o)
	err := vfs.OpenDirSynced(fsys, dir)
	if err == nil && o.Journal != nil {
		l.syncer.journaled.dir, err = o.Journal.admit(dir)
	}
	if err != nil {
		return nil, fmt.Errorf("open log %s: %w", dir, err)
	}
	set, err := readSegmentSet(fsys, dir)
	if err != nil {
		return nil, fmt.Errorf("open log %s: %w", dir, err)
	}
	st, err := set.recoverState(&l.files)
	if err != nil {
		return nil, fmt.Errorf("open log %s: %w", dir, err)
	}
	l.resume(st, set.sequence)
	return l, nil
}

// resume continues a recovered state, which is durable.
func (l *Log) resume(st *logState, sequence uint64) {
	l.head.mu.Lock() // for the marker's timer
	defer l.head.mu.Unlock()
	l.allocator.sequence = sequence
	tail := st.tail()
	if n := len(st.segments); n > 0 && !st.segments[n-1].compacted {
		last := st.segments[n-1]
		l.head.resumeLocked(last, last.file)
		l.syncer.activatedLocked(tail.size)
	}
	l.segmentList.state.Store(st)
	l.syncer.noteDurableLocked(tail.lastIndex, tail.nextOffset)
}

// segmentSet is what a directory holds, as far as segment headers tell.
type segmentSet struct {
	start    logStart
	segments []*segment // of the log, in order; all but the last are sealed
	// unsynced are the segments before the last one that a power loss might have torn, and did not; torn means that the
	// last one was sealed, and is not what it was then.
	unsynced []unsyncedSegment
	torn     bool
	// unused are the segments after the last one: prepared ones that have no valid activation, and what followed one
	// that was torn or lost its activation before it was durable.
	unused []*segment
	// leftovers are paths of files that are not part of the log any more.
	leftovers []string
	sequence  uint64 // the greatest in the directory
}

// readSegmentSet reads the headers of all segments and checks that each continues the one before.
func readSegmentSet(fsys vfs.FS, dir string) (*segmentSet, error) {
	start, err := readStart(fsys, dir)
	if err != nil {
		return nil, err
	}
	set := &segmentSet{start: start, sequence: start.base.sequence}
	names, err := set.list(fsys, dir)
	if err != nil {
		return nil, err
	}
	var found []*segment
	for _, name := range names {
		s, err := readSegment(fsys, name)
		if err != nil {
			return nil, err
		}
		found = append(found, s)
	}
	for _, s := range set.leaveReplaced(found) {
		if err := set.add(s); err != nil {
			return nil, err
		}
	}
	return set, set.cutUnsynced()
}

// leaveReplaced returns the segments without those in whose place a compacted one has come, and without compacted ones that
// were received and not adopted. A crash has kept their files from being removed, perhaps of some only.
func (set *segmentSet) leaveReplaced(found []*segment) []*segment {
	first := uint64(math.MaxUint64) // of those that a later one replaces
	for i, s := range slices.Backward(found) {
		if s.sequence >= first || s.compaction != nil && s.compaction.after > set.start.base.sequence {
			set.leftovers = append(set.leftovers, s.name, s.indexName())
			found = slices.Delete(found, i, i+1)
		} else if s.compaction != nil {
			first = s.compaction.firstSequence
		}
	}
	return found
}

// add appends the next segment of the directory.
func (set *segmentSet) add(s *segment) error {
	lost := func(u *segment) bool { return s.unsynced && u.sequence == s.prevSequence }
	if s.baseIndex == 0 || slices.ContainsFunc(set.unused, lost) {
		set.unused = append(set.unused, s)
		return nil
	}
	if err := set.link(s); err != nil {
		return err
	}
	for _, u := range set.unused {
		set.leftovers = append(set.leftovers, u.name)
	}
	set.unused = nil
	return nil
}

// list returns the paths of the segment files that may belong to the log, in order of sequence, and notes the
// files that do not.
func (set *segmentSet) list(fsys vfs.FS, dir string) ([]string, error) {
	entries, err := fsys.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	var names []string
	for _, e := range entries {
		name := path.Join(dir, e.Name())
		if sequence, ok := parseSequence(name, indexSuffix); ok && sequence > set.start.base.sequence &&
			contains(entries, path.Base(sequenceName(dir, sequence, segmentSuffix))) {
			continue
		}
		sequence, ok := parseSequence(name, segmentSuffix)
		if !ok {
			if isLeftover(e.Name()) {
				set.leftovers = append(set.leftovers, name)
			}
			continue
		}
		set.sequence = max(set.sequence, sequence)
		if sequence <= set.start.base.sequence {
			set.leftovers = append(set.leftovers, name)
			continue
		}
		names = append(names, name)
	}
	return names, nil
}

// contains looks for a name in a directory, whose entries are sorted.
func contains(entries []fs.DirEntry, name string) bool {
	_, found := slices.BinarySearchFunc(entries, name, func(e fs.DirEntry, name string) int { return cmp.Compare(e.Name(), name) })
	return found
}

// isLeftover reports whether a name is that of a temporary or dropped file of the log.
func isLeftover(name string) bool {
	for _, suffix := range []string{droppedSuffix, prepareSuffix, indexSuffix, receivedSuffix} {
		if path.Ext(name) == suffix {
			return true
		}
	}
	return false
}

// readSegment reads a segment's header block. The segment is nil only if the block could not be read or has no
// valid identity. Its first index is 0 if it has no valid activation.
func readSegment(fsys vfs.FS, name string) (*segment, error) {
	f, err := fsys.OpenReadOnly(name)
	if err != nil {
		return nil, fmt.Errorf("open segment: %w", err)
	}
	defer f.Close()
	block := make([]byte, segmentHeaderSize)
	n, err := f.ReadAt(block, 0)
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, fmt.Errorf("read %s: %w", name, err)
	}
	size, err := f.Size()
	if err != nil {
		return nil, fmt.Errorf("size of %s: %w", name, err)
	}
	if n < len(block) {
		return nil, corrupt(name, int64(n), "the file ends within the segment header")
	}
	s := &segment{fs: fsys, name: name}
	if s.segmentIdentity, err = decodeIdentity(block); err != nil {
		return nil, corrupt(name, 0, "%v", err)
	}
	if sequence, _ := parseSequence(name, segmentSuffix); s.sequence != sequence {
		return nil, corrupt(name, 0, "the file says that it is segment %d", s.sequence)
	}
	return s, s.describe(block, size)
}

// describe completes a segment with what the rest of its header block says; size is the file's.
func (s *segment) describe(block []byte, size int64) (err error) {
	s.seed = frameSeed(s.salt)
	var active bool
	s.segmentActivation, active = decodeActivation(block[activationPos:], s.seed)
	if active && size < s.capacity {
		err = corrupt(s.name, size, "the file ends here, but was created with %d bytes", s.capacity)
	}
	if !active {
		s.capacity = size
	}
	if s.compacted {
		return errors.Join(err, s.describeCompacted(block))
	}
	s.cut = latestCut(block, s.seed)
	s.tail.Store(s.emptyTail())
	return err
}

// describeCompacted reads where a compacted segment ends. Its header was durable before it got its name.
func (s *segment) describeCompacted(block []byte) error {
	c, ok := decodeCompaction(block[compactionPos:], s.seed)
	if !ok || !c.fits(s) {
		s.tail.Store(s.emptyTail())
		return corrupt(s.name, compactionPos, "the compaction record fails validation")
	}
	s.compaction = c
	s.tail.Store(c.tail())
	s.lastAppended.Store(c.lastAppended)
	return nil
}

// link appends a segment with a valid activation, which seals the segment before it.
func (set *segmentSet) link(s *segment) error {
	for _, u := range set.unused {
		if u.sequence == s.prevSequence {
			return corrupt(u.name, activationPos, "the activation record fails validation, but segment %d continues this one", s.sequence)
		}
	}
	n := len(set.segments)
	if n == 0 {
		set.segments = append(set.segments, s)
		return s.follows(set.start.base)
	}
	prev := set.segments[n-1]
	set.segments = append(set.segments, s)
	if s.prevSequence != prev.sequence {
		return corrupt(s.name, activationPos, "it continues segment %d, but the one before it here is %d", s.prevSequence, prev.sequence)
	}
	return prev.sealBy(&s.segmentActivation)
}

// follows checks that the first segment continues base.
func (s *segment) follows(base logBase) error {
	if s.prevSequence != base.sequence || s.baseIndex != base.index+1 || s.baseOffset != base.offset {
		return corrupt(s.name, activationPos,
			"it continues segment %d at raft index %d, offset %d, but the log starts after segment %d at %d, %d: segments are missing",
			s.prevSequence, s.baseIndex, s.baseOffset, base.sequence, base.index+1, base.offset)
	}
	return nil
}

// sealBy sets a segment's end, which the activation of the next segment records. A compacted segment knows its own.
func (s *segment) sealBy(next *segmentActivation) error {
	if s.compacted {
		if end := s.end(); next.baseIndex != end.index+1 || next.baseOffset != end.offset || next.prevTerm != end.term {
			return corrupt(s.name, compactionPos, "it ends at raft index %d of term %d, offset %d, but the segment after it begins after %d of term %d, %d",
				end.index, end.term, end.offset, next.baseIndex-1, next.prevTerm, next.baseOffset)
		}
		return nil
	}
	if next.prevSize < segmentHeaderSize || next.prevSize > s.capacity || next.baseIndex < s.baseIndex || next.baseOffset < s.baseOffset {
		return corrupt(s.name, activationPos, "the segment after it says that it ends at byte %d, raft index %d, offset %d",
			next.prevSize, next.baseIndex-1, next.baseOffset)
	}
	s.tail.Store(&segmentTail{
		size: next.prevSize, lastIndex: next.baseIndex - 1, lastTerm: next.prevTerm, nextOffset: next.baseOffset,
		maxTimestamp: next.prevMaxTimestamp, sealed: true,
	})
	return nil
}
