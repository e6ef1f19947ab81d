package state

import (
	"bytes"
	"hash/maphash"
)

const (
	// entryBytes is about the memory that an entry takes besides its key and value.
	entryBytes = 80
	minSlots   = 8
	// prefetchKeys is the most keys for one call of prefetch. Fewer than minPrefetchEntries are in the processor's cache anyway.
	prefetchKeys, minPrefetchEntries = 64, 4096
	cacheLineBytes                   = 64
)

var keySeed = maphash.MakeSeed()

// entryID identifies an entry until it is removed. It is never 0.
type entryID int32

// entry is a key that was read or changed recently. It has no pointers, so the garbage collector does not scan it.
type entry struct {
	key, value block
	hash       uint32
	logged     int32 // the index of its latest change in the undo log, unless another entry is there
	kind       byte
	dirty      bool
	stored     bool // the last checkpoint has a value
	recent     bool // it was used since the last compaction
	sorted     bool // the index of an order has it
	lists      listSet
}

// listSet says which lists have an entry's id. A later entry with the same id inherits it, so a list has each id at most once.
type listSet byte

const (
	inChanges listSet = 1 << iota
	inPendingValues
	inPendingTimers
)

// join appends the entry's id to a list that lacks it.
func (e *entry) join(which listSet, list *[]entryID, id entryID) {
	if e.lists&which == 0 {
		e.lists, *list = e.lists|which, append(*list, id)
	}
}

// slot is a place in a hash table with linear probing. Its id is 0 if it is empty.
type slot struct {
	hash uint32
	id   entryID
}

// entrySet finds entries by key. The zero entrySet is empty.
type entrySet struct {
	arena
	all     []entry
	removed []entryID
	slots   []slot  // a power of two, of which at most two thirds are used
	last    entryID // of the last lookup: a write usually follows a read of the same key
	touched uint32  // keeps the compiler from omitting the loads of prefetch
}

// at returns an entry, which is valid until the next insert.
func (s *entrySet) at(id entryID) *entry { return &s.all[id-1] }

func (s *entrySet) count() int { return len(s.all) - len(s.removed) }

// heldBytes includes the memory of removed entries and released values, unlike usedBytes.
func (s *entrySet) heldBytes() int { return s.held + entryBytes*len(s.all) }
func (s *entrySet) usedBytes() int { return s.used + entryBytes*s.count() }

// find returns 0 and the hash for insert if the key has no entry.
func (s *entrySet) find(key []byte) (id entryID, hash uint32) {
	if s.last != 0 && bytes.Equal(s.bytes(s.at(s.last).key), key) {
		return s.last, 0
	}
	hash, mask := hashOf(key), uint32(len(s.slots)-1)
	for i := hash & mask; len(s.slots) > 0 && s.slots[i].id != 0; i = (i + 1) & mask {
		if s.slots[i].hash != hash {
			continue
		}
		if e := s.at(s.slots[i].id); bytes.Equal(s.bytes(e.key), key) {
			s.last, e.recent = s.slots[i].id, true
			return s.last, hash
		}
	}
	return 0, hash
}

func hashOf(key []byte) uint32 { return uint32(maphash.Bytes(keySeed, key)) }

// prefetch brings the entries with some hashes into the processor's cache. One lookup waits for a slot, an entry, a key and a
// value in turn. Here, each loop has loads that do not depend on each other, so the processor overlaps them.
func (s *entrySet) prefetch(hashes []uint32) {
	mask, touched := uint32(len(s.slots)-1), uint32(0)
	for _, hash := range hashes {
		touched += s.slots[hash&mask].hash
	}
	var ids [prefetchKeys]entryID
	found := ids[:0]
	for _, hash := range hashes {
		i := hash & mask
		for s.slots[i].id != 0 && s.slots[i].hash != hash {
			i = (i + 1) & mask
		}
		if id := s.slots[i].id; id != 0 {
			found = append(found, id)
		}
	}
	for _, id := range found {
		touched += s.at(id).key.size + uint32(s.at(id).lists)
	}
	for _, id := range found {
		e := s.at(id)
		touched += uint32(s.bytes(e.key)[0])
		if value := s.bytes(e.value); value != nil {
			touched += uint32(value[0]) + uint32(value[min(len(value)-1, cacheLineBytes)]) + uint32(value[len(value)-1])
		}
	}
	s.touched = touched
}

// insert copies a key that has no entry, and its value in the base.
func (s *entrySet) insert(key []byte, hash uint32, value []byte) entryID {
	_, kind, _ := split(key)
	s.last = s.put(entry{hash: hash, kind: kind, stored: value != nil, recent: true}, key, value)
	return s.last
}

func (s *entrySet) put(e entry, key, value []byte) (id entryID) {
	e.key, e.value = s.add(key, nil), s.add(value, nil)
	if n := len(s.removed) - 1; n >= 0 {
		id, s.removed = s.removed[n], s.removed[:n]
		e.lists = s.at(id).lists
		*s.at(id) = e
	} else {
		s.all = append(s.all, e)
		id = entryID(len(s.all))
	}
	if 3*s.count() > 2*len(s.slots) {
		s.resize(max(2*len(s.slots), minSlots))
	}
	s.place(slot{e.hash, id})
	return id
}

func (s *entrySet) resize(slots int) {
	old := s.slots
	s.slots = make([]slot, slots)
	for _, used := range old {
		if used.id != 0 {
			s.place(used)
		}
	}
}

func (s *entrySet) place(used slot) {
	mask := uint32(len(s.slots) - 1)
	i := used.hash & mask
	for s.slots[i].id != 0 {
		i = (i + 1) & mask
	}
	s.slots[i] = used
}

// remove forgets an entry without a value. Later slots move up, so that no probe ends early at the gap.
func (s *entrySet) remove(id entryID) {
	e, mask := s.at(id), uint32(len(s.slots)-1)
	gap := e.hash & mask
	for s.slots[gap].id != id {
		gap = (gap + 1) & mask
	}
	for i := (gap + 1) & mask; s.slots[i].id != 0; i = (i + 1) & mask {
		if (i-s.slots[i].hash)&mask >= (i-gap)&mask {
			s.slots[gap], gap = s.slots[i], i
		}
	}
	s.release(e.key)
	s.slots[gap], *e = slot{}, entry{lists: e.lists}
	s.removed, s.last = append(s.removed, id), 0
}

// compact moves the entries that have values to new memory, the recent ones first, until they use a size. It reports whether all
// have fitted. No entry may be dirty, because ids change.
func (s *entrySet) compact(size int) (all bool) {
	old := *s
	*s = entrySet{all: make([]entry, 0, min(old.count(), size/entryBytes))}
	for _, recent := range [...]bool{true, false} {
		for i := range old.all {
			e := &old.all[i]
			if e.recent != recent || !e.value.present() {
				continue
			}
			if s.usedBytes()+entryBytes+int(e.key.size+e.value.size) > size {
				return false
			}
			s.put(entry{hash: e.hash, kind: e.kind, stored: true}, old.bytes(e.key), old.bytes(e.value))
		}
	}
	return true
}
