package journal

import (
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/wasmill/wasmill/raftstore/vfs"
)

const (
	tempSuffix = ".tmp"
	// fillPiece is the size of the writes that create the file. Larger ones give the page cache larger units, which
	// slow small commits.
	fillPiece = 64 << 10
	// flushParallelism bounds the syncs of a checkpoint that compete with commits for the disk.
	flushParallelism = 4
)

// Source is a log that adds records.
type Source interface {
	// Flush makes everything that the source has added durable without the journal.
	Flush() error
}

// Writer appends to one half of a journal while a checkpoint empties the other. It never waits for space: Add refuses
// a record that does not fit. Add, Wait and Read are safe for concurrent use; Checkpoint and Close need one caller.
type Writer struct {
	fs   vfs.FS
	file vfs.File
	name string
	full func() // called under mu when a half needs a checkpoint

	// turn has an element during each write and its sync. Linux reports a write error to only one of two concurrent
	// syncs.
	turn  chan struct{}
	spare [][]byte // guarded by mu; of earlier commits. Two are in use: one is written while the other collects records

	mu      sync.Mutex // below turn
	halves  [2]half
	active  int
	open    *Commit // collects records
	failure error   // of a commit; no block is written after it
}

// half is guarded by Writer.mu.
type half struct {
	start, end int64
	next       int64 // position of the next block
	written    int64 // end of the blocks that were written since the last erasure
	salt       uint64
	sources    map[Source]struct{}
	last       *Commit
	sealed     bool // it accepts no commit until its checkpoint
}

// Commit is a block of records that become durable together.
type Commit struct {
	writer *Writer
	half   *half
	block  []byte
	done   chan struct{}
	err    error // set before done is closed
}

// Create writes an empty journal. Its blocks are written once in advance, so that a commit changes no metadata of the
// file system. full is called when Checkpoint is due; it must not block.
func Create(fsys vfs.FS, name string, size int64, full func()) (*Writer, error) {
	w := &Writer{fs: fsys, name: name, full: full, turn: make(chan struct{}, 1)}
	size = size / 2 &^ (pageSize - 1)
	for i := range w.halves {
		w.halves[i] = half{start: int64(i) * size, end: int64(i+1) * size}
	}
	err := Remove(fsys, name)
	if err == nil {
		w.file, err = fsys.Create(name + tempSuffix)
	}
	if err != nil {
		return nil, fmt.Errorf("create journal: %w", err)
	}
	if err := w.initialize(); err != nil {
		return nil, errors.Join(fmt.Errorf("create journal: %w", err), w.file.Close(), Remove(fsys, name))
	}
	return w, nil
}

func (w *Writer) initialize() error {
	zeros, size := make([]byte, fillPiece), w.halves[1].end
	if err := w.file.Allocate(size); err != nil {
		return err
	}
	for pos := int64(0); pos < size; pos += fillPiece {
		if _, err := w.file.WriteAt(zeros[:min(fillPiece, size-pos)], pos); err != nil {
			return err
		}
	}
	for i := range w.halves {
		if err := w.empty(&w.halves[i], false); err != nil {
			return err
		}
	}
	if err := w.file.Sync(); err != nil {
		return err
	}
	if err := w.fs.Rename(w.name+tempSuffix, w.name); err != nil {
		return err
	}
	return w.fs.SyncDir(path.Dir(w.name))
}

