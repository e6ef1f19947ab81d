package registry

import (
	"sync"
	"time"
)

const (
	// Lease is how long a broker may use a list of versions without asking again, counted from its request. A change waits
	// until all leases have expired, so the list is never outdated.
	Lease = 100 * time.Millisecond
	// leasePause follows a change, so that only the first of a series waits. It must be at least Lease, because a request
	// that has read the previous state may still be in progress.
	leasePause = time.Second
)

// leases tracks the leases of one leader. It is safe for concurrent use.
type leases struct {
	mu       sync.Mutex // guards the fields below
	expiry   time.Time  // of the last lease
	changing bool
	paused   time.Time // until when none is granted
}

// grant reports whether a request, which has read the state, gets a lease.
func (l *leases) grant() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Now()
	if l.changing || now.Before(l.paused) {
		return false
	}
	l.expiry = now.Add(Lease)
	return true
}

// inherit accounts for the leases that an earlier leader, or a broker without a registry, may have granted.
func (l *leases) inherit() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.expiry = time.Now().Add(Lease)
}

// exclude runs a change while there is no lease. Calls must not overlap.
func (l *leases) exclude(change func() error) error {
	l.mu.Lock()
	l.changing = true
	expiry := l.expiry
	l.mu.Unlock()
	time.Sleep(time.Until(expiry))
	err := change()
	l.mu.Lock()
	defer l.mu.Unlock()
	l.changing, l.paused = false, time.Now().Add(leasePause)
	return err
}
