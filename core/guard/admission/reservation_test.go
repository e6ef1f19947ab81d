package admission

import (
	"testing"
	"testing/synctest"
)

func TestLargeReservationExcludesOnlyLargeOnes(t *testing.T) {
	b := Default().Bodies
	small, first, second := b.Reserve(0), b.Reserve(0), b.Reserve(0)
	if small.Add(1<<20) != nil || first.Add(1<<30) != nil || second.Add(1<<30) == nil {
		t.Errorf("%d bytes in use", b.InUse())
	}
	small.Release()
	second.Release()
	if first.Shrink(100); b.InUse() != 100 {
		t.Errorf("%d bytes in use, want 100", b.InUse())
	}
}

func TestOverdrawOvertakesWaitersByHalfTheLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBudget(rule{limit: 100, wait: patient})
		b.TryAcquire(100)
		go b.Acquire(t.Context(), 10)
		synctest.Wait()
		if b.Overdraw(30, 30) || !b.Overdraw(50, 0) || b.Overdraw(1, 0) {
			t.Fatalf("%d bytes in use", b.InUse())
		}
		if b.Release(150); b.InUse() != 10 {
			t.Errorf("%d bytes in use, want the waiter's 10", b.InUse())
		}
	})
}
