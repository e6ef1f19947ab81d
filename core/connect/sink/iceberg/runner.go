// Package iceberg appends the records of a topic or view to an Iceberg table, exactly once.
//
// Each broker works in cycles. It reads the positions of the partitions that it leads from the table, writes their further
// records to files, and commits the files together with the new positions. The table alone says what was delivered: a
// cycle that fails leaves nothing but files that no snapshot refers to.
package iceberg

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/connect/sink"
	"github.com/wasmill/wasmill/core/schema/serde"
	"github.com/wasmill/wasmill/core/task/supervise"
)

const (
	// pollEvery is how often an idle cycle looks for records and for changes of leadership.
	pollEvery  = 50 * time.Millisecond
	firstPause = 50 * time.Millisecond
	// flushEvery limits the commit interval while a deployment waits, which must see progress.
	flushEvery = 5 * time.Second
	// everyPartition is the key of a failure of the catalog or the store.
	everyPartition = -1
)

// Runner implements sink.Delivery for the partitions that this broker leads.
type Runner struct {
	sink.Options // with the Spec of NewTable, and without a Destination
	// Stream identifies the topic and the view, also in a restored cluster.
	Stream string
	// TopicStream is the Stream of a sink that reads the same topic without a view.
	TopicStream string
	Lineage     sink.Lineage
	Table       *Table
	Schemas     *serde.Cache
	// Start returns the offset at which a partition begins that has no position in the table.
	Start func(partition int32) int64

	expiry   expiry
	buffered atomic.Int64
	goal     atomic.Pointer[[]int64]         // see Flush
	failures atomic.Pointer[map[int32]error] // by partition
}

// Buffered returns the bytes of the open files.
func (r *Runner) Buffered() int64 { return r.buffered.Load() }

// Flush makes the runner commit as soon as it has read up to goal, which has an offset for each partition.
func (r *Runner) Flush(goal []int64) { r.goal.Store(&goal) }

// Progress returns only why the records of a partition are not being delivered. The saved progress counts.
func (r *Runner) Progress(partition int32) (_ api.SinkPartition, ok bool, failure error) {
	if failures := r.failures.Load(); failures != nil {
		failure = cmp.Or((*failures)[everyPartition], (*failures)[partition])
	}
	return api.SinkPartition{}, false, failure
}

// Close closes the idle connections.
func (r *Runner) Close() { r.Table.Close() }

// report replaces the failures. The sink's own error is that of the first partition.
func (r *Runner) report(failures map[int32]error) {
	r.failures.Store(&failures)
	if len(failures) == 0 {
		r.SetError(nil)
		return
	}
	r.SetError(failures[slices.Min(slices.Collect(maps.Keys(failures)))])
}

// Run delivers until ctx ends, or until the sink must halt: its only error is a *sink.Halt.
func (r *Runner) Run(ctx context.Context) error {
	for ctx.Err() == nil {
		err := r.retry(ctx, func() error {
			c := &cycle{Runner: r}
			defer c.close(ctx)
			return c.run(ctx)
		})
		if halt, ok := errors.AsType[*sink.Halt](err); ok {
			return halt
		}
	}
	return nil
}

// final is an error that retry returns instead of repeating its work.
type final struct{ error }

// retry repeats work until it succeeds, halts or returns a final error, or ctx ends.
func (r *Runner) retry(ctx context.Context, work func() error) error {
	for retries := supervise.NewRetry(firstPause); ; retries.Pause(ctx, nil) {
		err := work()
		if stop, ok := errors.AsType[final](err); ok {
			return stop.error
		}
		if supervise.IsHalt(err) || err == nil || ctx.Err() != nil {
			return err
		}
		r.Logger.Debug("a step of an Iceberg sink failed", "error", err)
		if retries.Persistent() { // conflicts and changes of leader are normal
			r.report(map[int32]error{everyPartition: err})
		}
	}
}

func wait(ctx context.Context, d time.Duration) {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
}
