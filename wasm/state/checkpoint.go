package state

import (
	"bytes"
	"iter"
	"math"
)

// Changes yields the stored keys that were changed since the last checkpoint, with nil for those that are deleted.
// It omits a key that was created and deleted since then.
func (t *Table) Changes() iter.Seq2[string, []byte] {
	return func(yield func(string, []byte) bool) {
		for key, value := range t.BorrowChanges() {
			if !yield(string(key), bytes.Clone(value)) {
				return
			}
		}
	}
}

// BorrowChanges is Changes without copies. The bytes must not be modified, and are valid until the table changes.
func (t *Table) BorrowChanges() iter.Seq2[[]byte, []byte] {
	return func(yield func(key, value []byte) bool) {
		for _, id := range t.dirty {
			e := t.entries.at(id)
			if e.dirty && (e.stored || e.value.present()) && !yield(t.entries.bytes(e.key), t.entries.bytes(e.value)) {
				return
			}
		}
	}
}

// Changed is at least the number of Changes. It is 0 only if no key was changed since the last checkpoint.
func (t *Table) Changed() int { return len(t.dirty) }

// Load changes a stored key, which must be Valid with its value. It is for reading the checkpoints of a changelog.
func (t *Table) Load(key, value []byte) { t.set(key, value) }

// Checkpointed ends the changes, which the caller has made durable. The values stay in memory unless the table is nearly full.
func (t *Table) Checkpointed() {
	t.Commit()
	if !t.complete {
		t.fail(t.base.Write(len(t.dirty), t.BorrowChanges()))
		t.values.ahead.reset()
		t.timers.ahead.reset()
		t.reads = ascent{}
	}
	for _, c := range t.saved {
		t.entries.release(c.before)
	}
	t.endChanges()
	switch used, held := t.entries.usedBytes()+t.indexBytes(), t.Held(); {
	case used >= t.limit/4*3 && t.base != nil:
		t.compact(max(t.limit/2-t.indexBytes(), t.limit/4)) // the next scan may build the index again
	case held >= t.limit || held > 4*used+maxChunkBytes:
		t.compact(math.MaxInt)
	}
}

// Restore returns to the last checkpoint. Stages must be opened again.
func (t *Table) Restore() {
	t.Rollback(0)
	put := func(id entryID, value block) {
		t.entries.release(t.entries.at(id).value)
		t.replace(id, value)
	}
	for _, id := range t.dirty {
		if e := t.entries.at(id); e.dirty && !e.stored {
			put(id, block{})
		}
	}
	for _, c := range t.saved {
		put(c.entry, c.before)
	}
	t.endChanges()
}

// endChanges makes the values of the changed entries those of the last checkpoint.
func (t *Table) endChanges() {
	if !t.complete { // a scan reads ahead in the base, which each entry of the index would interrupt
		t.forgetOrders()
	}
	for _, id := range t.dirty {
		e := t.entries.at(id)
		deleted := e.dirty && !e.value.present()
		if e.dirty, e.stored, e.lists = false, e.value.present(), e.lists&^inChanges; deleted {
			t.entries.remove(id)
		}
	}
	t.dirty, t.changed, t.undo, t.saved = nil, 0, undoLog{}, nil
}

// compact evicts values until the entries use a size. The first eviction moves all values to the base.
func (t *Table) compact(size int) {
	before := t.entries
	if !t.entries.compact(size) && t.complete {
		t.complete = false
		t.fail(before.writeAll(t.base))
	}
	t.forgetOrders()
}

// writeAll writes all values, in parts of about the size of a checkpoint.
func (s *entrySet) writeAll(to Base) (err error) {
	for rest := s.all; len(rest) > 0 && err == nil; {
		n := 0
		for size := 0; n < len(rest) && size < CheckpointBytes; n++ {
			size += int(rest[n].key.size+rest[n].value.size) + FramingBytes
		}
		err = to.Write(n, func(yield func(key, value []byte) bool) {
			for _, e := range rest[:n] {
				if e.value.present() && !yield(s.bytes(e.key), s.bytes(e.value)) {
					return
				}
			}
		})
		rest = rest[n:]
	}
	return err
}
