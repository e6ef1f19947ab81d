package state

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"slices"

	"github.com/RaduBerinde/btreemap"
)

// sortedBytes is about the memory that an index takes for an entry. Ascending keys leave its nodes half empty.
const sortedBytes = 80

// order serves the scans of one kind of keys. It has the changed entries with values, and in a complete table also the unchanged
// ones. They are sorted only when a scan of their stage needs them.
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
			e.sorted = o.sorted.add(entries.bytes(e.key), id)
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
	// open admits the stage of a key, and reports whether that is new.
	open(key []byte) bool
	// add ignores an entry whose stage is not open, and then returns false. It does not copy the key.
	add(key []byte, id entryID) bool
	remove(key []byte)
	// first returns the first entry with from <= key < to whose value is accepted, or 0. It searches only the stage of from.
	first(entries *entrySet, from, to []byte, accept func(value []byte) bool) entryID
	len() int
	clear()
}

// sortKey is a key without its stage and kind. head has its first bytes, such as a timer's time, so that most comparisons do not
// read the arena.
type sortKey struct {
	head uint64
	rest []byte
}

func compareKeys(a, b sortKey) int {
	if a.head != b.head {
		return cmp.Compare(a.head, b.head)
	}
	return bytes.Compare(a.rest, b.rest)
}

type stageTree struct {
	prefix []byte
	tree   *btreemap.BTreeMap[sortKey, entryID]
}

// treeIndex has a tree for each stage, so that a stage's next timer is the first entry of a tree.
type treeIndex struct{ stages []stageTree }

func newIndex() index { return new(treeIndex) }

func (i *treeIndex) open(key []byte) bool {
	if tree, _ := i.locate(key); tree != nil {
		return false
	}
	stage, kind, _ := split(key)
	i.stages = append(i.stages, stageTree{[]byte(prefixOf(string(stage), kind)), btreemap.New[sortKey, entryID](16, compareKeys)})
	return true
}

// locate returns no tree unless the key's stage is open.
func (i *treeIndex) locate(key []byte) (*btreemap.BTreeMap[sortKey, entryID], sortKey) {
	at := slices.IndexFunc(i.stages, func(s stageTree) bool { return bytes.HasPrefix(key, s.prefix) })
	if at < 0 {
		return nil, sortKey{}
	}
	var head [8]byte
	rest := key[len(i.stages[at].prefix):]
	copy(head[:], rest)
	return i.stages[at].tree, sortKey{binary.BigEndian.Uint64(head[:]), rest}
}

func (i *treeIndex) add(key []byte, id entryID) bool {
	tree, k := i.locate(key)
	if tree != nil {
		tree.ReplaceOrInsert(k, id)
	}
	return tree != nil
}

func (i *treeIndex) remove(key []byte) {
	tree, k := i.locate(key)
	if least, _, _ := tree.Min(); compareKeys(least, k) == 0 {
		tree.DeleteMin()
	} else {
		tree.Delete(k)
	}
}

func (i *treeIndex) len() (n int) {
	for _, s := range i.stages {
		n += s.tree.Len()
	}
	return n
}

func (i *treeIndex) clear() { i.stages = nil }

func (i *treeIndex) first(entries *entrySet, from, to []byte, accept func(value []byte) bool) (found entryID) {
	passes := func(_ sortKey, id entryID) bool {
		e := entries.at(id)
		if bytes.Compare(entries.bytes(e.key), to) >= 0 {
			return false
		}
		if accept(entries.bytes(e.value)) {
			found = id
		}
		return found == 0
	}
	tree, start := i.locate(from)
	if least, id, ok := tree.Min(); ok && (compareKeys(least, start) < 0 || passes(least, id)) {
		tree.AscendFunc(btreemap.GE(start), btreemap.Max[sortKey](), passes)
	}
	return found
}
