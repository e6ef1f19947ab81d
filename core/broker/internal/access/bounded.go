package access

import "sync"

const boundedEntries = 100_000

// bounded is a map that drops an arbitrary entry when it is full. The zero value is ready and safe for concurrent use.
type bounded[K comparable, V any] struct {
	mu      sync.RWMutex
	entries map[K]V // guarded by mu
}

func (b *bounded[K, V]) get(key K) (V, bool) {
	b.mu.RLock()
	defer b.mu.RUnlock()
	v, ok := b.entries[key]
	return v, ok
}

// ensure returns the value of a key, which it creates if there is none.
func (b *bounded[K, V]) ensure(key K, create func() V) V {
	b.mu.Lock()
	defer b.mu.Unlock()
	if _, ok := b.entries[key]; !ok {
		b.putLocked(key, create())
	}
	return b.entries[key]
}

func (b *bounded[K, V]) put(key K, v V) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.putLocked(key, v)
}

func (b *bounded[K, V]) putLocked(key K, v V) {
	if b.entries == nil {
		b.entries = map[K]V{}
	}
	for other := range b.entries {
		if len(b.entries) < boundedEntries {
			break
		}
		delete(b.entries, other)
	}
	b.entries[key] = v
}
