// Package backoff spaces out retries with a delay that doubles after each attempt.
package backoff

import "time"

// Backoff is the state of one retry loop. It is not safe for concurrent use; copies are independent.
type Backoff struct {
	initial, limit, delay time.Duration
}

// New returns a Backoff whose delay grows from initial to limit.
func New(initial, limit time.Duration) Backoff {
	return Backoff{initial: initial, limit: limit, delay: initial}
}

// Delay returns the delay before the next attempt.
func (b *Backoff) Delay() time.Duration { return min(b.delay, b.limit) }

// Next returns Delay and then doubles it.
func (b *Backoff) Next() time.Duration {
	delay := b.Delay()
	b.delay = 2 * delay
	return delay
}

// Reset restores the initial delay.
func (b *Backoff) Reset() { b.delay = b.initial }

// Wait sleeps for Next. It returns false if done is closed first.
func (b *Backoff) Wait(done <-chan struct{}) bool {
	select {
	case <-time.After(b.Next()):
		return true
	case <-done:
		return false
	}
}
