package request

import (
	"cmp"
	"sync"
	"time"

	"github.com/wasmill/wasmill/core/guard/quota"
)

var logRate = quota.Rate{PerSecond: 20, Burst: 1000}

// LogBudget limits the log lines that callers can cause. The zero value is ready and safe for concurrent use.
type LogBudget struct {
	Rate quota.Rate // zero for logRate

	mu         sync.Mutex
	bucket     quota.Bucket // guarded by mu
	suppressed int          // guarded by mu
}

// Take reports whether a line may be written, and how many were suppressed since the last one.
func (b *LogBudget) Take() (suppressed int, ok bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	now, rate := time.Now(), cmp.Or(b.Rate, logRate)
	if b.bucket.Wait(now, rate) > 0 {
		b.suppressed++
		return 0, false
	}
	b.bucket.Charge(now, rate, 1)
	suppressed, b.suppressed = b.suppressed, 0
	return suppressed, true
}
