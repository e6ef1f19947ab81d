package access

import (
	"context"
	"sync"
	"time"
)

// recheckEvery plus lease.Time is the longest that a waiting request outlives a revocation.
const recheckEvery = 500 * time.Millisecond

// Watched runs a read that may wait. It calls check before the read, periodically during it, and after it. If a later
// check fails, the read is canceled and discard, unless nil, gets its result.
func Watched[T any](
	ctx context.Context, g *Guard, check func() error, read func(context.Context) (T, error), discard func(T),
) (none T, _ error) {
	if err := check(); err != nil {
		return none, err
	}
	if !g.enforces() {
		return read(ctx)
	}
	w := &watch{check: check}
	ctx, w.cancel = context.WithCancel(ctx)
	w.mu.Lock()
	w.timer = time.AfterFunc(recheckEvery, w.recheck)
	w.mu.Unlock()
	result, err := read(ctx)
	if refusal := w.finish(); refusal != nil {
		if err == nil && discard != nil {
			discard(result)
		}
		return none, refusal
	}
	return result, err
}

type watch struct {
	check  func() error
	cancel context.CancelFunc

	mu       sync.Mutex // guards the fields below
	timer    *time.Timer
	finished bool
	err      error
}

func (w *watch) recheck() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.finished {
		return
	}
	if w.err = w.check(); w.err != nil {
		w.cancel()
		return
	}
	w.timer.Reset(recheckEvery)
}

func (w *watch) finish() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.finished = true
	w.timer.Stop()
	w.cancel()
	if w.err != nil {
		return w.err
	}
	return w.check()
}
