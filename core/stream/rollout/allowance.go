package rollout

import (
	"context"
	"sync/atomic"
	"time"
)

// What all comparisons of a broker may take together:
const (
	restFactor      = 3                // after a candidate has worked, all rest this many times as long: a quarter of one processor
	shortestRest    = time.Millisecond // less is put together
	maxWaitingBytes = 32 << 20         // of records that wait for candidates
)

// Allowance is what comparisons share, so that they cost a broker no more when there are many of them. Safe for concurrent
// use.
type Allowance struct {
	turn  chan struct{} // holds a token while a candidate works, or all rest
	owed  time.Duration // rest that is due; covered by the turn
	bytes atomic.Int64  // of records that wait
}

// NewAllowance makes the one of a broker.
func NewAllowance() *Allowance { return &Allowance{turn: make(chan struct{}, 1)} }

// begin waits until a candidate may work; false when ctx ends before.
func (a *Allowance) begin(ctx context.Context) bool {
	select {
	case a.turn <- struct{}{}:
		return true
	case <-ctx.Done():
		return false
	}
}

// end follows begin, when the candidate has worked since then, and rests.
func (a *Allowance) end(ctx context.Context, since time.Time) {
	if a.owed += restFactor * time.Since(since); a.owed >= shortestRest {
		select {
		case <-time.After(a.owed):
		case <-ctx.Done():
		}
		a.owed = 0
	}
	<-a.turn
}

// reserve takes n of the bytes that most allows, if there are so many left, or all are.
func reserve(used *atomic.Int64, n, most int64) bool {
	if before := used.Add(n) - n; before == 0 || before+n <= most {
		return true
	}
	used.Add(-n)
	return false
}
