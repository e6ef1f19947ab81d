package awsauth

import (
	"context"
	"time"
)

const (
	// renewBefore is the remaining lifetime at which credentials are renewed.
	renewBefore = 5 * time.Minute
	// failurePause is the least time between a failed renewal and the next.
	failurePause = time.Second
)

// cache renews temporary credentials before they expire. While that fails, it returns the old ones until they expire.
// The library's cache would return the failure.
type cache struct {
	fetch func(context.Context) (Credentials, error)

	turn    chan struct{} // a lock for the fields below that a caller can stop waiting for
	current Credentials
	failure error
	renewAt time.Time
}

func newCache(fetch func(context.Context) (Credentials, error)) *cache {
	return &cache{fetch: fetch, turn: make(chan struct{}, 1)}
}

func (c *cache) Retrieve(ctx context.Context) (Credentials, error) {
	select {
	case c.turn <- struct{}{}:
		defer func() { <-c.turn }()
	case <-ctx.Done():
		return Credentials{}, ctx.Err()
	}
	if !time.Now().Before(c.renewAt) {
		fresh, err := c.fetch(ctx)
		if err != nil && ctx.Err() != nil { // not the failure of other callers
			return Credentials{}, err
		}
		c.store(fresh, err)
	}
	if c.failure != nil && !time.Now().Before(c.current.Expiration) {
		return Credentials{}, c.failure
	}
	return c.current, nil
}

func (c *cache) store(fresh Credentials, err error) {
	c.failure = err
	switch {
	case err != nil:
		c.renewAt = time.Now().Add(max(failurePause, time.Until(c.current.Expiration)/4))
	case fresh.Expiration.IsZero():
		c.current, c.renewAt = fresh, time.Now().Add(renewBefore)
	default:
		c.current, c.renewAt = fresh, fresh.Expiration.Add(-min(renewBefore, time.Until(fresh.Expiration)/2))
	}
}
