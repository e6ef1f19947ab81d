package sink

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/wasmill/wasmill/core/internal/backoff"
)

const (
	firstPause, longestPause = 100 * time.Millisecond, 15 * time.Second
	maxThrottle              = time.Hour
)

// failures lists the activities of a task that are being retried. It is safe for concurrent use.
type failures struct {
	mu   sync.Mutex // guards list and the errors in it
	list []*retry
}

func (f *failures) oldest() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if len(f.list) == 0 {
		return nil
	}
	return f.list[0].err
}

// retry is one activity that is repeated until it succeeds. Its owner must call clear in the end.
type retry struct {
	failures *failures
	delay    backoff.Backoff
	err      error
}

func (f *failures) newRetry() *retry {
	return &retry{failures: f, delay: backoff.New(firstPause, longestPause)}
}

func (r *retry) fail(err error) {
	r.failures.mu.Lock()
	defer r.failures.mu.Unlock()
	if r.err == nil {
		r.failures.list = append(r.failures.list, r)
	}
	r.err = err
}

func (r *retry) clear() {
	if r.err == nil {
		return
	}
	r.failures.mu.Lock()
	defer r.failures.mu.Unlock()
	r.failures.list = slices.DeleteFunc(r.failures.list, func(other *retry) bool { return other == r })
	r.err = nil
	r.delay.Reset()
}

// pause waits before the next attempt, with jitter. early, which may be nil, ends the wait.
func (r *retry) pause(ctx context.Context, early <-chan struct{}) {
	delay := r.delay.Next()
	select {
	case <-time.After(delay/2 + rand.N(delay/2)):
	case <-early:
	case <-ctx.Done():
	}
}

// gate coordinates the retries of all requests of a sink on this broker. It is safe for concurrent use.
type gate struct {
	mu        sync.Mutex // guards the fields below
	closedTo  time.Time
	recovered chan struct{}
}

// throttle delays all requests.
func (g *gate) throttle(d time.Duration) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if until := time.Now().Add(min(d, maxThrottle)); until.After(g.closedTo) {
		g.closedTo = until
	}
}

// pass waits until no throttle is active.
func (g *gate) pass(ctx context.Context) error {
	for ctx.Err() == nil {
		g.mu.Lock()
		left := time.Until(g.closedTo)
		g.mu.Unlock()
		if left <= 0 {
			return nil
		}
		select {
		case <-time.After(left):
		case <-ctx.Done():
		}
	}
	return context.Cause(ctx)
}

// recovery returns a channel that is closed when an outage has ended.
func (g *gate) recovery() <-chan struct{} {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.recovered == nil {
		g.recovered = make(chan struct{})
	}
	return g.recovered
}

func (g *gate) noteRecovery() {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.recovered != nil {
		close(g.recovered)
		g.recovered = nil
	}
}
