package derive

import (
	"context"
	"fmt"

	"github.com/wasmill/wasmill/core/partition"
	"github.com/wasmill/wasmill/core/transform"
)

// savedPosition reads the saved position. When there is none it saves where the task begins, as a restart must not
// decide anew what "latest" is, and returns false.
func (t *task) savedPosition(ctx context.Context) (saved partition.Position, found bool, err error) {
	if t.fence, err = t.source.Fence(); err == nil {
		saved, found, err = t.source.Position(ctx, t.origin)
	}
	if err == nil {
		t.resumed = false // next is ahead of the account until the task has resumed
		saved.Plan, err = t.book.restore(saved.Plan)
	}
	if err == nil {
		err = t.resumeLane(ctx)
	}
	if err != nil {
		return saved, false, fmt.Errorf("read the saved position: %w", err)
	}
	if found {
		return saved, true, nil
	}
	if !t.start.Time.IsZero() {
		if t.begin, err = t.source.OffsetForTime(ctx, t.start.Time); err != nil {
			return saved, false, fmt.Errorf("find the start position: %w", err)
		}
	}
	position, err := t.openState(ctx)
	if err != nil {
		return saved, false, err
	}
	if position >= 0 {
		t.begin = position
	}
	t.written = written{}
	t.saved, t.planned, t.until, t.unknown = -1, "", t.begin, nil
	t.next.Store(t.begin)
	if err := t.refresh(ctx); err != nil {
		return saved, false, err
	}
	t.resumed = true
	return saved, false, nil
}

// noteBegun closes begun if it is open.
func (t *task) noteBegun() {
	select {
	case <-t.begun:
	default:
		close(t.begun)
	}
}

// resume finds where to go on.
func (t *task) resume(ctx context.Context) error {
	saved, found, err := t.savedPosition(ctx)
	if err != nil || !found {
		return err
	}
	t.written = written{} // what is behind the saved position is derived, or found, again
	// A plan that is found may have been saved by a task that ended before it made it durable.
	if err := t.source.Sync(ctx); err != nil {
		return fmt.Errorf("make the saved plan durable: %w", err)
	}
	plan, err := transform.DecodePlan(saved.Plan)
	if err == nil && saved.Plan == "" {
		plan, err = t.adopt(ctx)
	}
	next := saved.Next
	if err == nil {
		next, err = t.resumeState(ctx, saved, plan.Version)
	}
	if err != nil {
		return fmt.Errorf("resume from the saved position: %w", err)
	}
	t.saved, t.resumed = saved.Next, true
	t.stored.Store(saved.Next)
	t.next.Store(next)
	t.follow(plan, saved.Plan)
	t.findUntil(ctx)
	return nil
}
