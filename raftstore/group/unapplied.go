package group

import (
	"cmp"
	"slices"
	"sync"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/raftstore/internal/recycle"
)

// unappliedBytes bounds the entries that one group keeps in memory.
const unappliedBytes = 8 << 20

// entryBytes is about the memory of an entry without its payload.
const entryBytes = 128

// keptBytes is about the memory of an entry.
func keptBytes(e *raft.Log) int { return entryBytes + payloadBytes(e) }

// unapplied keeps commands in memory from when they are stored until they are applied. In that time a leader sends each to
// every follower, and a follower hands it to the state machine; each of these would else read and check it again.
//
// An entry is looked up by the index and the term that the log has given for it. These two decide its content (Log Matching,
// section 5.3 of the Raft paper), so truncations and snapshots cannot make an answer wrong. Safe for concurrent use.
type unapplied struct {
	mu      sync.Mutex // covers the fields below; no entry is copied under it
	entries []*kept    // by ascending index; they do not change
	bytes   int
}

// kept is an entry with one reference to its memory.
type kept struct {
	raft.Log
	buffer *recycle.Buffer
}

// bytesAt is the memory that the entry at position i adds to the others. The entries that share a buffer are adjacent, and
// the first accounts for it.
func (u *unapplied) bytesAt(i int) int {
	switch e := u.entries[i]; {
	case e.buffer == nil:
		return keptBytes(&e.Log)
	case i > 0 && u.entries[i-1].buffer == e.buffer:
		return entryBytes + len(e.Extensions)
	default:
		return entryBytes + len(e.Extensions) + e.buffer.Size()
	}
}

func payloadBytes(e *raft.Log) int { return len(e.Data) + len(e.Extensions) }

// keep takes the entries that a follower has just stored, as far as there is room. It retains buffer, which holds them all.
func (u *unapplied) keep(entries []*raft.Log, buffer *recycle.Buffer) {
	for _, e := range entries {
		if isKept(e) {
			if buffer.Retain(); !u.add(&kept{*e, buffer}) {
				return
			}
		}
	}
}

// keepCopies is keep for a leader. A proposal's bytes go back to its request when a majority has them, while a slower follower
// may still be sent them.
func (u *unapplied) keepCopies(entries []*raft.Log, allocate func(int) ([]byte, *recycle.Buffer)) {
	for _, e := range entries {
		if !isKept(e) {
			continue
		}
		data, buffer := allocate(len(e.Data))
		own := &kept{*e, buffer}
		own.Data, own.Extensions = append(data[:0], e.Data...), slices.Clone(e.Extensions)
		if !u.add(own) {
			return
		}
	}
}

func isKept(e *raft.Log) bool { return e.Type == raft.LogCommand && keptBytes(e) <= unappliedBytes }

// add takes over an entry, and reports whether there was room for it. It replaces those that were truncated for it.
func (u *unapplied) add(e *kept) bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	i, _ := u.searchLocked(e.Index)
	u.deleteLocked(i, len(u.entries))
	u.entries = append(u.entries, e)
	if u.bytes += u.bytesAt(i); u.bytes > unappliedBytes {
		u.deleteLocked(i, i+1)
		return false
	}
	return true
}

// get returns an entry, which must not be changed, or nil. It adds a reference to the entry's memory to held.
func (u *unapplied) get(index, term uint64, held *recycle.Buffers) *raft.Log {
	u.mu.Lock()
	defer u.mu.Unlock()
	i, found := u.searchLocked(index)
	if !found || u.entries[i].Term != term {
		return nil
	}
	e := u.entries[i]
	e.buffer.Retain()
	held.Add(e.buffer)
	return &e.Log
}

// dropBefore forgets the entries before an index.
func (u *unapplied) dropBefore(index uint64) {
	u.mu.Lock()
	defer u.mu.Unlock()
	i, _ := u.searchLocked(index)
	u.deleteLocked(0, i)
}

// dropAfter forgets the entries after an index.
func (u *unapplied) dropAfter(index uint64) {
	u.mu.Lock()
	defer u.mu.Unlock()
	i, _ := u.searchLocked(index + 1)
	u.deleteLocked(i, len(u.entries))
}

func (u *unapplied) searchLocked(index uint64) (i int, found bool) {
	return slices.BinarySearchFunc(u.entries, index, func(e *kept, index uint64) int { return cmp.Compare(e.Index, index) })
}

func (u *unapplied) deleteLocked(from, to int) {
	for i := from; i < min(to+1, len(u.entries)); i++ { // the next entry may take over a buffer
		u.bytes -= u.bytesAt(i)
	}
	for _, e := range u.entries[from:to] {
		e.buffer.Release()
	}
	if from == 0 && to < len(u.entries) { // moving the rest for each applied entry would take quadratic time
		clear(u.entries[:to])
		u.entries = u.entries[to:]
	} else {
		u.entries = slices.Delete(u.entries, from, to)
	}
	if from < len(u.entries) {
		u.bytes += u.bytesAt(from)
	}
}
