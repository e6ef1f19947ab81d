package authn

import (
	"sync"
	"time"
)

const (
	recentEntries  = 10_000
	recentLifetime = 30 * time.Second
)

// recent caches the results of verifications for recentLifetime. The zero value is ready and safe for concurrent use.
type recent[V any] struct {
	mu      sync.Mutex
	entries map[string]V // guarded by mu
	since   time.Time    // guarded by mu
}

func (r *recent[V]) get(key string) (V, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.expireLocked()
	v, ok := r.entries[key]
	return v, ok
}

func (r *recent[V]) put(key string, v V) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.expireLocked()
	r.entries[key] = v
}

func (r *recent[V]) expireLocked() {
	if r.entries == nil || len(r.entries) >= recentEntries || time.Since(r.since) > recentLifetime {
		r.entries, r.since = map[string]V{}, time.Now()
	}
}
