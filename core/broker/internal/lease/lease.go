// Package lease bounds the time for which a broker acts on outdated metadata.
//
// A renewal notes the time, fetches the newest metadata, and grants the use of that image until Time after the noted
// time. A renewal that starts after a change was committed sees the change. So Time after the commit, no broker holds a
// grant without it, whether that broker is cut off, frozen or unable to store the metadata.
//
// A grant covers only what the broker has applied of its image: see Permit.
package lease

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/wasmill/wasmill/core/metadata"
)

const (
	// Time is how long a grant lasts. It exceeds a failover of the metadata leader. All brokers of a cluster must agree
	// on it, so another value needs another agreed version.
	Time = 4 * time.Second
	// Expiry is how long after a commit all earlier grants have certainly ended. It allows for different clock rates.
	Expiry = Time + Time/10

	renewEvery = 500 * time.Millisecond
	// reserve is the part of a grant in which no request starts, so that requests rarely expire halfway.
	reserve = time.Second
	// renewalPatience is how long requests wait for a renewal before they are refused without waiting.
	renewalPatience = 3 * time.Second
	// loadPatience is the same for a pipeline that is being loaded.
	loadPatience = 10 * time.Second
)

// Source is the metadata of a broker.
type Source struct {
	// Refresh waits until Image has every change that was committed before the call.
	Refresh func(context.Context) error
	Image   func() *metadata.Image
	// Alone reports that no other broker can change the metadata. The lease then never expires.
	Alone func() bool
}

// Lease is the metadata lease of a broker. It is safe for concurrent use.
type Lease struct {
	source Source
	origin time.Time // other times are durations since then, on the monotonic clock
	any    *Permit   // every grant covers it
	term   atomic.Uint64

	mu      sync.Mutex    // guards the fields below, and Permit.waiting
	grants  []grant       // those that may not have expired
	renewed time.Duration // start of the latest successful renewal
	changed chan struct{} // closed and replaced after a grant, and when a permit is retired
	stopped bool          // Run has returned
}

type grant struct {
	image *metadata.Image
	until time.Duration
}

// New returns a lease without a grant.
func New(source Source) *Lease {
	l := &Lease{source: source, origin: time.Now(), changed: make(chan struct{})}
	l.any = l.Permit("", 0, func(*metadata.Image) bool { return true })
	return l
}

func (l *Lease) now() time.Duration { return time.Since(l.origin) }

// Check returns NOT_LEADER_OR_FOLLOWER if the broker is fenced.
func (l *Lease) Check() error { return l.any.Check() }

// Await is Check after waiting briefly for a renewal, if the lease is about to expire or has just expired.
func (l *Lease) Await(ctx context.Context) error {
	if l.any.Admits() {
		return nil
	}
	return l.any.Wait(ctx)
}

// Term counts the times that the broker has acquired the lease: 0 before the first grant, and one more after each lapse.
func (l *Lease) Term() uint64 { return l.term.Load() }

// Age is the time since the broker last knew that it had all metadata, or since its start.
func (l *Lease) Age() time.Duration {
	if l.source.Alone() {
		return 0
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.now() - l.renewed
}

// Run renews the lease until ctx ends. Renewals overlap, so that one that waits for a failed leader delays no other.
func (l *Lease) Run(ctx context.Context) {
	var renewals sync.WaitGroup
	defer renewals.Wait()
	tick := time.NewTicker(renewEvery)
	defer tick.Stop()
	for {
		renewals.Go(func() { l.Renew(ctx) })
		select {
		case <-tick.C:
			if !l.any.Admits() {
				l.any.watch() // starts the patience, so that the first request after a long outage does not wait
			}
		case <-ctx.Done():
			l.mu.Lock()
			defer l.mu.Unlock()
			l.stopped = true
			l.notifyLocked()
			return
		}
	}
}

// Renew tries once to extend the lease.
func (l *Lease) Renew(ctx context.Context) {
	start := l.now()
	ctx, cancel := context.WithTimeout(ctx, Time)
	defer cancel()
	if l.source.Alone() || l.source.Refresh(ctx) == nil {
		l.grant(start)
	}
}

// grant records a renewal that started at a time.
func (l *Lease) grant(start time.Duration) {
	image := l.source.Image()
	l.mu.Lock()
	defer l.mu.Unlock()
	now := l.now()
	if len(l.grants) == 0 || l.renewed+Time <= now {
		l.term.Add(1)
	}
	l.grants = slices.DeleteFunc(l.grants, func(g grant) bool {
		return g.until <= now || g.image == image && g.until <= start+Time
	})
	l.grants = append(l.grants, grant{image, start + Time})
	l.renewed = max(l.renewed, start)
	l.notifyLocked()
}

func (l *Lease) notifyLocked() {
	close(l.changed)
	l.changed = make(chan struct{})
}
