package sink

import (
	"context"
	"sync"
	"time"
)

const maxThrottle = time.Hour

// gate coordinates the retries of all requests of a sink on this broker. It is safe for concurrent use.
type gate struct {
	recovered broadcast // an outage has ended

	mu       sync.Mutex // guards closedTo
	closedTo time.Time
}

// throttle delays all requests.
func (g *gate) throttle(d time.Duration) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if until := time.Now().Add(d); until.After(g.closedTo) {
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

// broadcast wakes any number of goroutines. The zero value is ready for use.
type broadcast struct {
	mu sync.Mutex // guards c
	c  chan struct{}
}

// next returns a channel that the next call of notify closes.
func (b *broadcast) next() <-chan struct{} {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.c == nil {
		b.c = make(chan struct{})
	}
	return b.c
}

func (b *broadcast) notify() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.c != nil {
		close(b.c)
		b.c = nil
	}
}
