package sink

import (
	"context"
	"sync"
	"time"
)

// paceSlack is the delay that later requests can make up for. Timers are too coarse for high rates without it.
const paceSlack = 10 * time.Millisecond

// RateLimited is a Destination that may have a rate limit.
type RateLimited interface {
	// RequestInterval is the average time between two requests in the cluster, or 0 for no limit.
	RequestInterval() time.Duration
}

// pacer spaces the requests of a sink on this broker. It is safe for concurrent use, and the zero value is ready.
type pacer struct {
	once     sync.Once
	turn     chan struct{} // held by the first waiter, so that no partition starves
	refunded broadcast

	mu   sync.Mutex // guards last
	last time.Time  // when the latest request was due
}

// wait returns when a request may start. interval can change meanwhile. It also passes the gate, so that the requests
// that a throttle has delayed do not start together.
func (p *pacer) wait(ctx context.Context, g *gate, interval func() time.Duration) error {
	p.once.Do(func() { p.turn = make(chan struct{}, 1) })
	select {
	case p.turn <- struct{}{}:
		defer func() { <-p.turn }()
	case <-ctx.Done():
	}
	for g.pass(ctx) == nil {
		refunded := p.refunded.next()
		left := p.take(interval())
		if left <= 0 {
			return nil
		}
		select {
		case <-time.After(min(left, followEvery)):
		case <-refunded:
		case <-ctx.Done():
		}
	}
	return context.Cause(ctx)
}

// take admits a request, or returns the positive time until it can.
func (p *pacer) take(interval time.Duration) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := time.Now()
	left := p.last.Add(interval).Sub(now)
	if left < -paceSlack {
		p.last = now
	} else if left <= 0 {
		p.last = now.Add(left)
	}
	return left
}

// refund undoes a wait after which no request was sent.
func (p *pacer) refund(interval time.Duration) {
	p.mu.Lock()
	p.last = p.last.Add(-interval)
	p.mu.Unlock()
	p.refunded.notify()
}

// shareRate gives this broker the part of the rate limit that its partitions have. A broker that leads none can still
// redeliver, at the rate of one partition. Brokers do not lend each other unused rate, which would need a coordinator
// for every request.
func (r *Runner) shareRate(led int, total int32) {
	if d, ok := r.Destination.(RateLimited); ok {
		r.interval.Store(int64(d.RequestInterval()) * int64(total) / int64(max(led, 1)))
	}
}

func (r *Runner) requestInterval() time.Duration { return time.Duration(r.interval.Load()) }

// pace waits until the rate limit admits a request.
func (r *Runner) pace(ctx context.Context) error {
	if r.requestInterval() == 0 {
		return nil
	}
	return r.History.pacer.wait(ctx, &r.gate, r.requestInterval)
}
