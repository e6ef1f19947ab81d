package quota

import (
	"sync"
	"time"
)

// Kind is something whose rate can be limited.
type Kind int

// The kinds.
const (
	Requests Kind = iota
	ProducedBytes
	FetchedBytes
	Fuel
	Refusals // responses that say that a quota is exceeded
	kinds
)

// String is the name of the limit in the API.
func (k Kind) String() string {
	return [kinds]string{
		"requests_per_second", "produce_bytes_per_second", "fetch_bytes_per_second", "fuel_per_second", "refusals",
	}[k]
}

// Limits are rates per second; 0 is no limit. The burst is one second of the rate.
type Limits [kinds]int64

func (l *Limits) rate(k Kind) Rate { return Rate{PerSecond: float64(l[k]), Burst: float64(l[k])} }

type account struct {
	buckets     [kinds]Bucket
	limits      Limits // of the last use
	connections int64
}

// Ledger records the usage of principals. The zero value is ready, and it is safe for concurrent use.
type Ledger struct {
	mu       sync.Mutex
	accounts map[string]*account // guarded by mu
}

func (l *Ledger) accountLocked(principal string) *account {
	a := l.accounts[principal]
	if a == nil {
		if l.accounts == nil {
			l.accounts = map[string]*account{}
		}
		a = new(account)
		l.accounts[principal] = a
	}
	return a
}

// Admit returns how long the principal must wait until none of some limits is exceeded, and the limit that takes
// longest. If the wait is 0, it charges one to each of them that counts events: Requests and Refusals.
func (l *Ledger) Admit(principal string, limits Limits, checked ...Kind) (wait time.Duration, exceeded Kind) {
	l.mu.Lock()
	defer l.mu.Unlock()
	a, now := l.accountLocked(principal), time.Now()
	a.limits = limits
	for _, k := range checked {
		if limits[k] == 0 {
			continue
		}
		if w := a.buckets[k].Wait(now, limits.rate(k)); w > wait {
			wait, exceeded = w, k
		}
	}
	for _, k := range checked {
		if wait == 0 && limits[k] != 0 && (k == Requests || k == Refusals) {
			a.buckets[k].Charge(now, limits.rate(k), 1)
		}
	}
	return wait, exceeded
}

// Charge records usage.
func (l *Ledger) Charge(principal string, limits Limits, k Kind, n int64) {
	if limits[k] == 0 || n == 0 {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	a := l.accountLocked(principal)
	a.limits = limits
	a.buckets[k].Charge(time.Now(), limits.rate(k), float64(n))
}

// Connect counts a connection, unless the principal has reached the limit (0: none). release is idempotent.
func (l *Ledger) Connect(principal string, limit int64) (release func(), ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	a := l.accountLocked(principal)
	if limit > 0 && a.connections >= limit {
		return nil, false
	}
	a.connections++
	return sync.OnceFunc(func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		a.connections--
	}), true
}

// Sweep forgets the principals that have no connections and no recent usage.
func (l *Ledger) Sweep() {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Now()
	for principal, a := range l.accounts {
		idle := a.connections == 0
		for k := range kinds {
			idle = idle && (a.limits[k] == 0 || a.buckets[k].Full(now, a.limits.rate(k)))
		}
		if idle {
			delete(l.accounts, principal)
		}
	}
}
