package reassign

import (
	"slices"
	"time"

	"github.com/wasmill/wasmill/core/metadata"
)

// Outages decides which brokers are lost. Every broker keeps its own, so that a new metadata leader need not start the
// delay again. It is not safe for concurrent use.
type Outages struct {
	// Delay is how long a broker must be down. Zero means that time alone never makes it lost.
	Delay time.Duration

	down map[string]time.Duration // by data directory
}

// Observe adds elapsed to the outage of each broker that is down, and returns the lost ones, sorted. The caller passes
// no time while it lacks contact with the metadata leader, because then it may be the one that is cut off.
func (o *Outages) Observe(image *metadata.Image, down []string, elapsed time.Duration) (lost []string) {
	before := o.down
	o.down = map[string]time.Duration{}
	for _, b := range image.Brokers() {
		if !slices.Contains(down, b.ID) {
			continue
		}
		o.down[b.Incarnation] = before[b.Incarnation] + elapsed
		superseded := slices.ContainsFunc(image.Brokers(), func(other *metadata.Broker) bool {
			return other.Peer == b.Peer && other.JoinedAt.After(b.JoinedAt) && !slices.Contains(down, other.ID)
		})
		if superseded || o.Delay > 0 && o.down[b.Incarnation] >= o.Delay {
			lost = append(lost, b.ID)
		}
	}
	slices.Sort(lost)
	return lost
}
