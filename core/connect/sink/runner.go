package sink

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/guard/admission"
	"github.com/wasmill/wasmill/core/task/supervise"
)

// followEvery is how often a runner looks for changes of leadership and publishes its error.
const followEvery = 200 * time.Millisecond

// maxStalled bounds the slots that replace those of stalled requests. Requests for one lost remote partition would otherwise
// occupy all slots.
const maxStalled = 1024

// Options configure a Delivery.
type Options struct {
	Name        string
	Spec        api.SinkSpec // with its defaults
	Source      Source
	Destination Destination
	Outputs     Outputs
	// StoresReplies is set if the sink has a reply topic.
	StoresReplies bool
	// Skips are the records to give up at their next failure. A skip waits for a failure, because its offset could name
	// a good record.
	Skips   []api.SinkSkip
	History *History
	Memory  *Account
	// Upgraded is metadata.Image.Upgraded of the current image.
	Upgraded func() bool
	// SetError reports why the sink is retrying, or nil.
	SetError func(error)
	Counters *Counters
	Logger   *slog.Logger
}

// Counters count the work of one sink on this broker, including repetitions.
type Counters struct {
	Delivered, Filtered, DeadLettered, Skipped atomic.Int64 // records
	Accepted, Refused, Failed                  atomic.Int64 // requests
	InFlight                                   atomic.Int64
}

// Figures are the metrics of one sink on this broker.
type Figures struct {
	Name string
	*Counters
	Lag             int64 // in the partitions that it leads
	Buffered        int64 // bytes
	RecentlySkipped bool
}

// Runner is the Delivery of a RequestDriver. It delivers the partitions that this broker leads.
type Runner struct {
	Options
	slots      *admission.Budget // requests in flight
	retrySlots *admission.Budget // the part of the slots that parked batches may use
	health     health
	led        atomic.Int64 // partitions
	stalled    atomic.Int64 // requests that have called Request.Stalled
	interval   atomic.Int64 // nanoseconds between requests on this broker
	gate       gate
	tasks      supervise.Group[int32, *task] // by partition; Run owns it
}

func newRunner(o Options) *Runner {
	return &Runner{Options: o, slots: admission.NewQueue(0), retrySlots: admission.NewQueue(0)}
}

// Run delivers until ctx ends or the source fails, and then saves the positions. The error may be a *Halt.
func (r *Runner) Run(ctx context.Context) error {
	defer r.tasks.Wait()
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	ticker := time.NewTicker(followEvery)
	defer ticker.Stop()
	for ctx.Err() == nil {
		led, total, err := r.Source.Led()
		if err != nil {
			return err
		}
		share, stalled := max(shareOf(r.Spec.Concurrency, led, total), 1), min(r.stalled.Load(), maxStalled)
		r.slots.SetLimit(share + stalled)
		r.retrySlots.SetLimit(max(share/2, 1) + stalled)
		r.shareRate(len(led), total)
		r.led.Store(int64(len(led)))
		r.Memory.followShare()
		r.follow(ctx, led, stop)
		r.SetError(r.failure())
		select {
		case <-ticker.C:
		case <-ctx.Done():
		}
	}
	if halt, ok := errors.AsType[*Halt](context.Cause(ctx)); ok {
		return halt
	}
	return nil
}

// taskMemory is each task's part of the sink's share.
func (r *Runner) taskMemory() int64 { return max(r.Memory.Share()/max(r.led.Load(), 1), 2*minRead) }

// shareOf divides the concurrency among the partitions, so that the shares of all brokers add up to it. One request
// is admitted even if the share is 0.
func shareOf(concurrency int, led []int32, total int32) (share int64) {
	below := func(number int32) int64 { return int64(number) * int64(concurrency) / int64(total) }
	for _, number := range led {
		share += below(number+1) - below(number)
	}
	return share
}

// follow runs a task for each partition in led, and stops the other tasks. A task that must halt the sink calls halt.
func (r *Runner) follow(ctx context.Context, led []int32, halt func(error)) {
	r.tasks.Retain(func(number int32) bool {
		_, leads := slices.BinarySearch(led, number)
		return leads
	})
	for _, number := range led {
		if _, ok := r.tasks.Current(number); ok {
			continue
		}
		t := newTask(r, number)
		r.tasks.Start(ctx, number, t, func(ctx context.Context) {
			if err := t.run(ctx); err != nil {
				halt(err)
			}
		})
	}
}

// failure returns the error of the first partition that has one.
func (r *Runner) failure() error {
	tasks := r.tasks.AllRunning()
	for _, number := range slices.Sorted(maps.Keys(tasks)) {
		if err := tasks[number].failure(); err != nil {
			return err
		}
	}
	return nil
}

// Progress returns the unsaved progress in a partition, or false if no task has it open. failure is why the task retries.
func (r *Runner) Progress(number int32) (_ api.SinkPartition, ok bool, failure error) {
	t, ok := r.tasks.Running(number)
	if !ok {
		return api.SinkPartition{}, false, nil
	}
	s := t.session.Load()
	if s == nil {
		return api.SinkPartition{}, false, t.failure()
	}
	b := s.source.Bounds()
	l := s.window.snapshot(b.LogStart)
	return l.progress(number, b.HighWatermark), true, t.failure()
}

// Flush makes the tasks that have reached goal save their positions now. goal has an offset for each partition.
func (r *Runner) Flush(goal []int64) {
	for number, t := range r.tasks.AllRunning() {
		if s := t.session.Load(); s != nil && int(number) < len(goal) && s.window.snapshot(0).open[0].from >= goal[number] {
			select {
			case t.saveNow <- struct{}{}:
			default:
			}
		}
	}
}

// Buffered returns the bytes that records and replies occupy.
func (r *Runner) Buffered() int64 { return r.Memory.Held() }

// Close closes the destination.
func (r *Runner) Close() { r.Destination.Close() }
