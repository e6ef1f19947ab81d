package pipeline

import (
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/wasmill/wasmill/wasm/engine"
)

const (
	breakerThreshold = 16 // records in a row that a module fails on, each in a call of its own
	maxFailingRuns   = 16 // runs at a time through a pipeline that has an open breaker
	logFailuresEvery = time.Minute
)

// Failures are those of one stage since its pipeline was compiled.
type Failures struct {
	Stage     int
	Module    string    // name@version
	Records   int64     // that the stage failed on, and that got its on_error
	Open      bool      // its circuit breaker: the module fails on everything
	LastAt    time.Time // of the last failure
	Reason    string    // of the last failure
	OpenSince time.Time // of the first failure in the row that opened the breaker; zero while it is closed
}

// BusyError means that a module fails on everything and that enough runs wait for it already.
type BusyError struct {
	Pipeline string // its name
	Failures Failures
}

func (e *BusyError) Error() string {
	return fmt.Sprintf("pipeline %s: stage %d (%s) keeps failing, and %d requests or more are pending in it: %s",
		e.Pipeline, e.Failures.Stage, e.Failures.Module, maxFailingRuns, e.Failures.Reason)
}

// breaker is open while a module has failed on the last records that it got, each in a call of its own. Any call that
// succeeds closes it.
//
// An open breaker decides about no record and stops nobody whose records the module would take: it is unknown which
// those are before the module has seen them, and other clients' records say nothing about it. It only bounds how many
// runs there are at a time, as each failure costs a new instance, and requests that pile up would take the memory
// of those to other topics. See Busy.
type breaker struct {
	observer engine.Observer
	module   string
	row      atomic.Int64
	rowBegan atomic.Int64 // in ms since 1970
}

func (b *breaker) open() bool { return b.row.Load() >= breakerThreshold }

// succeed notes a call that succeeded, or that no call will follow.
func (b *breaker) succeed() {
	if b.row.Load() != 0 && b.row.Swap(0) >= breakerThreshold {
		b.observer.Breaker(b.module, -1)
	}
}

// fail notes a record that the module failed on alone.
func (b *breaker) fail(now time.Time) {
	switch b.row.Add(1) {
	case 1:
		b.rowBegan.Store(now.UnixMilli())
	case breakerThreshold:
		b.observer.Breaker(b.module, 1)
	}
}

// failureLog remembers the failures of a stage, and logs them: at once, and then together once a minute, as a
// producer may cause any number of them.
type failureLog struct {
	logger    *slog.Logger // knows the stage
	noReasons bool         // they are not logged: a module may quote records in them

	// mu covers the fields below.
	mu      sync.Mutex
	records int64
	lastAt  time.Time
	reason  string
	logged  int64 // records, when they were logged last
	next    time.Time

	rejections    int64 // discarded since they were logged last
	nextRejection time.Time
}

// noteRejection logs rejected records that no producer is told of. The reason is left out because it can quote a record.
func (l *failureLog) noteRejection(now time.Time) {
	l.mu.Lock()
	l.rejections++
	records, due := l.rejections, !now.Before(l.nextRejection)
	if due {
		l.rejections, l.nextRejection = 0, now.Add(logFailuresEvery)
	}
	l.mu.Unlock()
	if due {
		l.logger.Warn("a module is rejecting records, which are discarded; the account shows the last reason", "records", records)
	}
}

func (l *failureLog) note(now time.Time, reason string) {
	l.mu.Lock()
	l.records++
	l.lastAt, l.reason = now, reason
	due := !now.Before(l.next)
	since := l.records - l.logged
	if due {
		l.logged, l.next = l.records, now.Add(logFailuresEvery)
	}
	l.mu.Unlock()
	if l.noReasons {
		reason = "not logged because the stage does not grant log; see the failures of the pipeline"
	}
	if due {
		l.logger.Warn("a module is failing on records; applying the stage's on_error policy", "records", since, "error", reason)
	}
}

func (s *stage) failures() Failures {
	l := &s.log
	l.mu.Lock()
	defer l.mu.Unlock()
	f := Failures{Stage: s.index, Module: s.label, Records: l.records, Open: s.breaker.open(), LastAt: l.lastAt, Reason: l.reason}
	if f.Open {
		f.OpenSince = time.UnixMilli(s.breaker.rowBegan.Load())
	}
	return f
}

// Failures are those of the stages that failed on records.
func (p *Pipeline) Failures() []Failures {
	var list []Failures
	for _, s := range p.stages {
		if f := s.failures(); f.Records > 0 {
			list = append(list, f)
		}
	}
	return list
}

// Busy returns a *BusyError when another request should not begin, else nil. It is asked before the first run for
// what is written, or answered, as a whole, and not between its batches: so nothing is refused in the middle.
func (p *Pipeline) Busy() error {
	if p.runs.Load() < maxFailingRuns {
		return nil
	}
	for _, s := range p.stages {
		if s.breaker.open() {
			return &BusyError{Pipeline: p.name, Failures: s.failures()}
		}
	}
	return nil
}
