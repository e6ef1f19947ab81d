package pipeline

import (
	"context"
	"errors"
	"log/slog"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/wasmill/wasmill/wasm/abi"
	"github.com/wasmill/wasmill/wasm/engine"
)

// counter is an Observer that counts calls.
type counter struct {
	engine.NoObserver
	mu            sync.Mutex
	calls, failed int
	largest       int
	started       int
	outcome       engine.Outcome
	breakers      int

	gate    chan struct{} // holds up calls that fail until it is closed; nil: none
	holdOne bool          // only those with one record
	held    atomic.Int32
}

// shut closes the gate again.
func (c *counter) shut() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.gate = make(chan struct{})
}

func (c *counter) Breaker(_ string, delta int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.breakers += delta
}

func (c *counter) Call(_ string, _ time.Duration, records, bytes int, err error) {
	c.mu.Lock()
	gate := c.gate
	c.mu.Unlock()
	if err != nil && gate != nil && (records == 1 || !c.holdOne) {
		c.held.Add(1)
		<-gate
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.calls++
	c.largest = max(c.largest, bytes)
	if err != nil {
		c.failed++
	}
}

func (c *counter) Instances(_ string, delta int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.started += max(delta, 0)
}

func (c *counter) Outcome(_ string, o engine.Outcome) {
	c.mu.Lock()
	defer c.mu.Unlock()
	o.Fuel, o.Took = 0, 0 // they differ from run to run
	c.outcome = o
}

func TestBisectionFindsFailingRecordsOnFreshInstances(t *testing.T) {
	calls := &counter{}
	f := newFixture(t, calls)
	p := f.compile(t, abi.PlaceWrite, f.commands(1, abi.OnErrorDrop)...)
	values := make([]string, 64)
	for i := range values {
		values[i] = "k"
	}
	values[17], values[18], values[62] = "t", "b", "o"
	r := mustRun(t, p, input(values...))
	for i, v := range r.Verdicts {
		if failing := i == 17 || i == 18 || i == 62; (v.Kind == Dropped) != failing {
			t.Errorf("record %d is %v", i, v.Kind)
		}
	}
	if calls.started != calls.failed+1 {
		t.Errorf("%d instances for %d failed calls: an instance was used again after a failure", calls.started, calls.failed)
	}
	want := engine.Outcome{In: 64, Kept: 61, Dropped: 3, Failed: 3, Replaced: calls.failed}
	if calls.outcome != want {
		t.Errorf("outcome %+v, want %+v", calls.outcome, want)
	}
}

// many is a batch of n records whose values are those given in turns.
func many(n int, turns ...string) Input {
	values := make([]string, n)
	for i := range values {
		values[i] = turns[i%len(turns)]
	}
	return input(values...)
}

// TestBreaker: it opens when a module has failed on many records in a row, each alone, and closes with a success.
func TestBreaker(t *testing.T) {
	calls := &counter{}
	f := newFixture(t, calls)
	p := f.compile(t, abi.PlaceWrite, f.commands(1, abi.OnErrorSkip)...)
	want := func(open bool, records int64) {
		t.Helper()
		failures := p.Failures()
		if len(failures) != 1 || failures[0].Open != open || failures[0].Records != records || calls.breakers != map[bool]int{true: 1}[open] {
			t.Errorf("%+v and %d breakers open, want %d records and open=%v", failures, calls.breakers, records, open)
		} else if f := failures[0]; f.OpenSince.IsZero() == open || f.OpenSince.After(f.LastAt) {
			t.Errorf("%+v, want a beginning only if the breaker is open", f)
		}
	}
	if failures := p.Failures(); len(failures) != 0 {
		t.Errorf("failures of an unused pipeline: %+v", failures)
	}
	mustRun(t, p, many(breakerThreshold-1, "t"))
	want(false, breakerThreshold-1)
	f.clock.advance(time.Second)
	mustRun(t, p, input("t"))
	want(true, breakerThreshold)
	last := p.Failures()[0]
	if last.Stage != 0 || last.Module != "stage0@1" || !last.LastAt.Equal(f.clock.Now()) || !strings.Contains(last.Reason, "unreachable") {
		t.Errorf("%+v", last)
	}
	mustRun(t, p, many(100, "t"))
	want(true, breakerThreshold+100)
	mustRun(t, p, input("k"))
	want(false, breakerThreshold+100)
	mustRun(t, p, input("t", "k", "t"))
	want(false, breakerThreshold+102)
	mustRun(t, p, many(breakerThreshold, "t"))
	want(true, 2*breakerThreshold+102)
	p.Close()
	if calls.breakers != 0 {
		t.Errorf("%d breakers are open after the pipeline was closed", calls.breakers)
	}
}

// TestFailuresAreLogged: the first at once, and what follows together.
func TestFailuresAreLogged(t *testing.T) {
	var log strings.Builder
	f := newFixture(t, nil)
	f.logger = slog.New(slog.NewTextHandler(&log, nil))
	p := f.compile(t, abi.PlaceView, f.commands(1, abi.OnErrorDrop)...)
	wantLog := func(lines int, records string) {
		t.Helper()
		if n := strings.Count(log.String(), "\n"); n != lines {
			t.Fatalf("%d lines, want %d:\n%s", n, lines, log.String())
		}
		for _, part := range []string{"level=WARN", "pipeline=test", "place=view", "stage=0", "module=stage0@1", "on_error=drop", records, "unreachable"} {
			if last := log.String()[strings.LastIndex(strings.TrimSpace(log.String()), "\n")+1:]; !strings.Contains(last, part) {
				t.Errorf("no %s in %s", part, last)
			}
		}
	}
	mustRun(t, p, input("t", "k"))
	wantLog(1, "records=1")
	mustRun(t, p, many(50, "t", "k"))
	f.clock.advance(logFailuresEvery - 1)
	mustRun(t, p, input("t"))
	wantLog(1, "records=1")
	f.clock.advance(1)
	mustRun(t, p, input("t"))
	wantLog(2, "records=27")
}

// TestBusyWhileFailing: only requests that would pile up behind a module that fails on everything are refused.
func TestBusyWhileFailing(t *testing.T) {
	calls := &counter{gate: make(chan struct{})}
	f := newFixture(t, calls)
	p := f.compile(t, abi.PlaceWrite, f.commands(1, abi.OnErrorSkip)...)
	open := sync.OnceFunc(func() { close(calls.gate) })
	var runs sync.WaitGroup
	defer runs.Wait()
	defer open()
	run := func(n int) {
		for range n {
			runs.Go(func() { mustRun(t, p, many(2*breakerThreshold, "t")) })
		}
		for p.runs.Load() < int64(n) {
			runtime.Gosched()
		}
	}
	run(maxFailingRuns)
	if err := p.Busy(); err != nil {
		t.Errorf("before it is known that the module fails: %v", err)
	}
	open()
	runs.Wait()
	if err := p.Busy(); err != nil {
		t.Errorf("while nothing runs: %v", err)
	}
	calls.shut()
	open = sync.OnceFunc(func() { close(calls.gate) })
	defer open()
	run(maxFailingRuns)
	var busy *BusyError
	if err := p.Busy(); !errors.As(err, &busy) || busy.Failures.Module != "stage0@1" || !strings.Contains(err.Error(), "unreachable") {
		t.Errorf("%v", err)
	}
	open()
	runs.Wait()
	mustRun(t, p, input("k"))
	calls.shut()
	open = sync.OnceFunc(func() { close(calls.gate) })
	defer open()
	run(maxFailingRuns)
	if err := p.Busy(); err != nil {
		t.Errorf("although the module has taken a record: %v", err)
	}
}

// TestFailuresDecideNothing: what a run makes of records does not depend on those that the module failed on before,
// in this run or in others, for every policy.
func TestFailuresDecideNothing(t *testing.T) {
	for _, policy := range []abi.OnError{abi.OnErrorReject, abi.OnErrorSkip, abi.OnErrorDrop, abi.OnErrorDeadLetter} {
		calls := &counter{}
		f := newFixture(t, calls)
		p := f.compile(t, abi.PlaceWrite, f.commands(1, policy)...)
		in := many(100, "t")
		in.Records = append(in.Records, many(50, "k", "x", "f").Records...)
		in.Records = append(in.Records, many(100, "t").Records...)
		first := show(mustRun(t, p, in))
		m := model{stages: 1, policy: policy, place: abi.PlaceWrite}
		values := make([]string, len(in.Records))
		for i := range values {
			in.Records[i].OffsetDelta = int32(i)
			values[i] = string(in.Records[i].Value)
		}
		if !p.Failures()[0].Open {
			t.Fatal("the breaker is not open")
		}
		before := calls.calls
		again := mustRun(t, p, in)
		if got := show(again); got != first {
			t.Errorf("%s: another outcome while the breaker is open:\n%s\n%s", policy, first, got)
		}
		if got, want := canonical(again), m.run(values); got != want {
			t.Errorf("%s:\n got %s\nwant %s", policy, got, want)
		}
		if n := calls.calls - before; n > len(values)+4*breakerThreshold {
			t.Errorf("%d calls for %d records", n, len(values))
		}
	}
}

// TestFailingRunsLeaveInstances: while runs look for failing records, in whatever number, others pass.
func TestFailingRunsLeaveInstances(t *testing.T) {
	calls := &counter{gate: make(chan struct{}), holdOne: true}
	f := newFixture(t, calls, 2)
	p := f.compile(t, abi.PlaceWrite, f.commands(1, abi.OnErrorSkip)...)
	var runs sync.WaitGroup
	defer runs.Wait()
	defer close(calls.gate)
	for range 8 {
		runs.Go(func() { mustRun(t, p, input("t", "t")) })
	}
	for calls.held.Load() == 0 {
		runtime.Gosched()
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute) // for a run that gets none
	defer cancel()
	for range 20 {
		if err := p.Run(ctx, input("k", "k"), &Result{}); err != nil {
			t.Fatal(err)
		}
	}
}
