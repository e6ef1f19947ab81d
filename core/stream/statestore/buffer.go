package statestore

import (
	"bytes"
	"slices"
)

// buffer holds the changes of checkpoints that the database does not have yet. Unlike Pebble's memtable, a full one keeps only the last
// value of a key, and nothing of a key that was added and deleted. The state of windows and joins thus rarely reaches the disk.
//
// A buffer is immutable. Its runs are in the order of their age, and each is more than 1/mergeRatio as large as all later ones.
type buffer []run

// mergeRatio makes four runs of one size into one. A change is then copied half as often as if two were merged.
const mergeRatio = 3

func (b buffer) bytes() (size int64) {
	for _, r := range b {
		size += r.size()
	}
	return size
}

func (b buffer) get(key []byte) (value []byte, found bool) {
	hash := hashOf(key)
	for i := range slices.Backward(b) {
		r := &b[i]
		if !r.keys.mayHave(hash) {
			continue
		}
		if at, found := r.search(key); found {
			return r.at(at).value, true
		}
	}
	return nil, false
}

// merge sorts further changes, and merges them with the runs that have become too small, or with all if the buffer would exceed a
// limit. It also returns the other runs. A deletion is kept only if one of those or the database may have its key.
func (b buffer) merge(changes []change, limit int64, mayBeStored func(key []byte) bool) (older buffer, merged run, full bool) {
	changes = slices.DeleteFunc(sorted(changes), func(c change) bool { return !b.needs(&c, mayBeStored) })
	added := packed(changes)
	n, later := len(b), added.size()
	full = b.bytes()+later > limit
	for i := range slices.Backward(b) {
		if full || mergeRatio*b[i].size() <= later {
			n = i
		}
		later += b[i].size()
	}
	if older = slices.Clone(b[:n]); n == len(b) {
		return older, added, full
	}
	newer := append(slices.Clone(b[n:]), added)
	merged = newer.room()
	rest := newer.cursor()
	for c := rest.first(); c != nil; c = rest.after(c) {
		if older.needs(c, mayBeStored) {
			merged.add(*c)
		}
	}
	return older, merged, full
}

// needs is false for the deletion of a key that neither the buffer nor the database has.
func (b buffer) needs(c *change, mayBeStored func(key []byte) bool) bool {
	if c.value != nil || mayBeStored(c.key) {
		return true
	}
	hash := hashOf(c.key)
	return slices.ContainsFunc(b, func(r run) bool { return r.keys.mayHave(hash) })
}

// room returns an empty run that can take all changes of the buffer.
func (b buffer) room() run {
	var count, size int
	for _, r := range b {
		count, size = count+len(r.ends), size+len(r.data)
	}
	return run{data: make([]byte, 0, size), ends: make([]uint32, 0, count)}
}

// cursor has the remaining changes of several runs, the oldest first.
type cursor []span

// span is the remaining changes of one run.
type span struct {
	run      *run
	next     change // the one at the index from, if that is before to
	from, to int
}

func (s *span) seek(from int) {
	if s.from = from; from < s.to {
		s.next = s.run.at(from)
	}
}

func (b buffer) cursor() cursor {
	c := make(cursor, len(b))
	for i := range b {
		c[i] = span{run: &b[i], to: len(b[i].ends)}
		c[i].seek(0)
	}
	return c
}

// between returns the changes with from <= key < to.
func (b buffer) between(from, to []byte) cursor {
	c := b.cursor()
	for i := range b {
		start, _ := b[i].search(from)
		c[i].to, _ = b[i].search(to)
		c[i].seek(start)
	}
	return c
}

// first returns the latest change of the first key, or nil. The pointer is valid until after, and the bytes as long as the run.
func (c cursor) first() (first *change) {
	for i := range c {
		if s := &c[i]; s.from < s.to && (first == nil || bytes.Compare(s.next.key, first.key) <= 0) {
			first = &s.next
		}
	}
	return first
}

// after removes all changes with the key of the first one, and returns the new first one.
func (c cursor) after(first *change) *change {
	key := first.key
	for i := range c {
		if s := &c[i]; s.from < s.to && (&s.next == first || bytes.Equal(s.next.key, key)) {
			s.seek(s.from + 1)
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
