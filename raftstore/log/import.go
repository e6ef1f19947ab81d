package log

import (
	"errors"
	"fmt"
	"path"

	"github.com/hashicorp/raft"
	"golang.org/x/sync/errgroup"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

// importBase is the Raft index before the first imported entry. Exported entries lack their extensions, so a new replica
// must begin with a snapshot. Raft sends one if index 1 is missing, and GetLog still answers for the base.
const importBase = 2

// Import describes a log that is built from exported entries.
type Import struct {
	// The log has the offsets in [StartOffset, EndOffset). Only those before CompactedEnd may have gaps.
	StartOffset, CompactedEnd, EndOffset int64
	// Term is that of the no-op that ends the log. No entry may have a later one.
	Term         uint64
	SegmentBytes int64
}

// Importer writes the segment files of a new log. The same entries always get the same Raft indexes, so logs that are
// imported separately are replicas of each other. Not safe for concurrent use.
type Importer struct {
	Import
	fs  vfs.FS
	dir string

	end      logBase     // after the last entry; zero before the start file is written
	previous segmentTail // of the last finished segment
	current  *segment    // nil between segments
	tail     segmentTail // of current, including staged frames
	file     vfs.File    // of current
	written  int64       // bytes of current that are not staged
	staging  staging
	syncs    errgroup.Group // a finished segment is synced while the next one is written
}

// NewImporter creates dir, which must not contain a log. The caller must call Close.
func NewImporter(fsys vfs.FS, dir string, o Import) (*Importer, error) {
	if o.CompactedEnd <= o.StartOffset {
		o.CompactedEnd = 0 // the first entry may begin before the start offset
	}
	m := &Importer{Import: o, fs: fsys, dir: dir, previous: segmentTail{maxTimestamp: noTimestamp}}
	m.syncs.SetLimit(1)
	return m, vfs.MkdirAllSynced(fsys, dir)
}

// Add writes the next entries. It does not keep chunk.
func (m *Importer) Add(chunk []byte) error {
	for e, err := range ExportedEntries(chunk) {
		if err == nil {
			err = m.add(e)
		}
		if err != nil {
			return err
		}
	}
	return m.flush()
}

func (m *Importer) add(e Exported) error {
	compacted := e.BaseOffset < m.CompactedEnd
	if err := m.advance(e.BaseOffset, compacted); err != nil {
		return err
	}
	h := frameHeader{
		kind: raft.LogCommand, dataLen: uint32(len(e.Data)), index: m.end.index + 1, term: e.Term,
		baseOffset: e.BaseOffset, nextOffset: e.NextOffset, maxTimestamp: noTimestamp, appendedAt: e.AppendedAt,
	}
	if e.BaseOffset < m.end.offset || !compacted && e.BaseOffset != m.end.offset || e.NextOffset > m.EndOffset ||
		compacted && e.NextOffset > m.CompactedEnd || e.Term < m.end.term || e.Term > m.Term {
		return fmt.Errorf("%w: offsets %d to %d of term %d do not continue offset %d of term %d",
			ErrExport, e.BaseOffset, e.NextOffset, e.Term, m.end.offset, m.end.term)
	}
	for b, err := range record.All(e.Data) {
		if err != nil {
			return fmt.Errorf("%w: offset %d: %w", ErrExport, e.BaseOffset, err)
		}
		h.maxTimestamp = max(h.maxTimestamp, b.MaxTimestamp())
	}
	if m.current != nil && m.tail.size+h.size() > m.SegmentBytes {
		if err := m.seal(0); err != nil {
			return err
		}
	}
	return m.stage(&h, e.Data, compacted)
}

// advance prepares for an entry at an offset. It writes the start file, and ends the compacted part, when due.
func (m *Importer) advance(offset int64, compacted bool) error {
	if m.end.index == 0 {
		m.end = logBase{index: importBase, term: 1, offset: min(offset, m.StartOffset)}
		start := logStart{base: m.end, startOffset: m.StartOffset}
		if err := vfs.ReplaceFile(m.fs, path.Join(m.dir, startFile), start.encode()); err != nil {
			return err
		}
	}
	if compacted || m.current == nil && m.end.offset >= m.CompactedEnd || m.current != nil && !m.current.compacted {
		return nil
	}
	if err := m.begin(true); err != nil {
		return err
	}
	m.end.offset = m.CompactedEnd
	return m.seal(0)
}

// begin creates a segment unless one is being written.
func (m *Importer) begin(compacted bool) (err error) {
	if m.current != nil {
		return nil
	}
	id := segmentIdentity{salt: randomSalt(), sequence: m.end.sequence + 1, compacted: compacted}
	p := preparedSegment{fs: m.fs, name: sequenceName(m.dir, id.sequence, segmentSuffix), id: id}
	if m.file, err = m.fs.Create(p.name); err != nil {
		return err
	}
	m.current = p.activate(m.end, m.previous.size, m.previous.maxTimestamp)
	if compacted { // not clean: the next compaction finds out again which tombstones may expire
		m.current.compaction = &compaction{firstSequence: id.sequence, clean: m.end.offset, lastAppended: noAppendedAt}
	}
	m.tail, m.written, m.end.sequence = *m.current.emptyTail(), segmentHeaderSize, id.sequence
	return nil
}

func (m *Importer) stage(h *frameHeader, data []byte, compacted bool) error {
	if err := m.begin(compacted); err != nil {
		return err
	}
	st, seed := &m.staging, m.current.seed
	h.payloadCRC = payloadSum(seed, nil, data)
	st.arena = h.append(st.arena, seed)
	st.add(data)
	st.arena = append(st.arena, make([]byte, h.size()-frameHeaderSize-h.payloadLen())...)
	m.tail.size += h.size()
	m.tail.maxTimestamp = max(m.tail.maxTimestamp, h.maxTimestamp)
	m.end.index, m.end.term, m.end.offset = h.index, h.term, h.nextOffset
	if compacted {
		m.current.compaction.lastAppended = h.appendedAt
	}
	return nil
}

func (m *Importer) flush() error {
	defer m.staging.reset()
	if m.staging.flush(); len(m.staging.bufs) == 0 {
		return nil
	}
	_, err := m.file.WritevAt(m.staging.bufs, m.written)
	m.written = m.tail.size
	return err
}

// seal completes the current segment, if there is one, with at least the given capacity.
func (m *Importer) seal(capacity int64) error {
	s, f := m.current, m.file
	if s == nil {
		return nil
	}
	if err := m.flush(); err != nil {
		return err
	}
	s.capacity = max(m.tail.size, capacity)
	header := make([]byte, segmentHeaderSize)
	copy(header, s.segmentIdentity.encode())
	copy(header[activationPos:], s.segmentActivation.encode(s.seed))
	if c := s.compaction; c != nil {
		c.size, c.maxTimestamp = m.tail.size, m.tail.maxTimestamp
		c.lastIndex, c.lastTerm, c.nextOffset = m.end.index, m.end.term, m.end.offset
		copy(header[compactionPos:], c.encode(s.seed))
	}
	if _, err := f.WriteAt(header, 0); err != nil {
		return err
	}
	if s.capacity > m.tail.size {
		if err := f.Allocate(s.capacity); err != nil {
			return err
		}
	}
	m.previous, m.current, m.file = m.tail, nil, nil
	m.syncs.Go(func() error { return errors.Join(f.Sync(), f.Close()) })
	return nil
}

// Finish checks that the log is complete and makes it durable. It returns the index of the final no-op. The log needs
// a snapshot at that index.
func (m *Importer) Finish() (index uint64, err error) {
	if err := m.advance(m.StartOffset, false); err != nil {
		return 0, err
	}
	if m.end.offset != m.EndOffset || m.Term < m.end.term {
		return 0, fmt.Errorf("%w: they end at offset %d, not %d", ErrExport, m.end.offset, m.EndOffset)
	}
	if err := m.seal(0); err != nil {
		return 0, err
	}
	noop := frameHeader{
		kind: raft.LogNoop, index: m.end.index + 1, term: m.Term, baseOffset: m.EndOffset, nextOffset: m.EndOffset,
		maxTimestamp: noTimestamp, appendedAt: noAppendedAt,
	}
	if err := m.stage(&noop, nil, false); err != nil {
		return 0, err
	}
	if err := errors.Join(m.seal(min(FirstSegmentBytes, m.SegmentBytes)), m.syncs.Wait()); err != nil {
		return 0, err
	}
	return noop.index, m.fs.SyncDir(m.dir)
}

// Close closes the files. Without Finish, the directory does not hold a valid log.
func (m *Importer) Close() {
	closeFile(m.file)
	m.file = nil
	_ = m.syncs.Wait() // Finish reports it
}
