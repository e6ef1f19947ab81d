// Package state implements the key-value store and the timers of stateful stages. A state is in memory while it fits. Afterward,
// memory has its changes and recent values, on top of a stored checkpoint.
package state

import (
	"bytes"
	"iter"
)

// Base is the content of the last checkpoint. It is empty while its table is complete.
type Base interface {
	// Get returns a value that stays valid, or nil. The table does not modify it.
	Get(key []byte) ([]byte, error)
	// Scan visits the entries with from <= key < to in order, until visit returns false. Their bytes are valid during
	// the visit.
	Scan(from, to string, visit func(key, value []byte) bool) error
	// Write applies about count changes of distinct keys. A nil value deletes. It does not keep their bytes.
	Write(count int, changes iter.Seq2[[]byte, []byte]) error
}

// Usage is the size of a table, including expired values that have not been removed yet.
type Usage struct {
	Bytes    int64 // of keys and values as stored
	Expiring int64 // values that have an expiry time
	Keys     int64 // including timers and stream times
}

const (
	// CheckpointBytes is half the size of the changes at which a table is full. One more run adds at most 56 MiB to a
	// full table, and a message between brokers holds 80 MiB.
	CheckpointBytes = 8 << 20
	// FramingBytes is the most that a change takes in a checkpoint besides its key and value.
	FramingBytes = 16
	// maxSweptBytes is the size of the changes beyond which a sweep adds none. A checkpoint must fit in a message between brokers.
	maxSweptBytes = 6 * CheckpointBytes
	defaultLimit  = 32 << 20
)

// Table is the state of all stages of a pipeline in one source partition. Not safe for concurrent use. It shares no
// values with its buffer, which saves cache misses at the cost of memory.
type Table struct {
	// Present is the time after which a timestamp is in the future, as of the arrival of the current records.
	Present int64

	base    Base // nil: empty
	err     error
	usage   Usage
	entries entrySet
	limit   int // of Held
	// complete says that the entries have all values, so that a key without an entry is absent.
	complete bool

	changed int       // bytes of the keys and values of dirty
	dirty   []entryID // may also have entries that were removed since
	undo    undoLog
	saved   []change // the committed changes with fromBase, for Restore
	written int      // bytes of the keys and values of the changes since the latest Mark

	values, timers order
	reads          ascent

	stages map[string]*Stage
	sweep  sweepCursor
}

// NewTable returns a table without changes. A nil base makes a temporary table.
func NewTable(base Base, usage Usage) *Table {
	t := &Table{
		base: base, usage: usage, complete: base == nil || usage.Keys == 0, limit: defaultLimit, stages: map[string]*Stage{},
		values: order{kind: kindValue, list: inPendingValues, sorted: newIndex()},
		timers: order{kind: kindTimer, list: inPendingTimers, sorted: newIndex(), ahead: readAhead{eager: true}},
	}
	if t.complete && base != nil {
		t.fail(base.Scan("", "\xff", func(_, _ []byte) bool {
			t.complete = false
			return false
		}))
	}
	return t
}

// Complete reports whether the whole state is in memory. A table that has ceased to be complete stays so.
func (t *Table) Complete() bool { return t.complete }

// Err is the first failure of the base. All results since then are void.
func (t *Table) Err() error { return t.err }

// Usage includes the changes.
func (t *Table) Usage() Usage { return t.usage }

// Held is about the memory that the table takes.
func (t *Table) Held() int { return t.entries.heldBytes() + t.indexBytes() }

func (t *Table) indexBytes() int { return t.values.bytes() + t.timers.bytes() }

// SetLimit sets the memory at which the table is full.
func (t *Table) SetLimit(bytes int) { t.limit = bytes }

// Full reports that a checkpoint is due. A full table still accepts changes.
func (t *Table) Full() bool { return t.Held() >= t.limit || t.ChangedBytes() >= 2*CheckpointBytes }

// ChangedBytes is at least the size of the changes in a checkpoint.
func (t *Table) ChangedBytes() int { return t.changed + FramingBytes*len(t.dirty) }

func (t *Table) fail(err error) {
	if t.err == nil {
		t.err = err
	}
}

// read returns the value of a key without an entry, and does not keep it in memory. The value is valid until the next read.
func (t *Table) read(key []byte) []byte {
	if t.complete {
		return nil
	}
	for _, ahead := range [...]*readAhead{&t.values.ahead, &t.timers.ahead} {
		if value, known := ahead.get(key); known {
			return value
		}
	}
	value, err := t.reads.get(t.base, key)
	t.fail(err)
	return value
}

func (t *Table) get(key []byte) []byte {
	id, hash := t.entries.find(key)
	switch {
	case id != 0:
	case t.complete:
		return nil
	case t.Held() < t.limit+CheckpointBytes: // unlike changes, reads have no limit per call
		id = t.entries.insert(key, hash, t.read(key))
	default:
		return bytes.Clone(t.read(key))
	}
	return t.entries.bytes(t.entries.at(id).value)
}

// set copies value. A nil value deletes.
func (t *Table) set(key, value []byte) { t.setBlock(key, t.entries.add(value, nil)) }

func (t *Table) setBlock(key []byte, value block) {
	id, hash := t.entries.find(key)
	if id == 0 && (value.present() || !t.complete) {
		id = t.entries.insert(key, hash, t.read(key))
	}
	if id == 0 {
		return
	}
	e := t.entries.at(id)
	if !value.present() && !e.value.present() {
		return
	}
	t.undo.changes = append(t.undo.changes, change{id, e.value, !e.dirty && e.stored})
	t.written += len(key) + int(value.size)
	if !e.dirty {
		e.dirty, t.changed = true, t.changed+len(key)+int(e.value.size)
		e.join(inChanges, &t.dirty, id)
	}
	t.replace(id, value)
}

