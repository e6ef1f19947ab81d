package sink

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/wasmill/wasmill/core/guard/admission"
)

// A Kafka sink repeats records after it has released its memory, so a common outage must not make it do so.
func TestOnlyASinkThatCouldDeliverNeedsTheMemoryOfAnother(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := NewPool(admission.Default())
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		first, second, third := p.Open("host"), p.Open("host"), p.Open("host")
		all, small := first.TryAcquire(p.bytes/2), mustAcquire(t, second, 1000)
		contended := func() bool {
			synctest.Wait()
			return first.Contended(slices.Values([]*Lease{all}))
		}
		go func() { _, _ = second.Acquire(ctx, p.bytes/8, p.bytes/8) }()
		if contended() {
			t.Error("a sink that has undelivered records needs more memory")
		}
		go func() { _, _ = third.Acquire(ctx, p.bytes/8, p.bytes/8) }()
		if !contended() || second.Contended(slices.Values([]*Lease{small})) {
			t.Error("a sink without memory must need the shared lease, and not the reserved one")
		}
	})
}

func TestOneRecordBeyondThePoolLeavesRoomForOtherSinks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := NewPool(admission.Default())
		first, second := p.Open("a"), p.Open("b")
		huge := mustAcquire(t, first, 2*p.bytes)
		other := mustAcquire(t, second, p.bytes/4)
		other.Release(other.Bytes())
		if second.TryAcquire(2*p.bytes) != nil {
			t.Error("two such records are in memory")
		}
		huge.Release(p.bytes)
		huge.Release(p.bytes)
		if n := p.total.InUse() + p.shared.InUse() + p.reserved.InUse() + first.own.InUse() + p.busy.Load(); n != 0 {
			t.Errorf("%d bytes or sinks are still counted", n)
		}
	})
}

func mustAcquire(t *testing.T, a *Account, bytes int64) *Lease {
	t.Helper()
	l, err := a.Acquire(t.Context(), bytes, bytes)
	if err != nil {
		t.Fatal(err)
	}
	return l
}
