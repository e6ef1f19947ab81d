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

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/wasmill/wasmill/wasm/state"
)

// onDisk returns a table that has ceased to fit in memory, and has no values.
func onDisk(c *Copy) *state.Table { return state.NewTable(c, state.Usage{Keys: 1}) }

// saveCheckpoint takes the steps of a derivation's task, without the changelog.
func saveCheckpoint(t *testing.T, c *Copy, table *state.Table) {
	t.Helper()
	table.Checkpointed()
	if err := errors.Join(table.Err(), c.RefreshFilter(t.Context(), table.Usage().Keys)); err != nil {
		t.Fatal(err)
	}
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
	table, model, spills := onDisk(c), map[string][]byte{}, 0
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
	table := onDisk(c)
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
		table := onDisk(c)
		for n := range store.evenShare() / 8192 {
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

func TestATableMayGrowIntoWhatOthersLeave(t *testing.T) {
	const mib = 1 << 20
	large := newCopy(t, vfs.NewMem())
	large.store.budget.Tables = 16 * mib
	other, err := large.store.NewCopy()
	if err != nil {
		t.Fatal(err)
	}
	share := func(c *Copy) int64 { return c.store.share(c.table.Load()) / mib }
	for _, step := range []struct{ large, other, wantLarge, wantOther int64 }{
		{0, 0, 8, 8}, {6, 1, 12, 8}, {20, 1, 31, 8}, {30, 8, 24, 8}, {12, 12, 20, 20},
	} {
		large.countTable(step.large * mib)
		other.countTable(step.other * mib)
		if got := []int64{share(large), share(other)}; !slices.Equal(got, []int64{step.wantLarge, step.wantOther}) {
			t.Errorf("%+v: the shares are %d MiB", step, got)
		}
	}
	if other.Drop(); share(large) != 24 {
		t.Errorf("after a drop, the share is %d MiB", share(large))
	}
}

func TestShortLivedKeysDoNotReachTheDatabase(t *testing.T) {
	c := newCopy(t, vfs.NewMem())
	c.store.budget.Tables = 0
	table := onDisk(c)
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
	table, saved := onDisk(c), make(chan []byte)
	var reader sync.WaitGroup
	defer reader.Wait()
	defer close(saved)
	reader.Go(func() {
		for key := range saved {
			for range 20 {
				_, found := onDisk(c).Stage("m").Get(key)
				if first, _, _ := onDisk(c).Stage("m").First(key, nil); !found || !bytes.Equal(first, key) {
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
