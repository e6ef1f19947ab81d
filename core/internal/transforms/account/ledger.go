package account

import "sync"

// Ledger is a tally that is safe for concurrent use.
type Ledger struct {
	mu    sync.Mutex // guards tally
	tally Tally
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
