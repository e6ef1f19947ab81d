package derive

import (
	"context"
	"fmt"
	"time"

	"github.com/wasmill/wasmill/core/storage/partition"
	"github.com/wasmill/wasmill/core/stream/transform"
	"github.com/wasmill/wasmill/wasm/state"
)

const (
	// saveEvery is how often a busy task saves its position, but see saveInterval. A restart repeats the later records.
	saveEvery = time.Second
	// idleAfter is how long a source must be without records before the position is saved early.
	idleAfter = 50 * time.Millisecond
)

// save stores the position and a plan for the following records. It makes three things durable, in this order:
//
//	the outputs  →  the changes of state with their position, in one changelog entry  →  the position in the source
//
// A task therefore resumes at the position of the last checkpoint, under the plan that is saved in the source. While the
// task is repeating, the plan must be the active one.
func (t *task) save(ctx context.Context, plan transform.Plan) error {
	next, saved := t.commit.Next(), t.commit.Saved()
	if next <= saved && t.commit.IsActive(plan) {
		return t.state.checkpoint(ctx) // it has changes only while it catches up with the saved position
	}
	if err := t.commit.SyncOutputs(ctx); err != nil {
		return err
	}
	if err := t.state.checkpoint(ctx); err != nil {
		return err
	}
	if err := t.state.handOver(ctx, plan); err != nil {
		return fmt.Errorf("pass the state to the stages after the repartitioning: %w", err)
	}
	var eventTime []partition.Position
	if next > saved && saved >= 0 {
		eventTime = append(eventTime, t.time.Position())
	}
	if err := t.commit.Save(ctx, plan, t.counts.prefix(t.Image()), eventTime...); err != nil {
		return err
	}
	if next > saved { // deriving is not enough: on a full disk, each attempt derives the same records again
		t.failingSince.Store(0)
	}
	t.counts.noteSaved()
	return t.commit.Activate(ctx, plan)
}

// saveAndTrim saves the position under the active plan, and deletes the shuffled records and the answers before it.
func (t *task) saveAndTrim(ctx context.Context) error {
	if err := t.save(ctx, t.commit.Plan()); err != nil {
		return err
	}
	if err := t.input.trim(ctx); err != nil {
		return err
	}
	return t.answers.trim(ctx, min(t.commit.Saved(), t.commit.Next()))
}

// refreshPlan activates the plan for the task's version and today's topics.
func (t *task) refreshPlan(ctx context.Context) error {
	plan, err := t.commit.CurrentPlan(t.time.MustHold())
	if err != nil {
		return err
	}
	return t.changePlan(ctx, plan)
}

// changePlan saves a plan, with the position before the records that it is for, unless it is active.
func (t *task) changePlan(ctx context.Context, plan transform.Plan) error {
	if t.commit.IsActive(plan) {
		return nil
	}
	if err := t.commit.Unverified(); err != nil {
		return fmt.Errorf("save another plan: %w", err)
	}
	return t.save(ctx, plan)
}

// saveIsDue follows a pass of the loop. moved is the result of advance.
func (t *task) saveIsDue(ctx context.Context, moved bool) bool {
	return !moved && !t.moreArrives(ctx) || time.Since(t.commit.SavedAt()) > saveInterval(t.state.table) ||
		t.state.isFull() || t.state.isWanted() || t.answers.bytes > maxAnswerLogBytes
}

// saveInterval grows with the number of changed keys, because most keys of windows and joins change again or disappear
// within seconds. table may be nil.
func saveInterval(table *state.Table) time.Duration {
	const changesPerStep, mostSteps = 2000, 5
	if table == nil {
		return saveEvery
	}
	return saveEvery * time.Duration(min(1+table.Changed()/changesPerStep, mostSteps))
}

// moreArrives waits briefly for records if the position would be saved now. A task that keeps up with a busy source
// would otherwise sync its position, and a checkpoint with most changes in it, each time it reaches the end.
func (t *task) moreArrives(ctx context.Context) bool {
	next := t.commit.Next()
	if table := t.state.table; table != nil && table.Changed() == 0 || next <= t.commit.Saved() {
		return false
	}
	select {
	case <-t.Source.Advanced(next):
		return hasRecords(t.Source, next)
	case <-time.After(idleAfter):
	case <-ctx.Done():
	}
	return false
}

// advanceToBound moves held stream time to the watermark that the gate has found in the backlog. No tick records that, so
// it saves the state before the next record: a repetition would otherwise close windows at other records.
func (t *task) advanceToBound(ctx context.Context) error {
	bound, plan := t.gate.Bound(), t.commit.Plan()
	if bound == 0 || !t.Ticks() || !plan.Held || plan.Version != t.Meta.Version || !t.state.mayAdvance() {
		return nil
	}
	if !t.Pipeline.Advance(t.state.table, bound, t.time.Graph().Present()) {
		return nil
	}
	return t.saveAndTrim(ctx)
}

// saveFinished saves the position before a segment that has failed. The next attempt would otherwise repeat the earlier
// segments, whose records can fail the second time: their topic may have been deleted, or their schema changed.
// A task that is ending saves its position in end.
func (t *task) saveFinished(ctx context.Context) {
	if t.commit.Next() <= t.commit.Saved() || !t.commit.Resumed() || ctx.Err() != nil {
		return
	}
	err := t.commit.CheckOwnership(ctx)
	if err == nil {
		err = t.save(ctx, t.commit.Plan())
	}
	if err != nil {
		t.logger.Debug("cannot save the position before a failed range of records", "error", err)
	}
}

// end saves the position. A task that has not resumed knows only where it would begin. That offset must not replace a
// saved position, and must be saved if there is none, because the next task would decide again what "latest" is.
func (t *task) end(ctx context.Context) error {
	if t.commit.Resumed() {
		return t.saveAndTrim(ctx)
	}
	if t.Meta.IsTail() { // it always begins at the start, and may be waiting for its state
		return nil
	}
	_, _, err := t.loadOrStart(ctx)
	if err == nil {
		t.noteBegun()
	}
	return err
}
