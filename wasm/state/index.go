package state

import (
	"bytes"

	"github.com/RaduBerinde/btreemap"
)

// sortedBytes is about the memory that an index takes for an entry. Ascending keys leave its nodes half empty.
const sortedBytes = 64

// order serves the scans of one kind of keys. It has the changed entries with values, and in a complete table also the unchanged
// ones. They are sorted only when a scan needs them.
type order struct {
	kind    byte
	list    listSet   // stands for pending
	pending []entryID // has the entries that sorted lacks
	sorted  index
	ahead   readAhead
}

func (o *order) bytes() int { return sortedBytes * o.sorted.len() }

// note must follow each change of an entry's value.
func (o *order) note(entries *entrySet, id entryID) {
	switch e := entries.at(id); {
	case e.value.present() && !e.sorted:
		e.join(o.list, &o.pending, id)
	case !e.value.present() && e.sorted:
		o.sorted.remove(entries.bytes(e.key))
		e.sorted = false
	}
}

// sortPending must precede a search of sorted.
func (o *order) sortPending(entries *entrySet, complete bool) {
	for _, id := range o.pending {
		e := entries.at(id)
		if e.lists &^= o.list; e.kind == o.kind && (e.dirty || complete) && e.value.present() {
			o.sorted.add(entries.bytes(e.key), id)
			e.sorted = true
		}
	}
	o.pending = o.pending[:0]
}

// forget empties the order. No entry may be marked as sorted or pending.
func (o *order) forget() {
	o.pending = nil
	o.sorted.clear()
}

// index orders entries by key. It is an interface so that the packages that use a Table do not compile the generic
// B-tree again.
type index interface {
	// add does not copy the key.
	add(key []byte, id entryID)
	remove(key []byte)
	// first returns the first entry with from <= key < to whose value is accepted, or 0.
	first(entries *entrySet, from, to []byte, accept func(value []byte) bool) entryID
	len() int
	clear()
}

type treeIndex struct {
	tree *btreemap.BTreeMap[[]byte, entryID]
}

func newIndex() index { return treeIndex{btreemap.New[[]byte, entryID](16, bytes.Compare)} }

func (i treeIndex) add(key []byte, id entryID) { i.tree.ReplaceOrInsert(key, id) }
func (i treeIndex) remove(key []byte)          { i.tree.Delete(key) }
func (i treeIndex) len() int                   { return i.tree.Len() }
func (i treeIndex) clear()                     { i.tree.Clear(false) }

func (i treeIndex) first(entries *entrySet, from, to []byte, accept func(value []byte) bool) entryID {
	for _, id := range i.tree.Ascend(btreemap.GE(from), btreemap.LT(to)) {
		if accept(entries.bytes(entries.at(id).value)) {
			return id
		}
	}
	return 0
}
