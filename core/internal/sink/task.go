package sink

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/wasmill/wasmill/core/partition"
)

const (
	// saveEvery is how often a task saves its position, which bounds the repetitions after a crash.
	saveEvery = time.Second
	// stopGrace is how long requests in flight may continue after a task was stopped.
	stopGrace = 3 * time.Second
)

// task delivers one partition of the source.
type task struct {
	*Runner
	number   int32
	lifetime context.Context
	stop     context.CancelFunc
	ended    chan struct{}
	failures failures
	session  atomic.Pointer[session] // nil between sessions
}

func newTask(ctx context.Context, r *Runner, number int32) *task {
	t := &task{Runner: r, number: number, ended: make(chan struct{})}
	t.lifetime, t.stop = context.WithCancel(ctx)
	return t
}

// run repeats sessions until the task is stopped. Its only error is a *Halt.
func (t *task) run() error {
	defer t.stop()
	opening := t.failures.newRetry()
	defer opening.clear()
	for t.lifetime.Err() == nil {
		s, err := t.open(t.lifetime)
		if err == nil {
			opening.clear()
			err = s.run(t.lifetime)
			t.Logger.Debug("sink stopped delivering a partition", "partition", t.number, "error", err)
		} else if opening.delay.Delay() > 4*firstPause { // a change of leader or view causes a few failures
			opening.fail(fmt.Errorf("partition %d: %w", t.number, err))
		}
		if halt, ok := errors.AsType[*Halt](err); ok {
			return halt
		}
		opening.pause(t.lifetime, nil)
	}
	return nil
}

// session is the work of a task under one leadership and one version of the view.
type session struct {
	*task
	source Partition
	window *window
	saved  partition.Position // only save uses it
	// requests outlasts the session by stopGrace, so that a pause does not repeat the requests in flight.
	requests context.Context
}

func (t *task) open(ctx context.Context) (_ *session, err error) {
	s := &session{task: t}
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
	if err != nil {
		s.source.Close()
		return nil, err
	}
	s.window = newWindow(t.Spec.Order, l)
	return s, nil
}

// run delivers until ctx ends, Partition.Check fails or the sink must halt, and returns the reason.
func (s *session) run(ctx context.Context) error {
	defer s.source.Close()
	s.session.Store(s)
	defer s.session.Store(nil)
	ctx, abort := context.WithCancelCause(ctx)
	defer abort(nil)
	var cancelRequests context.CancelFunc
	s.requests, cancelRequests = context.WithCancel(context.WithoutCancel(ctx))
	defer cancelRequests()

	var work sync.WaitGroup
	work.Go(func() { abort(s.read(ctx)) })
	work.Go(func() { abort(s.watch(ctx)) })
	s.dispatch(ctx, &work, abort)
	grace := time.AfterFunc(stopGrace, cancelRequests)
	defer grace.Stop()
	work.Wait()

	s.records.release(s.window.weight)
	last, cancel := context.WithTimeout(context.WithoutCancel(ctx), stopGrace)
	defer cancel()
	if err := s.save(last); err != nil {
		s.Logger.Info("cannot save the position of a sink; its last second of work will be repeated",
			"partition", s.number, "error", err)
	}
	return context.Cause(ctx)
}

// dispatch starts a job for each batch until ctx ends. A job keeps its slot while it retries, so an outage occupies
// all slots and thereby pauses the sink.
func (s *session) dispatch(ctx context.Context, jobs *sync.WaitGroup, abort func(error)) {
	for s.window.awaitReady(ctx) == nil && s.slots.acquire(ctx, 1) == nil {
		batch, lanes := s.window.take(s.Spec.BatchSize)
		jobs.Go(func() {
			defer s.slots.release(1)
			if err := s.deliverBatch(ctx, batch); err != nil {
				abort(err)
				return
			}
			s.window.release(lanes)
		})
	}
}

// watch saves the position periodically. A failed save does not end the session, because the next one would repeat the
// same records.
func (s *session) watch(ctx context.Context) error {
	saving := s.failures.newRetry()
	defer saving.clear()
	ticker := time.NewTicker(saveEvery)
	defer ticker.Stop()
	for {
		if err := s.source.Check(ctx); err != nil {
			return err
		}
		if err := s.save(ctx); err != nil {
			saving.fail(fmt.Errorf("partition %d: save the position: %w", s.number, err))
		} else {
			saving.clear()
		}
		select {
		case <-ticker.C:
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
