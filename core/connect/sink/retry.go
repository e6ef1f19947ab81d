package sink

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// splitAfter is how often a batch fails before it is split. Until then it keeps its id, by which a receiver may deduplicate.
const splitAfter = 3

// lastPause precedes the refusal of a record that has reached its attempt limit; see attempts.exhausted.
const lastPause = 500 * time.Millisecond

// retryQueue holds the parked batches of a session. They block their lanes, but occupy no request slot.
type retryQueue struct {
	total *atomic.Int64 // batches in all queues of the sink
	added chan struct{}

	mu      sync.Mutex     // guards batches
	batches []*parkedBatch // by due time
}

type parkedBatch struct {
	entries   []*entry
	due       time.Time
	notBefore time.Time // the end of a throttle, which expedite keeps
}

// add puts a batch before the others with the same time, so that a bisection proceeds depth first.
func (q *retryQueue) add(entries []*entry, due, notBefore time.Time) {
	if due.Before(notBefore) {
		due = notBefore
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	i, _ := slices.BinarySearchFunc(q.batches, due, func(b *parkedBatch, t time.Time) int { return b.due.Compare(t) })
	q.batches = slices.Insert(q.batches, i, &parkedBatch{entries, due, notBefore})
	q.total.Add(1)
	signal(q.added)
}

// poll removes a batch that is due, or else returns the time to wait.
func (q *retryQueue) poll() (_ []*entry, wait time.Duration) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.batches) == 0 {
		return nil, time.Hour
	}
	if wait = time.Until(q.batches[0].due); wait > 0 {
		return nil, wait
	}
	q.total.Add(-1)
	return shift(&q.batches).entries, 0
}

// expedite makes all batches due, as far as their throttles allow.
func (q *retryQueue) expedite() {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, b := range q.batches {
		b.due = b.notBefore
	}
	slices.SortStableFunc(q.batches, func(a, b *parkedBatch) int { return a.due.Compare(b.due) })
}

func (q *retryQueue) clear() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.total.Add(-int64(len(q.batches)))
	q.batches = nil
}

// dispatchRetries starts a job for each parked batch when it is due, until ctx ends. Retries get at most half of the
// slots, because records that make the destination hang would otherwise occupy all.
func (s *session) dispatchRetries(ctx context.Context, jobs *sync.WaitGroup, abort func(error)) {
	for recovery := s.gate.recovered.next(); ctx.Err() == nil; {
		batch, wait := s.parked.poll()
		if batch == nil {
			select {
			case <-recovery:
				recovery = s.gate.recovered.next()
				s.parked.expedite()
			case <-s.parked.added:
			case <-time.After(wait):
			case <-ctx.Done():
			}
			continue
		}
		if s.retrySlots.Acquire(ctx, 1) != nil {
			return
		}
		jobs.Go(func() {
			defer s.retrySlots.Release(1)
			if s.slots.Acquire(ctx, 1) != nil {
				return
			}
			failed, err := s.newJob(false).deliverBatch(ctx, batch, lanesOf(batch))
			if err != nil {
				abort(err)
			}
			s.slots.Release(1)
			if failed != nil {
				s.health.coolDown(ctx, &s.health.retryStreak, failed.blamed)
			}
		})
	}
}

// failedAttempt ends a job, whose remaining records are then parked.
type failedAttempt struct {
	*Failure
	first     *entry    // of the request
	blamed    bool      // see health.blames
	notBefore time.Time // zero without a throttle
}

// countFailure returns a *failedAttempt, and marks a record that has reached its limit.
func (j *job) countFailure(batch []*entry, err error, request tally) error {
	f, _ := errors.AsType[*Failure](err)
	first, now := batch[0], j.health.now()
	a := first.attempts
	blamed := f.Scope == ScopeRecord && len(batch) == 1 && a != nil && a.repeats > 0 && j.health.blames(a, request)
	for _, e := range batch {
		if e.attempts == nil {
			e.attempts = &attempts{first: now}
		}
		e.attempts.last = now
		e.attempts.repeats++
	}
	if a == nil && f.Scope == ScopeRecord {
		first.attempts.episode = j.health.flakiness.fail(request, now)
	}
	if blamed {
		a.blamed++
		if n := a.blamed + 1; f.MaxAttempts > 0 && n >= max(f.MaxAttempts, j.health.flakiness.minAttempts()) &&
			(!f.OnlyIfBlocking || j.window.blocks(first, j.source.Bounds().HighWatermark)) {
			a.exhausted = refusalFor(f, fmt.Sprintf("%d attempts failed while other records succeeded", n))
		}
	}
	failed := &failedAttempt{Failure: new(*f), first: first, blamed: blamed}
	if pause := throttleOf(err); pause > 0 {
		failed.Err, failed.notBefore = &Throttled{Err: f.Err, For: pause}, time.Now().Add(pause)
	}
	if !blamed && len(batch) == 1 && f.Scope == ScopeRecord && f.MaxAttempts > 0 && !f.OnlyIfBlocking && first.attempts.repeats >= f.MaxAttempts {
		failed.Err = fmt.Errorf("%w; attempts count only while other records succeed, so wait for them or %s",
			failed.Err, skipRemedy(j.Name, j.number, first.Offset))
	}
	return failed
}

// park queues the unfinished records of a batch, and releases its other lanes. It splits a batch that may contain a bad record.
func (s *session) park(batch []*entry, lanes []*lane, f *failedAttempt) {
	rest, a := s.window.hold(batch, lanes), f.first.attempts
	s.window.noteFailure(f.first, *f.Failure)
	if len(rest) == 1 || f.Scope != ScopeRecord || !a.split && a.repeats < splitAfter {
		pause, notBefore := pauseAfter(a.repeats-1), f.notBefore
		if a.exhausted != nil {
			pause, notBefore = lastPause, time.Time{}
		}
		s.parked.add(rest, time.Now().Add(pause), notBefore)
		return
	}
	for _, e := range rest {
		if e.attempts != nil {
			e.attempts.repeats, e.attempts.split = 0, true
		}
	}
	for _, part := range slices.Backward(s.window.split(rest)) {
		s.parked.add(part, time.Time{}, f.notBefore)
	}
}