// Remove durably removes a journal and an incomplete one.
func Remove(fsys vfs.FS, name string) error {
	for _, name := range []string{name + tempSuffix, name} {
		if err := fsys.Remove(name); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return fsys.SyncDir(path.Dir(name))
}

// Add copies size bytes of data into the next commit. It returns nil if the journal has no room or has failed.
func (w *Writer) Add(s Source, p Place, data [][]byte, size int) *Commit {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.failure != nil {
		return nil
	}
	c := w.open
	if c == nil {
		if w.halves[w.active].sealed {
			w.active ^= 1
		}
		if w.halves[w.active].sealed {
			return nil
		}
		c = &Commit{writer: w, half: &w.halves[w.active], block: w.newBlockLocked(), done: make(chan struct{})}
	}
	h := c.half
	if h.next+int64(len(c.block)+recordHeaderSize+len(p.Dir)+size) > h.end {
		w.sealLocked(h)
		return nil
	}
	c.block = appendRecord(c.block, p, data, size)
	w.open, h.last, h.sources[s] = c, c, struct{}{}
	return c
}

// newBlockLocked returns a block with an empty header.
func (w *Writer) newBlockLocked() (block []byte) {
	if last := len(w.spare) - 1; last >= 0 {
		block, w.spare = w.spare[last][:0], w.spare[:last]
	}
	return append(block, make([]byte, blockHeaderSize)...)
}

func (w *Writer) sealLocked(h *half) {
	if !h.sealed {
		h.sealed = true
		w.full()
	}
}

// Wait returns when the commit is durable. The first caller who finds the file idle writes it for all. After an error,
// the records may or may not be in the journal.
func (c *Commit) Wait() error {
	w := c.writer
	select {
	case <-c.done:
	case w.turn <- struct{}{}:
		select {
		case <-c.done:
		default:
			c.err = w.write(c)
			close(c.done)
		}
		<-w.turn
	}
	return c.err
}

// write commits the open block. The caller has the turn.
func (w *Writer) write(c *Commit) error {
	w.mu.Lock()
	h, err := c.half, w.failure
	pos, salt := h.next, h.salt
	w.open = nil
	// Sealing early keeps room for a large commit, whose records would otherwise be refused one by one.
	if h.next += int64(wholePages(len(c.block))); h.end-h.next < (h.end-h.start)/16 {
		w.sealLocked(h)
	}
	h.written = max(h.written, h.next)
	w.mu.Unlock()
	block := finishBlock(c.block, salt)
	if err == nil {
		err = w.writeSynced(block, pos)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.spare, c.block, w.failure = append(w.spare, block), nil, cmp.Or(w.failure, err)
	return err
}

func (w *Writer) writeSynced(b []byte, pos int64) error {
	if _, err := w.file.WriteAt(b, pos); err != nil {
		return err
	}
	return w.file.SyncData()
}

// Checkpoint flushes the sources of the halves that are full and empties those halves. With all, it then does the same
// for a partly filled half. A half keeps its records while one of its sources fails.
func (w *Writer) Checkpoint(all bool) error {
	err := errors.Join(w.checkpoint(&w.halves[0], ifFull), w.checkpoint(&w.halves[1], ifFull))
	w.mu.Lock()
	active := &w.halves[w.active]
	all = all && !active.sealed
	w.mu.Unlock()
	if all {
		err = errors.Join(err, w.checkpoint(active, ifUsed))
	}
	return err
}

// Erase is a checkpoint of both halves that also overwrites their blocks, which may hold records that were deleted since.
// It must not run concurrently with Checkpoint.
func (w *Writer) Erase() error {
	return errors.Join(w.checkpoint(&w.halves[0], erasing), w.checkpoint(&w.halves[1], erasing))
}

// checkpointKind says which halves a checkpoint empties.
type checkpointKind int

const (
	ifFull  checkpointKind = iota
	ifUsed                 // also a partly filled half
	erasing                // also a half with invalid blocks, which are overwritten
)

func (w *Writer) checkpoint(h *half, kind checkpointKind) error {
	w.mu.Lock()
	h.sealed = h.sealed || kind != ifFull && h.last != nil || kind == erasing && h.written > 0
	sealed, last := h.sealed, h.last
	w.mu.Unlock()
	if !sealed {
		return nil
	}
	if last != nil {
		_ = last.Wait() // after a failure, the sources sync their own files
	}
	var flushes errgroup.Group
	flushes.SetLimit(flushParallelism)
	for s := range h.sources { // Add leaves a sealed half alone once its last commit is written
		flushes.Go(s.Flush)
	}
	if err := flushes.Wait(); err != nil {
		return err
	}
	return w.empty(h, kind == erasing)
}

// empty gives a sealed half a new salt, which invalidates its blocks. With erase, it then overwrites them.
func (w *Writer) empty(h *half, erase bool) error {
	var random [8]byte
	_, _ = rand.Read(random[:]) // never fails
	salt := le.Uint64(random[:])
	if err := w.writeInTurn(halfHeader(salt, h.end-h.start), h.start); err != nil {
		return err
	}
	if erase {
		if err := w.overwrite(h); err != nil {
			return err
		}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	h.next, h.salt, h.sources, h.last, h.sealed = h.start+pageSize, salt, map[Source]struct{}{}, nil, false
	return nil
}

// overwrite fills the invalid blocks of a sealed half with zeros. Commits to the other half continue between the pieces.
func (w *Writer) overwrite(h *half) error {
	zeros := make([]byte, fillPiece)
	for pos := h.start + pageSize; pos < h.written; pos += fillPiece {
		if err := w.writeInTurn(zeros[:min(fillPiece, h.written-pos)], pos); err != nil {
			return err
		}
	}
	h.written = 0
	return nil
}

func (w *Writer) writeInTurn(b []byte, pos int64) error {
	w.turn <- struct{}{}
	defer func() { <-w.turn }()
	return w.writeSynced(b, pos)
}

// Failure returns the error after which the writer accepts no records, or nil.
func (w *Writer) Failure() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.failure
}

// Read returns the records that are written. Commits wait meanwhile.
func (w *Writer) Read() ([]Record, error) {
	w.turn <- struct{}{}
	defer func() { <-w.turn }()
	return Read(w.fs, w.name)
}

// Close stops the writer, runs a last checkpoint and closes the file. After an error, the file may still hold records.
func (w *Writer) Close() error {
	w.mu.Lock()
	w.failure = fs.ErrClosed
	w.mu.Unlock()
	return errors.Join(w.Checkpoint(true), w.file.Close())
}
