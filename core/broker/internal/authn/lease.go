package authn

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/wasmill/wasmill/core/errcode"
)

const (
	// LeaseTime is how long a broker trusts its metadata after it last confirmed that it had every change.
	LeaseTime  = 4 * time.Second
	renewEvery = 500 * time.Millisecond
)

// Lease bounds the time for which a broker without contact to the metadata quorum honors revoked credentials and
// permissions. It is safe for concurrent use.
type Lease struct {
	refresh func(context.Context) error
	alone   func() bool
	origin  time.Time    // for a monotonic clock
	until   atomic.Int64 // nanoseconds since origin
}

// NewLease returns an expired lease. refresh waits until the local metadata has every acknowledged change. alone
// reports that no other broker can change the metadata.
func NewLease(refresh func(context.Context) error, alone func() bool) *Lease {
	return &Lease{refresh: refresh, alone: alone, origin: time.Now()}
}

// Check returns AUTHENTICATION_UNAVAILABLE if the lease has expired.
func (l *Lease) Check() error {
	if int64(time.Since(l.origin)) < l.until.Load() || l.alone() {
		return nil
	}
	return errcode.New(errcode.AuthenticationUnavailable,
		"this broker has no contact with the metadata quorum, so it cannot verify permissions; retry on another broker")
}

// Run renews the lease until ctx ends. Renewals overlap, so that one that waits for a failed leader delays no other.
func (l *Lease) Run(ctx context.Context) {
	var renewals sync.WaitGroup
	defer renewals.Wait()
	tick := time.NewTicker(renewEvery)
	defer tick.Stop()
	for {
		renewals.Go(func() { l.renew(ctx) })
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
	}
}

func (l *Lease) renew(ctx context.Context) {
	until := int64(time.Since(l.origin) + LeaseTime) // from the start: a change during the refresh may be missed
	ctx, cancel := context.WithTimeout(ctx, LeaseTime)
	defer cancel()
	if !l.alone() && l.refresh(ctx) != nil {
		return
	}
	for old := l.until.Load(); old < until && !l.until.CompareAndSwap(old, until); {
		old = l.until.Load()
	}
}
