package request

import (
	"sync"
	"time"

	"github.com/wasmill/wasmill/core/internal/security/quota"
)

var logRate = quota.Rate{PerSecond: 20, Burst: 1000}

// LogBudget limits log lines that callers without credentials can cause. The zero value is ready and safe for
// concurrent use.
type LogBudget struct {
	mu         sync.Mutex
	bucket     quota.Bucket // guarded by mu
	suppressed int          // guarded by mu
}

// Take reports whether a line may be written, and how many were suppressed since the last one.
func (b *LogBudget) Take() (suppressed int, ok bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	now := time.Now()
	if b.bucket.Wait(now, logRate) > 0 {
		b.suppressed++
		return 0, false
	}
	b.bucket.Charge(now, logRate, 1)
	suppressed, b.suppressed = b.suppressed, 0
	return suppressed, true
}
