package sink

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/wasmill/wasmill/core/storage/partition"
	"github.com/wasmill/wasmill/core/task/supervise"
)

const (
	// saveEvery is how often a task saves its position, which bounds the repetitions after a crash.
	saveEvery = time.Second
	// stopGrace is how long requests in flight may continue after a task was stopped.
	stopGrace = 3 * time.Second
	// firstPause is the delay before the first retry.
	firstPause = 100 * time.Millisecond
)

// task delivers one partition of the source.
type task struct {
	*Runner
	number   int32
	saveNow  chan struct{} // see Runner.Flush
	failures supervise.Failures
	// yields has the failure that made a session release its memory, until a later session makes progress.
	yields *supervise.Activity
	// nextWeight is that of the next record, if a scan has ended before it; lastWeight is that of the last record read.
	// Only the reader of the current session uses them.
	nextWeight, lastWeight int64
	session                atomic.Pointer[session] // nil between sessions
}

func newTask(r *Runner, number int32) *task {
	t := &task{Runner: r, number: number, saveNow: make(chan struct{}, 1)}
	t.yields = t.failures.NewActivity(firstPause)
	return t
}

// run repeats sessions until the task is stopped. Its only error is a *Halt.
func (t *task) run(ctx context.Context) error {
	opening := t.failures.NewActivity(firstPause)
	defer opening.Clear()
	defer t.endYield()
	for ctx.Err() == nil {
		s, err := t.open(ctx)
		if err == nil {
			opening.Clear()
			err = s.run(ctx)
			t.Logger.Debug("sink stopped delivering a partition", "partition", t.number, "error", err)
		} else if opening.Persistent() { // a change of leader or view causes a few failures
			opening.Fail(fmt.Errorf("partition %d: %w", t.number, err))
		}
		if halt, ok := errors.AsType[*Halt](err); ok {
			return halt
		}
		if y, ok := errors.AsType[yieldError](err); ok {
			t.yields.Fail(y.error)
			t.yields.Pause(ctx, t.gate.recovered.next())
			_ = t.gate.pass(ctx) // it would hold memory during a throttle; the loop checks the context
			continue
		}
		opening.Pause(ctx, nil)
	}
	return nil
}

// session is the work of a task under one leadership and one version of the view.
type session struct {
	*task
	source    Partition
	window    *window
	parked    retryQueue
	saved     partition.Position // only save uses it
	logStart  int64              // only followLogStart uses it
	inherited doubt              // from earlier sessions
	digests   digests
	// requests outlasts the session by stopGrace, so that a pause does not repeat the requests in flight.
	requests context.Context

	retrying     supervise.Failures        // of its jobs
	awaitsMemory atomic.Pointer[time.Time] // since when
	progressed   sync.Once
}

// yieldError ends a session whose deliveries fail while other sinks wait for its memory. The next session reads the records
// again.
type yieldError struct{ error }

// yieldIfContended returns a yieldError, or nil if the session may keep its memory.
func (s *session) yieldIfContended() error {
	cause := s.deliveryFailure()
	if cause == nil || !s.Memory.Contended(s.window.leases) && !s.Memory.repliesContended() {
		return nil
	}
	s.Memory.SetYielded(true)
	return yieldError{cause}
}

func (s *session) deliveryFailure() error {
	return cmp.Or(s.retrying.Oldest(), s.window.failure(s.number))
}

func (s *session) noteProgress() { s.progressed.Do(s.endYield) }

// endYield ends the effects of a yield, if there was one.
func (t *task) endYield() {
	if t.yields.Failing() {
		t.yields.Clear()
		t.Memory.SetYielded(false)
		t.gate.recovered.notify()
	}
}

// failure returns why the task makes no progress, or nil.
func (t *task) failure() error {
	s := t.session.Load()
	if s == nil {
		return t.failures.Oldest()
	}
	return cmp.Or(s.deliveryFailure(), t.failures.Oldest(), s.lackOfMemory())
}

func (t *task) open(ctx context.Context) (_ *session, err error) {
	s := &session{task: t, parked: retryQueue{total: &t.health.parked, added: make(chan struct{}, 1)}}
	if s.source, err = t.Source.Open(ctx, t.number); err != nil {
		return nil, err
	}
	var l ledger
	if err = s.source.Check(ctx); err == nil {
		s.saved, err = s.source.Load(ctx)
	}
	if err == nil {
		l, err = decodeLedger(s.saved)
	}
	if err == nil {
		err = s.beginDigests(ctx, &l)
	}
	if err != nil {
		s.source.Close()
		return nil, err
	}
	s.window, s.digests = newWindow(t.Spec.Order, t.Spec.BatchSize, l), l.digests
	s.inherited = s.inheritDoubt()
	return s, nil
}

