package sink

import (
	"context"
	"sync"
	"time"
)

const maxThrottle = time.Hour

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
