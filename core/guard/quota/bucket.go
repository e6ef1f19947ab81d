// Package quota limits the rates and connections of principals at one broker.
package quota

import "time"

// Bucket is a token bucket that can go into debt, because the cost of a request is known only afterward and may exceed
// the burst. The zero value is full. It is not safe for concurrent use.
type Bucket struct {
	used float64
	at   time.Time
}

// Rate is how a Bucket refills.
type Rate struct{ PerSecond, Burst float64 }

func (b *Bucket) refill(now time.Time, r Rate) {
	if elapsed := now.Sub(b.at); elapsed > 0 {
		b.used, b.at = max(0, b.used-elapsed.Seconds()*r.PerSecond), now
	}
}

// Charge takes n tokens.
func (b *Bucket) Charge(now time.Time, r Rate, n float64) {
	b.refill(now, r)
	b.used += n
}

// maxWaitSeconds keeps a wait within the range of time.Duration.
const maxWaitSeconds = 1e9

// Wait returns the time until a whole token is available.
func (b *Bucket) Wait(now time.Time, r Rate) time.Duration {
	b.refill(now, r)
	return time.Duration(min(max(0, b.used+1-r.Burst)/r.PerSecond, maxWaitSeconds) * float64(time.Second))
}

// Full reports whether the bucket is the same as a new one.
func (b *Bucket) Full(now time.Time, r Rate) bool {
	b.refill(now, r)
	return b.used == 0
}
