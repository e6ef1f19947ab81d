package derive

import (
	"context"
	"fmt"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/storage/partition"
)

// chooseBegin decides where to begin without a saved position, unless that is at a time; see saveStart. reached is the
// offset of the task that this one replaces, or 0.
func (t *task) chooseBegin(reached int64) {
	bounds := t.Source.Bounds()
	t.begin = min(max(bounds.LogStart, t.start.Offset), bounds.HighWatermark)
	if t.start.Latest {
		t.begin = bounds.HighWatermark
	}
	if b := t.Meta.Backfill; b != nil && !t.Backfills() && !t.Meta.IsTail() && int(t.Number) < len(b.Ends) {
		t.begin, t.start = b.Ends[t.Number], metadata.Start{Offset: b.Ends[t.Number]}
	}
	t.commit.Advance(min(max(bounds.LogStart, reached), bounds.HighWatermark)) // not begin: a saved position may be far below it
}

// resume restores all parts of the task as of its saved position.
func (t *task) resume(ctx context.Context) error {
	if err := t.state.createChangelog(ctx); err != nil {
		return err
	}
	saved, found, err := t.loadOrStart(ctx)
	if err == nil && found {
		err = t.resumeAt(ctx, saved)
	}
	if err != nil {
		return err
	}
	t.counts.noteCounters(t.Pipeline, t.state.table)
	t.counts.known.Store(true)
	t.reruns.reset(t.state.table)
	t.publish()
	t.noteBegun()
	if err := t.answers.open(ctx, t.commit.Fence()); err != nil {
		return fmt.Errorf("load the stored answers of lookup tables: %w", err)
	}
	return nil
}

// loadOrStart reads the saved position, with its account and event time. If there is none, it calls saveStart and returns false.
func (t *task) loadOrStart(ctx context.Context) (saved partition.Position, found bool, err error) {
	saved, found, err = t.commit.Load(ctx)
	if err == nil {
		saved.Plan, err = t.counts.restore(saved.Plan)
	}
	if err == nil {
		err = t.time.Resume(ctx)
	}
	if err != nil {
		return saved, false, fmt.Errorf("read the saved position: %w", err)
	}
	t.gate.Reset()
	if found {
		return saved, true, nil
	}
	return saved, false, t.saveStart(ctx)
}

// saveStart saves where the task begins, because a restart must not decide again what "latest" is.
func (t *task) saveStart(ctx context.Context) (err error) {
	if !t.start.Time.IsZero() {
		if t.begin, err = t.Source.OffsetForTime(ctx, t.start.Time); err != nil {
			return fmt.Errorf("find the start position: %w", err)
		}
	}
	checkpointed, err := t.state.open(ctx)
	if err != nil {
		return err
	}
	if checkpointed >= 0 {
		t.begin = checkpointed
	}
	t.commit.Start(t.begin)
	if err := t.refreshPlan(ctx); err != nil {
		return err
	}
	t.commit.SetResumed(true)
	return nil
}

// resumeAt restores the plan and the state of a saved position.
func (t *task) resumeAt(ctx context.Context, saved partition.Position) error {
	// The task that saved the plan may have ended before it made the plan durable.
	if err := t.Source.Sync(ctx); err != nil {
		return fmt.Errorf("make the saved plan durable: %w", err)
	}
	plan, err := t.commit.DecodePlan(ctx, saved.Plan, t.time.MustHold())
	next := saved.Next
	if err == nil {
		next, err = t.state.resume(ctx, saved, plan.Version)
	}
	if err != nil {
		return fmt.Errorf("resume from the saved position: %w", err)
	}
	t.commit.Resume(ctx, saved, plan, next)
	return nil
}

// noteBegun closes begun if it is open.
func (s *status) noteBegun() {
	select {
	case <-s.begun:
	default:
		close(s.begun)
	}
}
