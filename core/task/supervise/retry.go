package supervise

import (
	"context"
	"math/rand/v2"
	"time"

	"github.com/wasmill/wasmill/core/task/backoff"
)

const (
	longestPause = 15 * time.Second
	// quietFailures is how many failures in a row a change of leader or a conflict may cause.
	quietFailures = 3
)

// Retry paces the attempts of one loop. It is not safe for concurrent use.
type Retry struct {
	delay  backoff.Backoff
	pauses int
}

// NewRetry returns a Retry whose delay doubles from first to 15 seconds.
func NewRetry(first time.Duration) Retry { return Retry{delay: backoff.New(first, longestPause)} }

// Pause waits for between half of the delay and the whole delay, so that tasks that failed together do not retry
// together. early, which may be nil, ends the wait.
func (r *Retry) Pause(ctx context.Context, early <-chan struct{}) {
	r.pauses++
	delay := r.delay.Next()
	select {
	case <-time.After(delay/2 + rand.N(delay/2)):
	case <-early:
	case <-ctx.Done():
	}
}

// Persistent reports whether the loop has paused too often for a transient cause. A loop that fails in normal operation
// reports its failure only then.
func (r *Retry) Persistent() bool { return r.pauses >= quietFailures }

// Reset restores the state before the first pause.
func (r *Retry) Reset() {
	r.delay.Reset()
	r.pauses = 0
}
