package admission

import (
	"container/list"
	"context"
	"sync"
	"sync/atomic"
)

// queued is added to what a room has given out while somebody waits for it: it makes the room look full to everybody
// else, so that nobody overtakes.
const queued = 1 << 62

// room is a number of bytes that can be held at once. Whoever is first to wait is first to be served. Bytes that are
// there cost one atomic instruction: every request takes and gives back several times.
type room struct {
	limit atomic.Int64
	alone bool         // a sole holder may exceed the limit
	state atomic.Int64 // bytes given out, and queued while there are waiters

	mu      sync.Mutex // covers waiters, and queued in state
	waiters list.List  // of *waiter
}

type waiter struct {
	bytes  int64
	served chan struct{} // closed when the waiter has its bytes
}

// used is how many bytes are given out.
func (r *room) used() int64 { return r.state.Load() &^ queued }

// fits reports whether n bytes can be added to used.
func (r *room) fits(used, n int64) bool { return used <= r.limit.Load()-n || r.alone && used == 0 }

// setLimit serves the waiters that fit a new limit.
func (r *room) setLimit(limit int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.limit.Store(limit)
	r.serveLocked()
}

// try takes n bytes if they are there and nobody waits.
func (r *room) try(n int64) bool {
	for {
		s := r.state.Load()
		if !r.fits(s, n) {
			return false
		}
		if r.state.CompareAndSwap(s, s+n) {
			return true
		}
	}
}

// overtake takes n bytes, regardless of waiters, if at most limit bytes are then in use.
func (r *room) overtake(n, limit int64) bool {
	for {
		s := r.state.Load()
		if s&^queued > limit-n {
			return false
		}
		if r.state.CompareAndSwap(s, s+n) {
			return true
		}
	}
}

// wait takes n bytes, which must fit an empty room, when it is their turn. After an error, which is ctx's, nothing is taken.
func (r *room) wait(ctx context.Context, n int64) error {
	w := &waiter{bytes: n, served: make(chan struct{})}
	r.mu.Lock()
	if r.waiters.Len() == 0 {
		r.state.Add(queued)
	}
	place := r.waiters.PushBack(w)
	r.serveLocked() // bytes may have come back since they were missing
	r.mu.Unlock()
	select {
	case <-w.served:
		return nil
	case <-ctx.Done():
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	select {
	case <-w.served: // just now
		return nil
	default:
	}
	r.waiters.Remove(place)
	r.serveLocked() // those behind may need less
	return ctx.Err()
}

// release gives n bytes back.
func (r *room) release(n int64) {
	if r.state.Add(-n) < queued {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.serveLocked()
}

// serveLocked gives waiters their bytes, as far as they are there. Only it and overtake take bytes
// while queued is set.
func (r *room) serveLocked() {
	for first := r.waiters.Front(); first != nil; first = r.waiters.Front() {
		w := first.Value.(*waiter)
		if !r.fits(r.used(), w.bytes) {
			return
		}
		r.state.Add(w.bytes)
		r.waiters.Remove(first)
		close(w.served)
	}
	if r.state.Load() >= queued {
		r.state.Add(-queued)
	}
}
