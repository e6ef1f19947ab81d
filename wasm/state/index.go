package state

import (
	"bytes"

	"github.com/RaduBerinde/btreemap"
)

// order serves the scans of one kind of keys. Changed entries are sorted only when a scan needs them.
type order struct {
	kind     byte
	list     listSet   // stands for pending
	pending  []entryID // has the changed entries with values that sorted lacks
	sorted   index
	ahead    readAhead
	from, to []byte // of the current search
}

// note must follow each change that leaves an entry with a value.
func (o *order) note(id entryID, e *entry) {
	if !e.sorted {
		e.join(o.list, &o.pending, id)
	}
}

// first returns the first changed entry with from <= key < to that has a value and is accepted, or 0.
func (o *order) first(entries *entrySet, from, to string, accept func(value []byte) bool) entryID {
	for _, id := range o.pending {
		e := entries.at(id)
		if e.lists &^= o.list; e.kind == o.kind && e.dirty && e.value.present() {
			o.sorted.add(entries.bytes(e.key), id)
			e.sorted = true
		}
	}
	o.pending, o.from, o.to = o.pending[:0], append(o.from[:0], from...), append(o.to[:0], to...)
	return o.sorted.first(o.from, o.to, func(id entryID) bool {
		value := entries.at(id).value
		return value.present() && accept(entries.bytes(value))
	})
}

func (o *order) reset() {
	o.pending = nil
	o.sorted.clear()
	o.ahead.reset()
}

// index orders entries by key. It is an interface so that the packages that use a Table do not compile the generic
// B-tree again.
type index interface {
	// add does not copy the key.
	add(key []byte, id entryID)
	remove(key []byte)
	// first returns the first entry with from <= key < to that is accepted, or 0.
	first(from, to []byte, accept func(entryID) bool) entryID
	clear()
}

type treeIndex struct {
	tree *btreemap.BTreeMap[[]byte, entryID]
}

func newIndex() index { return treeIndex{btreemap.New[[]byte, entryID](16, bytes.Compare)} }

func (i treeIndex) add(key []byte, id entryID) { i.tree.ReplaceOrInsert(key, id) }
func (i treeIndex) remove(key []byte)          { i.tree.Delete(key) }
func (i treeIndex) clear()                     { i.tree.Clear(false) }

func (i treeIndex) first(from, to []byte, accept func(entryID) bool) entryID {
	for _, id := range i.tree.Ascend(btreemap.GE(from), btreemap.LT(to)) {
		if accept(id) {
			return id
		}
	}
	return 0
}