// replace does not release the old value.
func (t *Table) replace(id entryID, value block) {
	e := t.entries.at(id)
	t.count(e, -1)
	t.changed += int(value.size) - int(e.value.size)
	e.value = value
	t.count(e, 1)
	t.noteOrder(id)
}

func (t *Table) count(e *entry, sign int64) {
	if !e.value.present() {
		return
	}
	t.usage.Keys += sign
	t.usage.Bytes += sign * int64(e.key.size+e.value.size)
	if e.kind == kindValue && t.entries.bytes(e.value)[0] == expiring {
		t.usage.Expiring += sign
	}
}

func (t *Table) noteOrder(id entryID) {
	switch t.entries.at(id).kind {
	case kindValue:
		t.values.note(&t.entries, id)
	case kindTimer:
		t.timers.note(&t.entries, id)
	}
}

// first returns the first entry with from <= key < to whose value is accepted. The value is nil if there is none. The key is
// valid until the next change or search.
func (t *Table) first(o *order, from, to []byte, accept func(value []byte) bool) (key, value []byte) {
	if bytes.Compare(from, to) >= 0 {
		return nil, nil
	}
	before := to
	if o.sorted.open(from) {
		t.noteOrders()
	}
	o.sortPending(&t.entries, t.complete)
	if id := o.sorted.first(&t.entries, from, to, accept); id != 0 {
		e := t.entries.at(id)
		key, value = t.entries.bytes(e.key), t.entries.bytes(e.value)
		before = key
	}
	if !t.complete && !bytes.Equal(from, before) {
		if storedKey, stored := t.firstStored(&o.ahead, from, before, to, accept); stored != nil {
			return storedKey, stored
		}
	}
	return key, value
}

// firstStored is first for the unchanged entries of the base. It may read ahead up to end.
func (t *Table) firstStored(ahead *readAhead, from, to, end []byte, accept func(value []byte) bool) (key, value []byte) {
	for _, e := range ahead.loaded(from) {
		if bytes.Compare(e.key, to) >= 0 {
			return nil, nil
		}
		if !t.isDirty(e.key) && accept(e.value) {
			return e.key, bytes.Clone(e.value)
		}
	}
	return t.scanStored(ahead, string(from), string(to), string(end), accept)
}

// scanStored is firstStored for an entry that may not have been read ahead. A scan allocates several times.
func (t *Table) scanStored(ahead *readAhead, from, to, end string, accept func(value []byte) bool) (key, value []byte) {
	t.fail(ahead.scan(t.base, from, to, end, func(k, v []byte) bool {
		if t.isDirty(k) || !accept(v) {
			return true
		}
		key, value = bytes.Clone(k), bytes.Clone(v)
		return false
	}))
	return key, value
}

func (t *Table) isDirty(key []byte) bool {
	id, _ := t.entries.find(key)
	return id != 0 && t.entries.at(id).dirty
}

// Mark returns a point that Rollback can return to, until Commit.
func (t *Table) Mark() int {
	t.written = 0
	return t.undo.mark()
}

// Growth is the most that the changes since the latest Mark add to the next checkpoint. The framing of a key counts once, except
// for the changes of the latest call.
func (t *Table) Growth() int { return t.written + FramingBytes*(len(t.undo.changes)-t.undo.pinned) }

// Uncommitted reports whether there are changes since the last Commit.
func (t *Table) Uncommitted() bool { return len(t.undo.changes) > 0 }

// Rollback reverts the changes since a Mark. Stages must be opened again.
func (t *Table) Rollback(mark int) {
	t.revert(mark)
	clear(t.stages)
}

func (t *Table) revert(mark int) {
	for i := len(t.undo.changes) - 1; i >= mark; i-- {
		c := t.undo.changes[i]
		e := t.entries.at(c.entry)
		t.entries.release(e.value)
		if t.replace(c.entry, c.before); c.fromBase {
			e.dirty, t.changed = false, t.changed-int(e.key.size+e.value.size)
		}
	}
	t.undo.truncate(mark)
}

// Commit makes the changes so far irreversible.
func (t *Table) Commit() {
	for _, c := range t.undo.changes {
		if c.fromBase {
			t.saved = append(t.saved, c)
		} else {
			t.entries.release(c.before)
		}
		e := t.entries.at(c.entry)
		if !e.dirty || e.stored || e.value.present() {
			continue
		}
		t.changed -= int(e.key.size)
		t.entries.remove(c.entry) // it was created and deleted since the last checkpoint
	}
	t.undo.truncate(0)
}

// noteOrders gives the orders the entries that they may have ignored.
func (t *Table) noteOrders() {
	for _, id := range t.dirty {
		t.noteOrder(id)
	}
	for id := entryID(1); t.complete && int(id) <= len(t.entries.all); id++ {
		t.noteOrder(id)
	}
}

// DropIndex frees the memory that has served the scans so far. The next scan of a stage sorts its entries again.
func (t *Table) DropIndex() {
	for i := range t.entries.all {
		e := &t.entries.all[i]
		e.sorted, e.lists = false, e.lists&inChanges
	}
	t.values.forget()
	t.timers.forget()
}

// forgetOrders empties the orders. Only changed entries may be marked as sorted or pending.
func (t *Table) forgetOrders() {
	for _, id := range t.dirty {
		e := t.entries.at(id)
		e.sorted, e.lists = false, e.lists&inChanges
	}
	t.values.forget()
	t.timers.forget()
}
