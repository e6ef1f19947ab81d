package lease

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// drainPoll is how often Drain looks at the requests. Polling keeps a notification out of the produce path.
const drainPoll = time.Millisecond

// Slot holds the permit for writes to a topic, and counts the requests that use it and its predecessors. It is safe for
// concurrent use after the first Replace.
type Slot struct {
	current atomic.Pointer[Permit]

	mu      sync.Mutex // guards retired
	retired []*Permit  // that requests may still use
}

// Replace makes new requests use p. The pipeline that p stands for must be in place.
func (s *Slot) Replace(p *Permit) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if old := s.current.Swap(p); old != nil {
		old.Retire()
		s.retired = append(s.retired, old)
	}
	s.pruneLocked()
}

// Enter starts a request, which must call Leave on the result. It returns nil and no error after it has waited: the
// caller then looks up the topic again.
func (s *Slot) Enter(ctx context.Context) (*Permit, error) {
	p := s.Hold()
	if !p.Admits() {
		p.Leave()
		return nil, p.Wait(ctx)
	}
	return p, nil
}

// Await waits like Enter, but starts no request.
func (s *Slot) Await(ctx context.Context) error {
	if p := s.current.Load(); !p.Admits() {
		return p.Wait(ctx)
	}
	return nil
}

// Hold is Enter without waiting. The permit may have expired, so the request must check it before it writes.
func (s *Slot) Hold() *Permit {
	for {
		p := s.current.Load()
		p.requests.Add(1)
		if s.current.Load() == p {
			return p
		}
		p.Leave() // Drain may have seen no requests
	}
}

// Retire ends the waits of requests for a topic that was deleted.
func (s *Slot) Retire() { s.current.Load().Retire() }

// Leave ends a request that Enter started.
func (p *Permit) Leave() { p.requests.Add(-1) }

// Drain waits until the requests that use a replaced permit have ended. The error is the context's.
func (s *Slot) Drain(ctx context.Context) error {
	for !s.drained() {
		select {
		case <-time.After(drainPoll):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

func (s *Slot) drained() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.pruneLocked()
	return len(s.retired) == 0
}

func (s *Slot) pruneLocked() {
	s.retired = slices.DeleteFunc(s.retired, func(p *Permit) bool { return p.requests.Load() == 0 })
}
