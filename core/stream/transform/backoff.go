package transform

import (
	"errors"
	"maps"
	"sync"
	"time"

	"github.com/wasmill/wasmill/wasm/abi"
	"github.com/wasmill/wasmill/wasm/compile"
	"github.com/wasmill/wasmill/wasm/engine"
)

// A pipeline whose module did not start is not loaded again for backoffFactor times as long as the attempt took.
const (
	backoffFactor = 100
	maxBackoff    = 10 * time.Minute
)

// loadBackoff remembers pipelines whose modules did not start. A broker retries them with every change of the metadata, which
// waits for that, and a start may use all its fuel before it fails. The zero value is ready; safe for concurrent use.
type loadBackoff struct {
	mu     sync.Mutex // covers failed
	failed map[loadKey]failedLoad
}

// loadKey identifies a pipeline of the metadata, where the versions of a name are never reused.
type loadKey struct {
	place   abi.Place
	name    string
	version uint64
	tail    bool
	topic   string // tells the heads of a derivation apart
}

type failedLoad struct {
	err   error
	until time.Time
}

// check returns the error of the last attempt while it is too early for another one.
func (b *loadBackoff) check(key loadKey) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if f := b.failed[key]; time.Now().Before(f.until) {
		return f.err
	}
	return nil
}

// note records an attempt that failed, if a module is at fault.
func (b *loadBackoff) note(key loadKey, took time.Duration, err error) {
	if !errors.As(err, new(*engine.GuestError)) && !errors.Is(err, compile.ErrLimit) {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.failed == nil {
		b.failed = map[loadKey]failedLoad{}
	}
	now := time.Now()
	maps.DeleteFunc(b.failed, func(_ loadKey, f failedLoad) bool { return now.After(f.until) })
	b.failed[key] = failedLoad{err, now.Add(min(backoffFactor*took, maxBackoff))}
}
