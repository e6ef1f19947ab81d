package sink

import (
	"context"
	"slices"
	"sync"
)

// limiter is a weighted semaphore that serves waiters in order. Unlike semaphore.Weighted, its limit can change, and it
// admits any single holder, however large.
type limiter struct {
	mu          sync.Mutex // guards the fields below
	limit, used int64
	waiters     []*waiter
}

type waiter struct {
	n       int64
	granted chan struct{}
}

func (l *limiter) acquire(ctx context.Context, n int64) error {
	w := &waiter{n: n, granted: make(chan struct{})}
	l.update(func() { l.waiters = append(l.waiters, w) })
	select {
	case <-w.granted:
		return nil
	case <-ctx.Done():
	}
	l.update(func() {
		if i := slices.Index(l.waiters, w); i >= 0 {
			l.waiters = slices.Delete(l.waiters, i, i+1)
		} else {
			l.used -= n
		}
	})
	return context.Cause(ctx)
}

// release returns n. A negative n takes more without waiting.
func (l *limiter) release(n int64) { l.update(func() { l.used -= n }) }

func (l *limiter) setLimit(limit int64) { l.update(func() { l.limit = limit }) }

func (l *limiter) inUse() int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.used
}

// update applies a change and admits the waiters that fit afterward.
func (l *limiter) update(change func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	change()
	for len(l.waiters) > 0 && (l.used == 0 || l.used+l.waiters[0].n <= l.limit) {
		l.used += l.waiters[0].n
		close(l.waiters[0].granted)
		l.waiters = l.waiters[1:]
	}
}
