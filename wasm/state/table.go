// Package state implements the key-value store and the timers of stateful stages, as changes in memory on top of a
// stored checkpoint.
package state

import (
	"bytes"
	"iter"
)

// Base is the content of the last checkpoint.
type Base interface {
	// Get returns a value that stays valid, or nil. The table does not modify it.
	Get(key []byte) ([]byte, error)
	// Scan visits the entries with from <= key < to in order, until visit returns false. Their bytes are valid during
	// the visit.
	Scan(from, to string, visit func(key, value []byte) bool) error
}

// Usage is the size of a table, including expired values that have not been removed yet.
type Usage struct {
	Bytes    int64 // of keys and values as stored
	Expiring int64 // values that have an expiry time
	Keys     int64 // including timers and stream times
}

const (
	// entryBytes is about the memory that an entry takes besides its key and value.
	entryBytes = 128
	// CheckpointBytes is the size of the changed keys and values at which a table is full.
	CheckpointBytes = 8 << 20
	defaultLimit    = 32 << 20
)

// entry is a key that was read or changed recently.
type entry struct {
	key    string
	value  []byte // nil: absent
	kind   byte
	dirty  bool
	stored bool // the base has a value
	logged int  // the index of its latest change in the undo log, unless another entry is there
}

// Table is the state of all stages of a pipeline in one source partition. Not safe for concurrent use.
type Table struct {
	base    Base // nil: empty
	err     error
	usage   Usage
	entries map[string]*entry
	last    *entry // of the last lookup: a write usually follows a read of the same key
	held    int    // memory of entries and undo
	limit   int    // of held
	// complete says that the base was empty at first and no value has been evicted, so that a key without an entry is absent.
	complete bool

	changed int // bytes of the keys and values of dirty
	dirty   []*entry
	undo    undoLog

	values, timers order
	reads          ascent

	stages map[string]*Stage
	swept  string // where Sweep continues
}

// NewTable returns a table without changes. A nil base makes a temporary table.
func NewTable(base Base, usage Usage) *Table {
	t := &Table{
		base: base, usage: usage, complete: base == nil || usage.Keys == 0, limit: defaultLimit, entries: map[string]*entry{}, stages: map[string]*Stage{},
		values: order{kind: kindValue, sorted: newIndex()}, timers: order{kind: kindTimer, sorted: newIndex(), ahead: readAhead{eager: true}},
	}
	if t.complete && base != nil {
		t.fail(base.Scan("", "\xff", func(_, _ []byte) bool {
			t.complete = false
			return false
		}))
	}
	return t
}

// Err is the first failure to read the base. All results since then are void.
func (t *Table) Err() error { return t.err }

// Usage includes the changes.
func (t *Table) Usage() Usage { return t.usage }

// Held is about the memory that the table takes.
func (t *Table) Held() int { return t.held }

// SetLimit sets the memory at which the table is full.
func (t *Table) SetLimit(bytes int) { t.limit = bytes }

// Full reports that a checkpoint is due. A full table still accepts changes.
func (t *Table) Full() bool { return t.held >= t.limit || t.changed >= CheckpointBytes }

func (t *Table) fail(err error) {
	if t.err == nil {
		t.err = err
	}
}

// read returns the value of a key without an entry, and does not keep it in memory.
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

func (t *Table) find(key []byte) *entry {
	if t.last == nil || t.last.key != string(key) {
		t.last = t.entries[string(key)]
	}
	return t.last
}

func (t *Table) get(key []byte) []byte {
	if e := t.find(key); e != nil {
		return e.value
	}
	if t.complete {
		return nil
	}
	value := t.read(key)
	if t.held < t.limit+CheckpointBytes { // unlike changes, reads have no limit per call
		t.keep(key, value)
	}
	return value
}

func (t *Table) keep(key, value []byte) *entry {
	_, kind, _ := split(key)
	e := &entry{key: string(key), value: value, kind: kind, stored: value != nil}
	t.entries[e.key], t.last = e, e
	t.held += entryBytes + len(key) + len(value)
	return e
}

// set takes ownership of value. A nil value deletes.
func (t *Table) set(key, value []byte) {
	e := t.find(key)
	if e == nil && (value != nil || !t.complete) {
		e = t.keep(key, t.read(key))
	}
	if e == nil || value == nil && e.value == nil {
		return
	}
	if !e.dirty {
		e.dirty, t.dirty = true, append(t.dirty, e)
		t.changed += len(key) + len(e.value)
	}
	t.undo.changes = append(t.undo.changes, change{e, e.value})
	t.held += len(value)
	t.replace(e, value)
}

