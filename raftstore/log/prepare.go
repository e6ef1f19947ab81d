package log

import (
	"crypto/rand"
	"encoding/binary"
	"fmt"

	"github.com/wasmill/wasmill/raftstore/vfs"
)

// preparedSegment is a file with its final name, its space and its identity, but not yet a place in the log.
type preparedSegment struct {
	fs       vfs.FS
	file     vfs.File
	name     string
	id       segmentIdentity
	capacity int64
	recycled bool     // its blocks were written in an earlier use
	leftover leftover // guarded by head.mu
}

// activate describes the segment as the continuation of base, the end of the segment before it. The log
// holds the first reference to the result.
func (p *preparedSegment) activate(base logBase, prevSize, prevMaxTimestamp int64) *segment {
	s := &segment{
		fs: p.fs, name: p.name, segmentIdentity: p.id, seed: frameSeed(p.id.salt),
		segmentActivation: segmentActivation{
			baseIndex: base.index + 1, prevTerm: base.term, baseOffset: base.offset,
			prevSequence: base.sequence, prevSize: prevSize, prevMaxTimestamp: prevMaxTimestamp,
			capacity: p.capacity,
		},
		file: p.file, refs: 1, leftover: p.leftover,
	}
	s.tail.Store(s.emptyTail())
	s.private.Store(true)
	return s
}

// prepare makes a segment file. Its space, identity and name are durable when it returns. It needs no lock:
// the sequence is the caller's alone.
func (d *directory) prepare(sequence uint64, capacity int64) (*preparedSegment, error) {
	temp := sequenceName(d.dir, sequence, prepareSuffix)
	p := &preparedSegment{
		fs: d.fs, name: sequenceName(d.dir, sequence, segmentSuffix), capacity: capacity, leftover: noLeftover,
		id: segmentIdentity{salt: d.newSalt(), sequence: sequence},
	}
	err := d.obtain(p, temp)
	if err == nil {
		err = p.initialize(temp)
	}
	if err == nil {
		err = d.fs.SyncDir(d.dir)
	}
	if err != nil {
		if p.file != nil {
			_ = p.file.Close()
			// What cannot be removed is removed by the next Open.
			_ = d.fs.Remove(temp)
			_ = d.fs.Remove(p.name)
		}
		return nil, fmt.Errorf("prepare %s: %w", p.name, err)
	}
	return p, nil
}

// obtain opens a recycled or a new file of at least p.capacity bytes under the name temp.
func (d *directory) obtain(p *preparedSegment, temp string) error {
	if d.recycler != nil {
		f, size, err := d.recycler.take(p.capacity, temp)
		if err != nil {
			return err
		}
		if f != nil {
			p.file, p.capacity, p.recycled, p.leftover = f, size, true, newLeftover
			return nil
		}
	}
	return d.recycler.relieved(p.capacity, func() error {
		if p.file == nil {
			f, err := d.fs.Create(temp)
			if err != nil {
				return err
			}
			p.file = f
		}
		return p.file.Allocate(p.capacity)
	})
}

// initialize writes a new identity over the whole header block, makes it durable, and only then gives the
// file its name: a file with a segment's name has an identity. Frames of a recycled file's earlier use stay
// where they are; they do not check under the new salt.
func (p *preparedSegment) initialize(temp string) error {
	block := make([]byte, segmentHeaderSize)
	copy(block, p.id.encode())
	if _, err := p.file.WriteAt(block, 0); err != nil {
		return err
	}
	if err := p.file.Sync(); err != nil {
		return err
	}
	return p.fs.Rename(temp, p.name)
}

func randomSalt() uint64 {
	var b [8]byte
	_, _ = rand.Read(b[:]) // never fails
	return binary.LittleEndian.Uint64(b[:])
}
