package account

import (
	"sync"
	"time"
)

// Ledger is a tally that is safe for concurrent use.
type Ledger struct {
	mu           sync.Mutex // guards the fields below
	tally        Tally
	acknowledged int64 // discarded records that are no problem any more
}

// Add adds a tally.
func (l *Ledger) Add(t Tally) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.tally.Add(t)
}

// Tally returns the sum so far.
func (l *Ledger) Tally() Tally {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.tally
}

// Acknowledge ends the problem of the records that were discarded so far. Their counts remain.
func (l *Ledger) Acknowledge() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.acknowledged = l.tally.Discarded()
}

// Part returns the sum so far as a part of an account.
func (l *Ledger) Part(now time.Time) Part {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.tally.Part(l.tally.Discarded() > l.acknowledged, now)
}
