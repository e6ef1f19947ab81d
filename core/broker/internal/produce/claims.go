package produce

import (
	"sync"
	"time"

	"github.com/wasmill/wasmill/core/metadata"
)

const (
	// claimLifetime is the minimum time for which a claim is kept, unless maxClaims newer ones arrive.
	claimLifetime = time.Minute
	maxClaims     = 100_000
)

// claimKey identifies a webhook. The partition count is part of it, because added partitions move a redelivery.
type claimKey struct {
	topic      metadata.TopicID
	partitions int32
	producer   int64
}

// claims remembers which partition each recent webhook is being written to. A partition knows a webhook only after the
// write, so without a claim, concurrent requests for different partitions would all be stored. It is safe for
// concurrent use.
type claims struct {
	mu                sync.Mutex // guards the fields below
	current, previous map[claimKey]int32
	began             time.Time // of current
}

// take claims a webhook for a partition. It fails if the webhook is claimed for another.
func (c *claims) take(key claimKey, number int32, now time.Time) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if age := now.Sub(c.began); age >= 2*claimLifetime {
		c.current, c.previous, c.began = map[claimKey]int32{}, nil, now
	} else if age >= claimLifetime || len(c.current) >= maxClaims {
		c.current, c.previous, c.began = map[claimKey]int32{}, c.current, now
	}
	holder, held := c.current[key]
	if !held {
		holder, held = c.previous[key]
	}
	if held && holder != number {
		return false
	}
	c.current[key] = number
	return true
}
