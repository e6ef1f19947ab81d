package queues

import (
	"context"
	"slices"
	"sync"
	"time"
)

// line is the consumers that wait for records of a queue, first come, first served. The one that has the turn serves all, so
// that any number of them costs one read and one write at a time. Consumers that want different partitions are in
// different lines, which run concurrently.
type line struct {
	partitions []int32 // see Request
	users      int     // covered by the coordinator's lock

	turn chan struct{}
	// unreadFirst has the next round prefer unread records, as the last has preferred redeliveries: neither kind starves the
	// other. The turn covers it.
	unreadFirst bool
	// skipping is set if the last read found only delayed records. firstReady has, by partition, the offset at which reading
	// ahead has stopped. The turn covers both.
	skipping   bool
	firstReady map[int32]int64
	// recordBytes is the mean footprint in the last read, or 0 if that read had no records or may have skipped some. The turn
	// covers it.
	recordBytes int

	mu        sync.Mutex // covers the fields below
	waiters   []*waiter
	interrupt context.CancelFunc // ends the wait of the current round
}

// waiter is a receive request.
type waiter struct {
	Want
	deadline time.Time
	gone     func() error // not nil once the request is cancelled

	done chan struct{} // closed, with the turn, when the fields below are final
	got  Received
	err  error
}

func (w *waiter) answer(got Received, err error) {
	w.got, w.err = got, err
	close(w.done)
}

func (w *waiter) answered() bool {
	select {
	case <-w.done:
		return true
	default:
		return false
	}
}

func newLine() *line {
	return &line{turn: make(chan struct{}, 1), firstReady: map[int32]int64{}, interrupt: func() {}}
}

func (l *line) join(ctx context.Context, want Want) *waiter {
	w := &waiter{Want: want, deadline: time.Now().Add(want.Wait), gone: ctx.Err, done: make(chan struct{})}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.waiters = append(l.waiters, w)
	l.interrupt()
	return w
}

func (l *line) leave(w *waiter) {
	l.mu.Lock()
	defer l.mu.Unlock()
	i := slices.Index(l.waiters, w)
	l.waiters = slices.Delete(l.waiters, i, i+1)
}

// offer hands records to a waiter, unless its request is cancelled. The lock orders this with leave: otherwise a
// waiter could be cancelled and return between the check and the response, and its records would stay leased.
func (l *line) offer(w *waiter, got Received) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if w.gone() != nil {
		return false
	}
	w.answer(got, nil)
	return true
}

// begin begins a round, and returns who waits. interrupt is called when somebody joins or the queue changes from now on.
func (l *line) begin(interrupt context.CancelFunc) []*waiter {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.interrupt = interrupt
	return slices.DeleteFunc(slices.Clone(l.waiters), (*waiter).answered)
}

func (l *line) wake() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.interrupt()
}