func (t *Table) replace(e *entry, value []byte) {
	t.count(e, -1)
	t.changed += len(value) - len(e.value)
	e.value = value
	t.count(e, 1)
}

func (t *Table) count(e *entry, sign int64) {
	if e.value == nil {
		return
	}
	t.usage.Keys += sign
	t.usage.Bytes += sign * int64(len(e.key)+len(e.value))
	if e.kind == kindValue && e.value[0] == expiring {
		t.usage.Expiring += sign
	}
}

// first returns the first entry with from <= key < to whose value is accepted. The value is nil if there is none.
func (t *Table) first(o *order, from, to string, accept func(value []byte) bool) (key string, value []byte) {
	if from >= to {
		return "", nil
	}
	o.update(t.dirty)
	end := to
	if e := o.sorted.first(from, to, accept); e != nil {
		key, value, to = e.key, e.value, e.key
	}
	if t.base == nil || from == to {
		return key, value
	}
	t.fail(o.ahead.scan(t.base, from, to, end, func(k, v []byte) bool {
		switch e := t.find(k); {
		case e != nil && e.dirty || !accept(v):
			return true
		case e != nil && e.value != nil:
			key, value = e.key, e.value
		default:
			key, value = string(k), bytes.Clone(v)
		}
		return false
	}))
	return key, value
}

// Mark returns a point that Rollback can return to, until Commit.
func (t *Table) Mark() int { return t.undo.mark() }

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
		t.held -= len(c.entry.value)
		t.replace(c.entry, c.before)
	}
	t.undo.truncate(mark)
}

// Commit makes the changes so far irreversible.
func (t *Table) Commit() {
	for _, c := range t.undo.changes {
		t.held -= len(c.before)
	}
	t.undo.truncate(0)
}

// Changes yields the stored keys that were changed since the last checkpoint, with nil for those that are deleted.
// It omits a key that was created and deleted since then. The table never modifies a committed value.
func (t *Table) Changes() iter.Seq2[string, []byte] {
	return func(yield func(string, []byte) bool) {
		for _, e := range t.dirty {
			if (e.stored || e.value != nil) && !yield(e.key, e.value) {
				return
			}
		}
	}
}

// Changed is the number of Changes, including the omitted ones.
func (t *Table) Changed() int { return len(t.dirty) }

// Checkpointed ends the changes, which the base must now contain. The values stay in memory unless the table is
// nearly full.
func (t *Table) Checkpointed() {
	t.Commit()
	for _, e := range t.dirty {
		e.dirty, e.stored = false, e.value != nil
		if !e.stored {
			t.forget(e)
		}
	}
	if t.held >= t.limit/4*3 {
		t.evict(0, func(e *entry) bool { return e.value == nil }) // the base answers for most absent keys from its filter
		t.evict(t.limit/2, func(*entry) bool { return true })
	}
	t.dirty, t.changed, t.undo = nil, 0, undoLog{}
	t.values.reset()
	t.timers.reset()
	t.reads = ascent{}
}

func (t *Table) forget(e *entry) {
	delete(t.entries, e.key)
	t.held, t.last = t.held-entryBytes-len(e.key)-len(e.value), nil
	t.complete = t.complete && (e.value == nil || t.base == nil)
}

// evict forgets the chosen entries, in random order, until the table holds at most size bytes. None may be dirty.
func (t *Table) evict(size int, chosen func(*entry) bool) {
	for _, e := range t.entries {
		if t.held <= size {
			return
		}
		if chosen(e) {
			t.forget(e)
		}
	}
}

// Sweep deletes the expired values among the next entries of the base, and starts over at its end. Modules cannot
// observe it. It stops early when the table holds maxHeld bytes.
func (t *Table) Sweep(entries, maxHeld int) {
	if t.base == nil || t.usage.Expiring == 0 {
		return
	}
	from := t.swept
	t.swept = ""
	t.fail(t.base.Scan(from, "\xff", func(key, value []byte) bool {
		if entries--; entries < 0 || t.held >= maxHeld {
			t.swept = string(key)
			return false
		}
		stage, kind, _ := split(key)
		if kind != kindValue || value[0] != expiring {
			return true
		}
		e := t.entries[string(key)]
		if e != nil && e.dirty || t.Stage(string(stage)).live(value) {
			return true
		}
		if e == nil {
			t.keep(key, bytes.Clone(value))
		}
		t.set(key, nil)
		return true
	}))
}
