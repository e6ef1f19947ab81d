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

	// Brokers are identified by their data directories.
	down      map[string]time.Duration
	displaced map[string]string // the address that a newer broker has taken from it
}

// Observe adds elapsed to the outage of each broker that is down, and returns the lost ones, sorted. The caller passes
// no time while it lacks contact with the metadata leader, because then it may be the one that is cut off.
func (o *Outages) Observe(image *metadata.Image, down []string, elapsed time.Duration) (lost []string) {
	before, displaced := o.down, o.displaced
	o.down, o.displaced = map[string]time.Duration{}, map[string]string{}
	for _, b := range image.Brokers() {
		if address, ok := displaced[b.Incarnation]; ok {
			o.displaced[b.Incarnation] = address
		}
		if !slices.Contains(down, b.ID) {
			continue
		}
		if !b.Maintenance { // a planned outage moves no data; the delay starts when the mode ends
			o.down[b.Incarnation] = before[b.Incarnation] + elapsed
		}
		superseded := false
		for _, other := range image.Brokers() {
			switch {
			case other.Peer != b.Peer || slices.Contains(down, other.ID):
			case other.JoinedAt.After(b.JoinedAt):
				superseded, o.displaced[b.Incarnation] = true, b.Peer
			case displaced[other.Incarnation] == b.Peer: // it has come back
				superseded = true
			}
		}
		if superseded || o.Delay > 0 && o.down[b.Incarnation] >= o.Delay {
			lost = append(lost, b.ID)
		}
	}
	slices.Sort(lost)
	return lost
}
