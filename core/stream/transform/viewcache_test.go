package transform

import (
	"bytes"
	"context"
	"errors"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/wasmill/wasmill/core/guard/admission"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/recordtest"
	"github.com/wasmill/wasmill/wasm/abi"
)

func cachedView(t *testing.T, limit int64) Read {
	t.Helper()
	l := newLoader(t)
	l.views = newViewCache(limit)
	p := l.Load(t.Context(), Spec{Name: "seen", Version: 1, Place: abi.PlaceView, Stages: commands})
	t.Cleanup(p.Release)
	return Read{Pipeline: p, Name: "seen", Limit: 1 << 20}
}

func readView(t *testing.T, r Read, batches []byte, from int64) ([]byte, int64) {
	t.Helper()
	out, next, err := r.Through(t.Context(), record.NewBudget(admission.Default().Unpack), nil, bytes.Clone(batches), from)
	if err != nil {
		t.Error(err)
	}
	return out, next
}

// TestCachedViewEqualsUncached reads random ranges with random limits. Batches that share their offsets differ, as they
// do after compaction.
func TestCachedViewEqualsUncached(t *testing.T) {
	plain, rng := cachedView(t, 0), rand.New(rand.NewPCG(1, 2))
	var logs [2][]record.Batch
	for i := range 40 {
		values := make([]string, 3)
		for j := range values {
			values[j] = string("kkkkdeFt"[rng.IntN(8)]) + strings.Repeat("v", rng.IntN(200))
		}
		b := recordtest.Batch(t, values...)
		b.SetBaseOffset(int64(i / 2 * 3))
		logs[i%2] = append(logs[i%2], b)
	}
	for _, limit := range []int64{1, 8 << 10, 1 << 20} {
		cached := cachedView(t, limit)
		for range 200 {
			log, first := logs[rng.IntN(2)], rng.IntN(20)
			var batches []byte
			for _, b := range log[first:min(first+1+rng.IntN(5), len(log))] {
				batches = append(batches, b...)
			}
			from := int64(3*first + rng.IntN(3))
			plain.Limit = 1 + rng.IntN(2000)
			cached.Limit = plain.Limit
			want, wantNext := readView(t, plain, batches, from)
			got, next := readView(t, cached, batches, from)
			if !bytes.Equal(got, want) || next != wantNext {
				t.Fatalf("cache of %d bytes, from %d: %q to %d, want %q to %d", limit, from, got, next, want, wantNext)
			}
			clear(got) // the reader owns it
			if c := cached.Pipeline.views; c.bytes < 0 || c.bytes > limit {
				t.Fatalf("the cache holds %d bytes of %d", c.bytes, limit)
			}
		}
	}
}

func TestReadersShareRuns(t *testing.T) {
	r := cachedView(t, 1<<20)
	const batches, readers = 50, 10
	for i := range int64(batches) {
		b := recordtest.Batch(t, "e1", "d2")
		b.SetBaseOffset(2 * i)
		var all sync.WaitGroup
		for range readers {
			all.Go(func() { readView(t, r, b, 2*i) })
		}
		all.Wait()
	}
	// The first batch may run again: the view is not yet known to be shared.
	if runs := r.Pipeline.Stats()[0].In / 2; runs < batches || runs > batches+readers {
		t.Errorf("%d runs for %d batches", runs, batches)
	}
}

func TestFailuresAndPartitionsAreNotShared(t *testing.T) {
	r := cachedView(t, 1<<20)
	for range 4 {
		readView(t, r, recordtest.Batch(t, "t"), 0)
	}
	kept := recordtest.Batch(t, "k")
	for r.Partition = range 4 {
		readView(t, r, kept, 0)
	}
	if s := r.Pipeline.Stats()[0]; s.Failed != 4 || s.In != 8 {
		t.Errorf("%+v", s)
	}
}

func TestViewCacheWaitsAndExpires(t *testing.T) {
	b := recordtest.Batch(t, "k")
	synctest.Test(t, func(t *testing.T) {
		c, p := newViewCache(1<<20), new(Pipeline)
		_, own := c.find(t.Context(), p, 0, b)
		c.finish(own, &viewResult{batches: []byte("first")})
		if c.bytes != viewEntryBytes {
			t.Errorf("a single reader stores %d bytes", c.bytes)
		}

		_, own = c.find(t.Context(), p, 0, b)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if got, _ := c.find(ctx, p, 0, b); got != nil || !errors.Is(ctx.Err(), context.DeadlineExceeded) {
			t.Errorf("a reader whose context ends gets %v", got)
		}
		go func() {
			if got, _ := c.find(t.Context(), p, 0, b); got == nil || string(got.batches) != "second" {
				t.Errorf("a waiting reader gets %v", got)
			}
		}()
		synctest.Wait()
		c.finish(own, &viewResult{batches: []byte("second")})

		<-time.After(2 * viewCacheAge)
		c.mu.Lock()
		defer c.mu.Unlock()
		if c.bytes != 0 || len(c.entries) != 0 || c.expiry != nil {
			t.Errorf("an idle cache holds %d bytes in %d entries", c.bytes, len(c.entries))
		}
	})
}
