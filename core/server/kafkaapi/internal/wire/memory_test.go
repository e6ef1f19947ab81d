package wire

import (
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/guard/admission"
)

func TestAFrameBeginsInProportionToRecentBytes(t *testing.T) {
	for name, c := range map[string]struct {
		earlier int
		after   time.Duration
		taken   int64 // by others
		want    int64
	}{
		"the first frame":    {want: firstPart},
		"after a small one":  {earlier: 100, want: firstPart},
		"after a medium one": {earlier: 100 << 10, want: 512 << 10},
		"after a large one":  {earlier: 2 << 20, want: 8 << 20},
		"after a pause":      {earlier: 2 << 20, after: 2 * time.Second, want: firstPart},
		"without room":       {earlier: 2 << 20, taken: 9 << 20, want: firstPart},
	} {
		budget := admission.NewQueue(16 << 20)
		budget.TryAcquire(c.taken)
		m := frameMemory{budget: budget, pipelined: true}
		err := m.grow(t.Context(), m.begin(7<<20, c.earlier, c.after))
		if held := budget.InUse() - c.taken; err != nil || held != c.want || int64(cap(m.data)) != held {
			t.Errorf("%s: %d bytes are held for %d, want %d: %v", name, held, cap(m.data), c.want, err)
		}
		if m.release(); budget.InUse() != c.taken {
			t.Errorf("%s: %d bytes stay in use", name, budget.InUse()-c.taken)
		}
	}
}

func TestSizeOfALargeFrameFades(t *testing.T) {
	const small, large = 100, 8 << 20
	if got := recentSize(small, large, earnedFor+1); got != small {
		t.Errorf("after a pause, the recent size is %d", got)
	}
	recent := recentSize(small, large, 0)
	if recent*earnedGrowth < large {
		t.Errorf("one small frame leaves a recent size of %d", recent)
	}
	for range 50 {
		recent = recentSize(small, recent, 0)
	}
	if recent*earnedGrowth > firstPart {
		t.Errorf("many small frames leave a recent size of %d", recent)
	}
}
