package derive

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/storage/partition"
	"github.com/wasmill/wasmill/core/stream/derive/internal/commit"
	"github.com/wasmill/wasmill/core/stream/derive/internal/eventtime"
	"github.com/wasmill/wasmill/core/stream/derive/internal/step"
	"github.com/wasmill/wasmill/core/stream/lookup"
	"github.com/wasmill/wasmill/core/stream/rows"
	"github.com/wasmill/wasmill/core/stream/streamtime"
	"github.com/wasmill/wasmill/wasm/state"
)

// reruns makes the rows of a task, which may be totals of events, follow its lookup tables. It names the rows whose answers have changed
// in a tick, and they run again when the task reads that tick. A repetition therefore runs the same rows at the same offset.
//
// Nothing about the changes is stored: a task that resumes checks all rows. The methods accept a nil receiver.
type reruns struct {
	step.Partition
	commit  *commit.Writer
	watcher *lookup.Watcher // nil unless the task's version runs rows through tables

	scanner  rows.Scanner
	scanning atomic.Bool // the scanner has changes that it has taken from the watcher
	unread   int64       // the source offset after the last tick
}

// newReruns returns nil unless a version of the step reads lookup tables.
func newReruns(p step.Partition, w *commit.Writer) *reruns {
	if !readsTables(p.Meta) {
		return nil
	}
	r := &reruns{Partition: p, commit: w}
	if p.Pipeline.ReadsTables() && p.Meta.FollowsTables() {
		r.watcher = p.Pipeline.WatchTables()
	}
	r.checkAll()
	return r
}

func (r *reruns) watches() bool { return r != nil && r.watcher != nil }

// needsShuffle reports whether the ticks must go to a shuffle topic, because the source is linked and takes none.
func (r *reruns) needsShuffle() bool {
	return r.watches() && r.Meta.Step == nil && !r.Meta.OnRows() && !r.commit.Repeating() && eventtime.IsLinked(r.Image(), r.Meta.Topic)
}

func (r *reruns) release() {
	if r.watches() {
		r.watcher.Close()
	}
}

// reset follows the task's return to its saved position. The source may have ticks of an earlier attempt. An empty state is scanned
// at once, which costs nothing.
func (r *reruns) reset(table *state.Table) {
	if !r.watches() {
		return
	}
	r.checkAll()
	r.scanner.Begin(nil, false)
	if r.unread = 0; table != nil && table.Usage().Keys > 0 {
		r.unread = r.Source.Bounds().HighWatermark
	}
}

// checkAll makes the next scan visit all rows.
func (r *reruns) checkAll() {
	if r.watches() {
		r.watcher.NoteAll()
	}
}

// pending reports whether rows may have to run again, besides those in ticks. Safe for concurrent use.
func (r *reruns) pending() bool { return r.watches() && (r.watcher.Pending() || r.scanning.Load()) }

// isSettled reports whether ticks name all rows that the committed changes of the tables affect. Safe for concurrent use.
func (r *reruns) isSettled(ctx context.Context) bool {
	return !r.watches() || r.Pipeline.SyncTables(ctx) == nil && !r.pending()
}

// mayScan is false until the task has read its ticks, because their rows would be found again.
func (r *reruns) mayScan() bool {
	return r.watches() && r.commit.Next() >= r.unread && !r.commit.Repeating() && r.commit.Plan().Version == r.Meta.Version
}

// due receives when tick must be called although no record has arrived.
func (r *reruns) due() <-chan struct{} {
	if !r.mayScan() {
		return nil
	}
	if !r.pending() {
		return r.watcher.Changed()
	}
	now := make(chan struct{})
	close(now)
	return now
}

// tick appends the next rows that must run again.
func (r *reruns) tick(ctx context.Context, table *state.Table) error {
	if !r.mayScan() || !r.pending() {
		return nil
	}
	if r.scanning.Store(true); r.scanner.Done() {
		r.scanner.Begin(r.watcher.Take())
	}
	ticks, err := r.scanner.Next(ctx, r.Pipeline.Rows(), table)
	if err == nil && len(ticks) > 0 {
		err = r.append(ctx, ticks)
	}
	if err != nil {
		return fmt.Errorf("follow the changes of lookup tables: %w", err)
	}
	r.scanning.Store(!r.scanner.Done())
	return nil
}

func (r *reruns) append(ctx context.Context, ticks [][]byte) error {
	var data []byte
	for _, ids := range ticks {
		batch, err := streamtime.Tick{Derivation: r.Meta.ID, Rows: string(ids)}.Batch(time.Now().UnixMilli())
		if err != nil {
			return err
		}
		data = append(data, batch...)
	}
	done, err := r.Source.Append(ctx, partition.Append{Data: data, Guard: r.Guard})
	if err == nil {
		r.unread = done.BaseOffset + int64(len(ticks))
	}
	return err
}

// parseTick reads a control batch of the source. It returns nil unless that names rows of the task's step.
func (r *reruns) parseTick(batch record.Batch) (_ *state.Tick, ids []byte, _ error) {
	if r == nil {
		return nil, nil, nil
	}
	tick, err := streamtime.ParseTick(batch)
	if err != nil || tick.Derivation != r.Meta.ID || tick.Rows == "" {
		return nil, nil, err
	}
	return &tick.Tick, []byte(tick.Rows), nil
}
