package group

import (
	"bytes"
	"cmp"
	"slices"
	"sync"

	"github.com/hashicorp/raft"
)

// unappliedBytes bounds the entries that one group keeps in memory.
const unappliedBytes = 8 << 20

// keptBytes is about the memory of an entry.
func keptBytes(e *raft.Log) int { return 128 + payloadBytes(e) }

// unapplied keeps commands in memory from when they are stored until they are applied. In that time a leader sends each to
// every follower, and a follower hands it to the state machine; each of these would else read and check it again.
//
// An entry is looked up by the index and the term that the log has given for it. These two decide its content (Log Matching,
// section 5.3 of the Raft paper), so truncations and snapshots cannot make an answer wrong. Safe for concurrent use.
type unapplied struct {
	mu      sync.Mutex  // covers the fields below; no entry is copied under it
	entries []*raft.Log // by ascending index; they do not change
	bytes   int
}

func payloadBytes(e *raft.Log) int { return len(e.Data) + len(e.Extensions) }

// keep takes entries that were just stored, as far as there is room. Borrowed ones are copied: a proposal's bytes go back to
// its request when a majority has them, while a slower follower may still be sent them.
func (u *unapplied) keep(entries []*raft.Log, borrowed bool) {
	for _, e := range entries {
		if e.Type != raft.LogCommand || keptBytes(e) > unappliedBytes {
			continue
		}
		own := *e
		if borrowed {
			own.Data, own.Extensions = bytes.Clone(e.Data), bytes.Clone(e.Extensions)
		}
		if !u.add(&own) {
			return
		}
	}
}

// add reports whether there was room for an entry. It replaces those that were truncated for it.
func (u *unapplied) add(e *raft.Log) bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	i, _ := u.searchLocked(e.Index)
	u.deleteLocked(i, len(u.entries))
	if u.bytes+keptBytes(e) > unappliedBytes {
		return false
	}
	u.entries, u.bytes = append(u.entries, e), u.bytes+keptBytes(e)
	return true
}

// get returns an entry, which must not be changed, or nil.
func (u *unapplied) get(index, term uint64) *raft.Log {
	u.mu.Lock()
	defer u.mu.Unlock()
	if i, found := u.searchLocked(index); found && u.entries[i].Term == term {
		return u.entries[i]
	}
	return nil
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
	return slices.BinarySearchFunc(u.entries, index, func(e *raft.Log, index uint64) int { return cmp.Compare(e.Index, index) })
}

func (u *unapplied) deleteLocked(from, to int) {
	for _, e := range u.entries[from:to] {
		u.bytes -= keptBytes(e)
	}
	if from == 0 && to < len(u.entries) { // moving the rest for each applied entry would take quadratic time
		clear(u.entries[:to])
		u.entries = u.entries[to:]
	} else {
		u.entries = slices.Delete(u.entries, from, to)
	}
}
