package sink

import (
	"context"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"
)

const (
	longestPause = 15 * time.Second
	// streakStep is the number of consecutive failures that doubles the pause of a request slot.
	streakStep = 16
)

// pauseAfter returns the jittered delay after n earlier pauses.
func pauseAfter(n int) time.Duration {
	delay := min(firstPause<<min(n, 16), longestPause)
	return delay/2 + rand.N(delay/2)
}

// tally counts the requests of a sink on this broker, which are numbered as they start.
type tally struct {
	started, accepted int64
	newestAccepted    int64 // the highest number of an accepted request
}

// acceptedAfter reports whether a request that started after an earlier tally was accepted. A request that was already in
// flight proves nothing, because an outage may have begun meanwhile.
func (t tally) acceptedAfter(earlier tally) bool { return t.newestAccepted > earlier.started }

// health distinguishes an outage of the destination from records that fail. It is safe for concurrent use.
type health struct {
	parked atomic.Int64 // batches in all retry queues
	// Failures since the last accepted request. Retries count separately, so that they do not delay new records.
	firstStreak, retryStreak atomic.Int64
	resumed                  broadcast // ends the pauses of slots
	flakiness                flakiness

	mu    sync.Mutex // guards tally
	tally tally
}

// start counts a request, whose number is the result's started.
func (h *health) start() tally {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.tally.started++
	return h.tally
}

func (h *health) now() tally {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.tally
}

func (h *health) accept(request tally) {
	h.mu.Lock()
	h.tally.accepted++
	h.tally.newestAccepted = max(h.tally.newestAccepted, request.started)
	h.mu.Unlock()
	h.firstStreak.Store(0)
	h.retryStreak.Store(0)
	h.resumed.notify()
}

// coolDown delays the reuse of a slot after a failure, until any request is accepted. That bounds the request rate in an
// outage. A failure that is blamed on its record does not extend the streak.
func (h *health) coolDown(ctx context.Context, streak *atomic.Int64, blamed bool) {
	resumed, steps := h.resumed.next(), 0
	if !blamed {
		steps = int((streak.Add(1) - 1) / streakStep)
	}
	select {
	case <-time.After(pauseAfter(steps)):
	case <-resumed:
	case <-ctx.Done():
	}
}

// attempts is the history of a record that has failed.
type attempts struct {
	first, last tally // when its first and its latest failure ended
	repeats     int   // failures since its batch was last split
	split       bool
	blamed      int   // repetitions in which it failed alone while the destination worked
	episode     int64 // from flakiness.fail, or 0
	// exhausted is set at the attempt limit. It takes effect after the next pause, in which the retries of other records can
	// show that the destination is flaky.
	exhausted *Refusal
}

// blames reports whether a failed repetition is the fault of its record. Another request must have been accepted since the
// record's previous failure. A sink may have nothing else to send, so it also suffices that the requests accepted since
// the record's first failure outnumber the failing batches.
func (h *health) blames(a *attempts, request tally) bool {
	return request.acceptedAfter(a.last) || request.acceptedAfter(a.first) && request.accepted-a.first.accepted > h.parked.Load()
}
