package log

import (
	"fmt"
	"math"
	"sync"

	"github.com/wasmill/wasmill/raftstore/vfs"
)

// leftover says whether a segment file may hold, behind its last frame, the deleted records of an earlier use.
type leftover uint8

const (
	newLeftover  leftover = iota // it may; this is also the state of a segment found at startup
	agedLeftover                 // it may, and did so at the last call of EraseLeftovers
	noLeftover
)

// erase ages a new leftover and removes an aged one.
func (l *leftover) erase(remove func() error) error {
	if *l == agedLeftover {
		if err := remove(); err != nil {
			return err
		}
	}
	*l = min(*l+1, noLeftover)
	return nil
}

// eraser removes leftovers from the files of one log.
type eraser struct {
	removeMu  *sync.Mutex
	head      *head
	list      *segmentList
	files     *directory
	allocator *allocator
}

// EraseLeftovers erases the deleted records in recycled files that the log has not overwritten since the previous call.
// The delay spares a busy log the work. It does not sync: after a crash, all segments are checked again.
func (e *eraser) EraseLeftovers() error {
	e.removeMu.Lock() // a sealed segment stays sealed and in the log
	defer e.removeMu.Unlock()
	sealed, err := e.eraseUnsealed()
	for i := 0; i < len(sealed) && err == nil; i++ {
		s := sealed[i]
		err = s.leftover.erase(func() error {
			if s.compacted { // it ends with its last frame
				return nil
			}
			return e.files.inFile(s, func(f vfs.File) error { return eraseBehind(f, s.tail.Load().size) })
		})
	}
	if err != nil {
		return fmt.Errorf("erase deleted records in %s: %w", e.files.dir, err)
	}
	return nil
}

// eraseUnsealed handles the active and the prepared segment, and returns the others.
func (e *eraser) eraseUnsealed() (sealed []*segment, err error) {
	h := e.head
	h.mu.Lock()
	defer h.mu.Unlock()
	if err := h.usableLocked(); err != nil {
		return nil, err
	}
	if next := e.allocator.next; next != nil {
		err := next.leftover.erase(func() error {
			next.recycled = false
			return eraseBehind(next.file, segmentHeaderSize)
		})
		if err != nil {
			return nil, err
		}
	}
	sealed = e.list.state.Load().segments
	if h.active == nil {
		return sealed, nil
	}
	return sealed[:len(sealed)-1], h.active.leftover.erase(func() error {
		h.padding.recycled = false
		return eraseBehind(h.file, h.writtenLocked().size)
	})
}

// eraseBehind erases the blocks that follow a segment's last frame. Appends pad the block of that frame with zeros.
func eraseBehind(f vfs.File, size int64) error {
	return vfs.Erase(f, roundUp(size, blockSize), math.MaxInt64)
}
