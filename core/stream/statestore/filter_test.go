package statestore

import (
	"context"
	"fmt"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// A window of keys moves on, as with expiry: the filter must know each stored key, and must not fill up or grow.
func TestFilterFollowsAddedAndDeletedKeys(t *testing.T) {
	const window, step = 5000, 1000
	c := newCopy(t, vfs.NewMem())
	c.store.budget.Tables = 0 // the least share, so that the filter has to be rebuilt
	key := func(n int) []byte { return fmt.Append(nil, "k", n) }
	for end := step; end <= 20*window; end += step {
		b := c.NewBatch()
		for n := end - step; n < end; n++ {
			if b.Set(key(n), []byte("v")); n >= window {
				b.Set(key(n-window), nil)
			}
		}
		if err := b.Apply(t.Context()); err != nil {
			t.Fatal(err)
		}
		if err := c.RefreshFilter(t.Context(), int64(min(end, window))); err != nil {
			t.Fatal(err)
		}
		f, passed := c.filter.Load(), 0
		for n := max(end-window, 0); n < end; n++ {
			if !f.mayHave(hashOf(key(n))) {
				t.Fatalf("the filter lacks key %d of %d", n, end)
			}
			if f.mayHave(hashOf(key(-1 - n))) {
				passed++
			}
		}
		if passed > window/20 || len(f.words)*8 > minShare/roomyFilterShare {
			t.Fatalf("after %d keys, %d absent ones pass a filter of %d words", end, passed, len(f.words))
		}
	}
}

func TestInterruptedRefreshHidesNoKey(t *testing.T) {
	c := newCopy(t, vfs.NewMem())
	b := c.NewBatch()
	b.Set([]byte("a"), []byte("1"))
	b.Set([]byte("b"), []byte("2"))
	if err := b.Apply(t.Context()); err != nil {
		t.Fatal(err)
	}
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if err := c.RefreshFilter(ended, 2); err != nil {
		t.Fatal(err)
	}
	if value, err := c.Get([]byte("b")); string(value) != "2" {
		t.Errorf("got %q, %v", value, err)
	}
}

func TestFilterOfFewKeysLeavesRoomForTheBuffer(t *testing.T) {
	for _, share := range []int64{minShare, 16 << 20, 1 << 30} {
		if size := newFilter(filterCapacity(1000, share), share).bytes(); size > min(share/16, 1<<20) {
			t.Errorf("the filter takes %d of %d bytes", size, share)
		}
	}
}
