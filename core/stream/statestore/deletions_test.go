package statestore

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// Stretches of deleted keys, around the length of a range, alternate with keys that stay, change or are new.
func TestDeletingAdjacentKeysKeepsAllOthers(t *testing.T) {
	const keys, prefix = 12 * minRangeKeys, "m\x00k"
	for seed := range uint64(10) {
		c, r := newCopy(t, vfs.NewMem()), rand.New(rand.NewPCG(seed, 1))
		ranges := 0
		c.store.db = countedRanges{c.store.db, &ranges}
		table, model := onDisk(c), map[string][]byte{}
		change := func(key string, value []byte) {
			s := table.Stage("m")
			if s.Begin(0); value == nil {
				s.Delete([]byte(key))
				delete(model, prefix+key)
			} else {
				s.Put([]byte(key), value, 0)
				model[prefix+key] = append([]byte{0}, value...)
			}
		}
		name := func(n int) string { return fmt.Sprintf("%06d", n) }
		save := func() {
			saveCheckpoint(t, c, table)
			if err := c.emptyBuffer(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		for n := range keys {
			change(name(n), []byte("old"))
			if r.IntN(3*minRangeKeys) == 0 {
				change(name(n)+"\x00", []byte("stays directly after a deleted key"))
			}
		}
		save()
		for n := range keys {
			switch r.IntN(6 * minRangeKeys) {
			case 0:
			case 1:
				change(name(n), []byte("changed"))
			case 2:
				change(name(n)+"+", []byte("new"))
			default:
				change(name(n), nil)
			}
		}
		save()
		compareRange(t, c, model, "", "\xff", 2*keys)
		if ranges == 0 {
			t.Errorf("seed %d: no keys were deleted as a range", seed)
		}
	}
}

// countedRanges counts the ranges that the batches of a database delete.
type countedRanges struct {
	database
	count *int
}

func (c countedRanges) newChanges(size int) changes {
	return rangeCounter{c.database.newChanges(size), c.count}
}

type rangeCounter struct {
	changes
	count *int
}

func (c rangeCounter) deleteRange(from, to []byte) {
	*c.count++
	c.changes.deleteRange(from, to)
}
