package statestore

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/wasmill/wasmill/wasm/state"
)

// saveCheckpoint takes the steps of a derivation's task, without the changelog.
func saveCheckpoint(t *testing.T, c *Copy, table *state.Table) {
	t.Helper()
	table.Commit()
	_, changes, err := c.Checkpoint(table, 0, time.UnixMilli(0))
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(changes.Apply(t.Context()), c.RefreshFilter(t.Context(), table.Usage().Keys)); err != nil {
		t.Fatal(err)
	}
	table.Checkpointed()
}

// compareRange checks a scan that stops after limit entries, and the value of the key from.
func compareRange(t *testing.T, c *Copy, model map[string][]byte, from, to string, limit int) {
	t.Helper()
	want := slices.DeleteFunc(slices.Sorted(maps.Keys(model)), func(key string) bool { return key < from || key >= to })
	var got []string
	err := c.Scan(from, to, func(key, value []byte) bool {
		if !bytes.Equal(value, model[string(key)]) {
			t.Errorf("a scan gives %q the value %.8x, want %.8x", key, value, model[string(key)])
		}
		got = append(got, string(key))
		return len(got) < limit
	})
	if err != nil || !slices.Equal(got, want[:min(limit, len(want))]) {
		t.Fatalf("a scan finds %q, %v; want up to %d of %q", got, err, limit, want)
	}
	if value, err := c.Get([]byte(from)); err != nil || !bytes.Equal(value, model[from]) {
		t.Fatalf("%q has the value %.8x, %v; want %.8x", from, value, err, model[from])
	}
}

// The copy is compared while the table has further changes, because the table reuses the memory of the values that a checkpoint has borrowed.
func TestCopyEqualsItsLastCheckpoint(t *testing.T) {
	const keys, prefix = 300, "m\x00k"
	c, r := newCopy(t, vfs.NewMem()), rand.New(rand.NewPCG(1, 2))
	c.store.budget.Tables = 0 // the least share
	table, model, spills := state.NewTable(c, state.Usage{}), map[string][]byte{}, 0
	table.SetLimit(minShare)
	name := func(n int) string { return fmt.Sprintf("%s%03d", prefix, n) }
	for range 600 {
		s, saved, first := table.Stage("m"), maps.Clone(model), r.IntN(keys)
		for range 40 {
			s.Begin(0)
			key, value := name(first+r.IntN(20)), bytes.Repeat([]byte{byte(r.Int())}, r.IntN(6000))
			if r.IntN(3) == 0 {
				s.Delete([]byte(key[len(prefix):]))
				delete(model, key)
			} else {
				s.Put([]byte(key[len(prefix):]), value, 0)
				model[key] = append([]byte{0}, value...)
			}
		}
		compareRange(t, c, saved, "", "\xff", 2*keys)
		compareRange(t, c, saved, name(first), name(first+1+r.IntN(30)), 1+r.IntN(20))
		saveCheckpoint(t, c, table)
		if size := (*c.buffer.Load()).bytes(); size == 0 {
			spills++
		} else if size > minShare {
			t.Fatalf("the buffer holds %d bytes", size)
		}
	}
	if spills < 20 || spills > 300 {
		t.Errorf("the buffer was moved to the database %d times", spills)
	}
}

func TestBatchReplacesAValueOfACheckpoint(t *testing.T) {
	c := newCopy(t, vfs.NewMem())
	table := state.NewTable(c, state.Usage{})
	table.Stage("m").Put([]byte("a"), []byte("old"), 0)
	saveCheckpoint(t, c, table)
	batch := c.NewBatch()
	batch.Set([]byte("m\x00ka"), []byte("new"))
	if err := batch.Apply(t.Context()); err != nil {
		t.Fatal(err)
	}
	compareRange(t, c, map[string][]byte{"m\x00ka": []byte("new")}, "m\x00ka", "m\x00kb", 2)
}

// Each copy fills most of the share that it has when it is created, and then stays idle.
func TestIdleCopiesStayWithinTheBudget(t *testing.T) {
	c := newCopy(t, vfs.NewMem())
	store, total := c.store, int64(0)
	store.budget.Tables = 16 << 20
	for range 8 {
		table := state.NewTable(c, state.Usage{})
		for n := range c.Share() / 8192 {
			table.Stage("m").Put(fmt.Append(nil, n), make([]byte, 6000), 0)
		}
		saveCheckpoint(t, c, table)
		total += (*c.buffer.Load()).bytes()
		var err error
		if c, err = store.NewCopy(); err != nil {
			t.Fatal(err)
		}
	}
	if total == 0 || total > store.budget.Tables {
		t.Errorf("the buffers hold %d bytes of a budget of %d", total, store.budget.Tables)
	}
}

func TestSmallCopiesLeaveTheirShares(t *testing.T) {
	large := newCopy(t, vfs.NewMem())
	large.store.budget.Tables = 16 << 20
	other, err := large.store.NewCopy()
	if err != nil {
		t.Fatal(err)
	}
	expect := func(step string, want ...int64) {
		t.Helper()
		if got := []int64{large.Share(), other.Share()}; !slices.Equal(got[:len(want)], want) {
			t.Errorf("%s: the shares are %d, want %d", step, got, want)
		}
	}
	expect("new", 8<<20, 8<<20)
	other.NoteTable(minShare - 1)
	expect("small", 16<<20-minShare, 8<<20)
	other.NoteTable(minShare)
	expect("grown", 8<<20, 8<<20)
	other.NoteTable(0)
	other.Drop()
	other.NoteTable(0)
	expect("dropped", 16<<20)
	for range 7 {
		if other, err = large.store.NewCopy(); err != nil {
			t.Fatal(err)
		}
		other.NoteTable(0)
	}
	expect("many small ones", 4<<20, 2<<20)
}

func TestShortLivedKeysDoNotReachTheDatabase(t *testing.T) {
	c := newCopy(t, vfs.NewMem())
	c.store.budget.Tables = 0
	table := state.NewTable(c, state.Usage{})
	for n := range 20_000 {
		table.Stage("m").Put(fmt.Append(nil, n), make([]byte, 100), 0)
		table.Stage("m").Delete(fmt.Append(nil, n-500))
		if n%100 == 0 {
			saveCheckpoint(t, c, table)
		}
	}
	for n := range 20_000 {
		if c.mayBeStored(fmt.Append(nil, "m\x00k", n)) {
			t.Fatalf("key %d was written to the database", n)
		}
	}
}

func TestReaderFindsAKeyWhileItMovesToTheDatabase(t *testing.T) {
	c := newCopy(t, vfs.NewMem())
	c.store.budget.Tables = 0
	table, saved := state.NewTable(c, state.Usage{}), make(chan []byte)
	var reader sync.WaitGroup
	defer reader.Wait()
	defer close(saved)
	reader.Go(func() {
		for key := range saved {
			for range 20 {
				_, found := state.NewTable(c, state.Usage{}).Stage("m").Get(key)
				if first, _, _ := state.NewTable(c, state.Usage{}).Stage("m").First(key, nil); !found || !bytes.Equal(first, key) {
					t.Errorf("key %s: found is %t, and a scan begins at %s", key, found, first)
				}
			}
		}
	})
	for n := range 100 {
		key := fmt.Append(nil, n)
		table.Stage("m").Put(key, make([]byte, minShare/3), 0)
		saveCheckpoint(t, c, table)
		saved <- key
	}
}
