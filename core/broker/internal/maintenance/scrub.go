package maintenance

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"time"

	"github.com/wasmill/wasmill/core/broker/internal/catalog"
)

// Scrubber verifies each local replica once per Interval, so that damage is found while other replicas are intact.
//
// A replica is due at a fixed point of each interval on the wall clock. That spreads the reads, keeps the replicas of a
// partition apart, and needs no state to survive restarts.
type Scrubber struct {
	Broker   string
	Catalog  *catalog.Catalog
	Interval time.Duration // 0 for never
	Rate     int64         // bytes per second; 0 for no limit
}

// Run works until ctx ends.
func (s Scrubber) Run(ctx context.Context) {
	if s.Interval <= 0 {
		return
	}
	pace := Throttle(s.Rate)
	tick := time.NewTicker(min(s.Interval, time.Minute))
	defer tick.Stop()
	for last := time.Now(); ; {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
		now := time.Now()
		for topic := range s.Catalog.States {
			for _, p := range topic.Replicas {
				if s.due(p.Name(), last, now) {
					_ = p.Verify(ctx, pace) // the partition logs and remembers damage; the Repairer acts on it
				}
			}
		}
		last = now
	}
}

// due reports whether a replica's point in the interval lies after last and not after now.
func (s Scrubber) due(replica string, last, now time.Time) bool {
	sum := sha256.Sum256([]byte(s.Broker + "/" + replica))
	shift := time.Duration(binary.BigEndian.Uint64(sum[:]) % uint64(s.Interval))
	return now.Add(shift).Truncate(s.Interval).After(last.Add(shift).Truncate(s.Interval))
}
