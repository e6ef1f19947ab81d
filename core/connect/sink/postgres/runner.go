package postgres

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/connect/sink"
	"github.com/wasmill/wasmill/core/task/supervise"
)

const (
	// followEvery is how often the runner looks for changes of leadership and publishes its error.
	followEvery = 200 * time.Millisecond
	firstPause  = 50 * time.Millisecond
)

// runner implements sink.Delivery for the partitions that this broker leads.
type runner struct {
	sink.Options
	env    sink.Env
	to     api.PostgresDestination // with its defaults
	db     *database
	stream string // see tablesink.Stream

	partitions atomic.Int32                  // of the topic
	tasks      supervise.Group[int32, *task] // by partition; Run owns it
}

// Run delivers until ctx ends or the source fails. The error may be a *sink.Halt.
func (r *runner) Run(ctx context.Context) error {
	defer r.tasks.Wait()
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	for ctx.Err() == nil {
		led, total, err := r.Source.Led()
		if err != nil {
			return err
		}
		r.partitions.Store(total)
		r.tasks.Retain(func(number int32) bool { return slices.Contains(led, number) })
		for _, number := range led {
			if _, running := r.tasks.Current(number); !running {
				t := &task{runner: r, number: number, limit: maxRecords}
				r.tasks.Start(ctx, number, t, func(ctx context.Context) { t.run(ctx, stop) })
			}
		}
		r.SetError(r.failure())
		wait(ctx, followEvery)
	}
	if halt, ok := errors.AsType[*sink.Halt](context.Cause(ctx)); ok {
		return halt
	}
	return nil
}

// failure returns the error of the first partition that has one.
func (r *runner) failure() error {
	tasks := r.tasks.AllRunning()
	for _, number := range slices.Sorted(maps.Keys(tasks)) {
		if err := tasks[number].failures.Oldest(); err != nil {
			return err
		}
	}
	return nil
}

// Progress returns what a task has committed.
func (r *runner) Progress(number int32) (_ api.SinkPartition, ok bool, failure error) {
	t, running := r.tasks.Running(number)
	if !running {
		return api.SinkPartition{}, false, nil
	}
	if report := t.report.Load(); report != nil {
		progress, err := sink.ProgressAt(number, report.position, report.source.Bounds())
		return progress, err == nil, t.failures.Oldest()
	}
	return api.SinkPartition{}, false, t.failures.Oldest()
}

// Flush does nothing, because a task commits at once, and saves its position within a second.
func (r *runner) Flush([]int64) {}

// Buffered returns the bytes that the records of the current transactions may occupy.
func (r *runner) Buffered() int64 { return r.Memory.Held() }

// Close closes the connections.
func (r *runner) Close() { r.db.close() }

// task delivers one partition.
type task struct {
	*runner
	number   int32
	failures supervise.Failures
	report   atomic.Pointer[report] // nil between sessions

	// Only the task's goroutine uses the fields below.
	activity *supervise.Activity
	limit    int // of the records in a transaction; it halves after a refusal or a timeout, and doubles after a commit
	sweptAt  time.Time
}

// run repeats sessions until the task is stopped, or calls halt.
func (t *task) run(ctx context.Context, halt func(error)) {
	t.activity = t.failures.NewActivity(firstPause)
	defer t.activity.Clear()
	for ctx.Err() == nil {
		err := (&session{task: t}).run(ctx)
		if cause, ok := errors.AsType[*sink.Halt](err); ok {
			t.History.SetHalt(t.number, cause)
			halt(cause)
			return
		}
		t.Logger.Debug("a PostgreSQL sink stopped delivering a partition", "partition", t.number, "error", err)
		if t.activity.Persistent() && ctx.Err() == nil { // a change of leader or view causes a few failures
			t.activity.Fail(err)
		}
		t.activity.Pause(ctx, nil)
	}
}

// succeed ends the effects of earlier failures.
func (t *task) succeed() {
	t.activity.Clear()
	t.activity.Reset()
}

func wait(ctx context.Context, d time.Duration) {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
}
