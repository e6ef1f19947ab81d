package streamtime

import "time"

// outages tells a quiet partition of an active topic from a topic whose producers are down. Only the former may become idle: after
// an outage, each partition continues where it stopped, and some continue sooner than others.
type outages struct {
	sampled time.Time
	// lasted is, by partition, for how much of its quiet period the whole topic was inactive.
	lasted map[int32]time.Duration
}

// discount removes outages from the quiet periods of a topic's partitions. The topic is active for the given time after each record.
func (o *outages) discount(reports map[int32]Report, active time.Duration, now time.Time) {
	quiet := Forever
	for _, r := range reports {
		if quiet = min(quiet, r.Quiet); r.Stalled != "" {
			quiet = 0
		}
	}
	elapsed := now.Sub(o.sampled) // it saturates
	if o.sampled = now; o.lasted == nil {
		o.lasted = map[int32]time.Duration{}
	}
	for number, r := range reports {
		if r.Quiet < elapsed {
			o.lasted[number] = 0
		}
		o.lasted[number] += min(max(quiet-active, 0), elapsed)
		r.Quiet = max(r.Quiet-o.lasted[number], 0)
		reports[number] = r
	}
}
