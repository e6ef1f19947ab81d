package account

import (
	"sync"
	"time"
)

// Ledger is a tally that is safe for concurrent use.
type Ledger struct {
	mu           sync.Mutex // guards the fields below
	tally        Tally
	acknowledged int64     // discarded records that are no problem any more
	since        time.Time // when the last problem began
	successor    *Ledger   // also gets the discards of requests that end after a replacement
}

// Add adds a tally.
func (l *Ledger) Add(t Tally) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if t.Discarded() > 0 {
		l.since = l.tally.ProblemSince(l.since, l.tally.Discarded() > l.acknowledged, t)
	}
	l.tally.Add(t)
	if l.successor != nil && t.Discarded() > 0 {
		l.successor.Add(t.discards(t.Discarded()))
	}
}

// HandOver adds the discards that are still a problem to the ledger of the next version.
func (l *Ledger) HandOver(next *Ledger, now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.successor = next
	if open := l.tally.Discarded() - l.acknowledged; l.tally.Part(open > 0, now).Problem {
		next.Add(l.tally.discards(open))
		next.mu.Lock()
		defer next.mu.Unlock()
		next.since = l.since
	}
}

// discards returns a tally that has only a number of discarded records, and the last reason.
func (t Tally) discards(count int64) (only Tally) {
	only.counts[discarded] = count
	only.explain(discarded, t.event(discarded))
	return only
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
	return l.tally.Part(l.tally.Discarded() > l.acknowledged, now).Since(l.since)
}
