package statestore

import (
	"bytes"
	"math"
	"slices"
)

// bufferedBytes is about the memory that a buffered change takes besides its key and value.
const bufferedBytes = 52

// change gives a key a value. A nil value deletes the key.
type change struct{ key, value []byte }

func sizeOf(changes []change) (size int64) {
	for _, c := range changes {
		size += int64(bufferedBytes + len(c.key) + len(c.value))
	}
	return size
}

// run is an immutable list of changes in key order.
type run struct {
	changes []change
	keys    *filter
	size    int64
}

// newRun takes ownership of sorted changes of a size, and copies their bytes to one allocation.
func newRun(changes []change, size int64) run {
	if cap(changes) > len(changes)+len(changes)/8 {
		changes = slices.Clone(changes)
	}
	r := run{changes: changes, keys: newFilter(2*int64(len(changes)), math.MaxInt64), size: size}
	data := make([]byte, 0, r.size-int64(bufferedBytes*len(changes)))
	keep := func(b []byte) []byte {
		if b == nil {
			return nil
		}
		data = append(data, b...)
		return slices.Clip(data[len(data)-len(b):])
	}
	for i, c := range changes {
		r.changes[i] = change{keep(c.key), keep(c.value)}
		r.keys.add(c.key)
	}
	return r
}

// search returns the index of the first change that is not before a key.
func (r run) search(key []byte) (at int, found bool) {
	return slices.BinarySearchFunc(r.changes, change{key: key}, byKey)
}

// buffer holds the changes of checkpoints that the database does not have yet. Unlike Pebble's memtable, a full one keeps only the last
// value of a key, and nothing of a key that was added and deleted. The state of windows and joins thus rarely reaches the disk.
//
// A buffer is immutable. Its runs are in the order of their age, and each is more than twice as large as the next.
type buffer []run

func (b buffer) bytes() (size int64) {
	for _, r := range b {
		size += r.size
	}
	return size
}

func (b buffer) get(key []byte) (value []byte, found bool) {
	for _, r := range slices.Backward(b) {
		if !r.keys.mayHave(key) {
			continue
		}
		if at, found := r.search(key); found {
			return r.changes[at].value, true
		}
	}
	return nil, false
}

func byKey(a, b change) int { return bytes.Compare(a.key, b.key) }

// merge sorts further changes, and merges them with the runs that are not much larger, or with all if the buffer would
// exceed a limit. It also returns the other runs. A deletion is kept only if one of those or the database may have its key.
func (b buffer) merge(changes []change, limit int64, mayBeStored func(key []byte) bool) (older buffer, merged []change, full bool) {
	changes = sorted(changes)
	n, count, size := len(b), len(changes), sizeOf(changes)
	for full = b.bytes()+size > limit; n > 0 && (full || b[n-1].size <= 2*size); n-- {
		size, count = size+b[n-1].size, count+len(b[n-1].changes)
	}
	older, merged = slices.Clone(b[:n]), make([]change, 0, count)
	rest := append(b[n:].cursor(), changes)
	for c := rest.first(); c != nil; c = rest.after(c) {
		if c.value != nil || mayBeStored(c.key) || slices.ContainsFunc(older, func(r run) bool { return r.keys.mayHave(c.key) }) {
			merged = append(merged, *c)
		}
	}
	return older, merged, full
}

// cursor has the remaining changes of several runs, the oldest first.
type cursor [][]change

func (b buffer) cursor() cursor {
	c := make(cursor, len(b), len(b)+1)
	for i, r := range b {
		c[i] = r.changes
	}
	return c
}

// between returns the changes with from <= key < to.
func (b buffer) between(from, to []byte) cursor {
	c := b.cursor()
	for i, r := range b {
		start, _ := r.search(from)
		end, _ := r.search(to)
		c[i] = r.changes[start:max(start, end)]
	}
	return c
}

// first returns the latest change of the first key, or nil.
func (c cursor) first() (first *change) {
	for _, rest := range c {
		if len(rest) > 0 && (first == nil || bytes.Compare(rest[0].key, first.key) <= 0) {
			first = &rest[0]
		}
	}
	return first
}

// after removes all changes with the key of the first one, and returns the new first one.
func (c cursor) after(first *change) *change {
	for i, rest := range c {
		if len(rest) > 0 && (&rest[0] == first || bytes.Equal(rest[0].key, first.key)) {
			c[i] = rest[1:]
		}
	}
	return c.first()
}

// mergedScan adds the changes of a buffer to a scan of the database.
type mergedScan struct {
	changes cursor
	next    *change // changes.first()
	visit   func(key, value []byte) bool
	stopped bool
}

// stored visits the changes before an entry of the database, and the entry unless a change replaces it.
func (m *mergedScan) stored(key, value []byte) bool {
	m.visitBefore(key)
	if !m.stopped && (m.next == nil || !bytes.Equal(m.next.key, key)) {
		m.stopped = !m.visit(key, value)
	}
	return !m.stopped
}

// visitBefore visits all remaining changes if end is nil.
func (m *mergedScan) visitBefore(end []byte) {
	for ; !m.stopped && m.next != nil && (end == nil || bytes.Compare(m.next.key, end) < 0); m.next = m.changes.after(m.next) {
		m.stopped = m.next.value != nil && !m.visit(m.next.key, m.next.value)
	}
}