// run delivers until ctx ends, Partition.Check fails or the sink must halt, and returns the reason.
func (s *session) run(lifetime context.Context) error {
	defer s.source.Close()
	s.session.Store(s)
	defer s.session.Store(nil)
	ctx, abort := context.WithCancelCause(lifetime)
	defer abort(nil)
	var cancelRequests context.CancelFunc
	s.requests, cancelRequests = context.WithCancel(context.WithoutCancel(ctx))
	defer cancelRequests()

	var work sync.WaitGroup
	work.Go(func() { abort(s.read(ctx)) })
	work.Go(func() { abort(s.watch(ctx)) })
	work.Go(func() { s.dispatchRetries(ctx, &work, abort) })
	s.dispatch(ctx, &work, abort)
	s.awaitRequests(lifetime, &work, context.Cause(ctx), cancelRequests)

	end := ending{doubt: s.remainingDoubt(), saved: true}
	if cause := context.Cause(ctx); supervise.IsHalt(cause) && !errors.Is(context.Cause(lifetime), cause) {
		end.halt = cause
	}
	s.parked.clear()
	s.window.releaseMemory()
	last, cancel := context.WithTimeout(context.WithoutCancel(ctx), stopGrace)
	defer cancel()
	if err := s.save(last); err != nil {
		s.Logger.Info("cannot save the position of a sink; its last second of work will be repeated",
			"partition", s.number, "error", err)
		end.saved = false
	}
	end.leaderEpoch = s.source.LeaderEpoch()
	s.History.swap(s.number, end)
	return context.Cause(ctx)
}

// awaitRequests waits for the work of a session that has ended for a cause. After a yield, requests get their full
// timeout: a slow endpoint would otherwise never complete one.
func (s *session) awaitRequests(lifetime context.Context, work *sync.WaitGroup, cause error, cancelRequests func()) {
	done := make(chan struct{})
	go func() {
		work.Wait()
		close(done)
	}()
	if _, yields := errors.AsType[yieldError](cause); yields {
		select {
		case <-done:
		case <-lifetime.Done():
		case <-time.After(time.Duration(s.Spec.TimeoutMS) * time.Millisecond):
		}
	}
	grace := time.AfterFunc(stopGrace, cancelRequests)
	defer grace.Stop()
	<-done
}

// dispatch starts a job for each batch until ctx ends. A slot stays occupied for a time after a failure, so an
// outage slows the sink down.
func (s *session) dispatch(ctx context.Context, jobs *sync.WaitGroup, abort func(error)) {
	for s.window.awaitReady(ctx) == nil && s.slots.Acquire(ctx, 1) == nil {
		if s.pace(ctx) != nil { // the batch fills meanwhile
			s.slots.Release(1)
			return
		}
		if s.health.firstStreak.Load() >= streakStep {
			s.window.preferNewest() // a run of bad records looks like an outage until a later record is tried
		}
		batch, lanes := s.window.take()
		jobs.Go(func() {
			defer s.slots.Release(1)
			if failed, err := s.newJob(true).deliverBatch(ctx, batch, lanes); err != nil {
				abort(err)
			} else if failed != nil {
				s.health.coolDown(ctx, &s.health.firstStreak, failed.blamed)
			}
		})
	}
}

// watch saves the position periodically. A failed save does not end the session, because the next one would repeat the
// same records.
func (s *session) watch(ctx context.Context) error {
	saving := s.failures.NewActivity(firstPause)
	defer saving.Clear()
	ticker := time.NewTicker(saveEvery)
	defer ticker.Stop()
	for {
		if err := cmp.Or(s.source.Check(ctx), s.checkDigests(), s.yieldIfContended()); err != nil {
			return err
		}
		s.followLogStart()
		if err := s.save(ctx); err != nil {
			saving.Fail(fmt.Errorf("partition %d: save the position: %w", s.number, err))
		} else {
			saving.Clear()
		}
		select {
		case <-ticker.C:
		case <-s.saveNow:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

func (s *session) save(ctx context.Context) error {
	l := s.window.snapshot(0)
	position := l.position(s.saved.Origin)
	if position == s.saved {
		return nil
	}
	if err := s.source.Save(ctx, position); err != nil {
		return err
	}
	s.saved = position
	return nil
}
