package derive

import (
	"cmp"
	"context"
	"math"
	"time"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/stream/derive/internal/eventtime"
	"github.com/wasmill/wasmill/core/stream/derive/internal/step"
)

// stopCheckEvery is how often a task at its stop offset checks whether that has moved.
const stopCheckEvery = 25 * time.Millisecond

// Stand describes a task at a saved position; see metadata.Derivation.Aligns.
type Stand struct {
	Next int64
	// Partial means that the task is paused, and that an output has a part of the results of later records.
	Partial bool
	Clocks  []Clock // of the stateful stages
}

// Clock has the results of the methods of state.Stage with these names.
type Clock struct{ Time, NextTimer, Delay, Closed int64 }

// StageTick returns the tick that advances a stateful stage of a step to a stream time. stage is an index in Stand.Clocks.
func StageTick(step *metadata.Derivation, stage int, to int64) (record.Batch, error) {
	return eventtime.StageTick(step, stage, to).Batch(time.Now().UnixMilli())
}

// stopOffset returns the source offset that a rebuild does not let the task pass. A repetition must always finish.
func (t *task) stopOffset() int64 {
	if !t.Meta.Follows && !t.Meta.Aligns() || t.Meta.IsTail() || t.Backfills() || t.commit.Repeating() {
		return math.MaxInt64
	}
	switch old := t.Image().Derivation(t.Meta.Name); {
	case old == nil || old.Rebuild == nil: // the task is about to be replaced
	case t.Meta.Follows:
		saved, _ := t.Source.ReplicatedPosition(step.Origin(old.Heads()[step.Input(t.Meta)].ID, t.Number))
		return saved.Next
	case int(t.Number) < len(old.Rebuild.Until):
		return old.Rebuild.Until[t.Number]
	}
	return 0
}

// waitAtStop saves the position, and waits briefly.
func (t *task) waitAtStop(ctx context.Context) error {
	if err := t.commit.CheckOwnership(ctx); err != nil {
		return err
	}
	t.publish()
	if err := cmp.Or(t.saveAndTrim(ctx), t.noteStand()); err != nil {
		return err
	}
	t.clearFailure()
	select {
	case <-time.After(stopCheckEvery):
	case call := <-t.calls:
		call(ctx)
	case <-ctx.Done():
	}
	return nil
}

// noteStand sets Drain.Stand if the task is at its saved position.
func (t *task) noteStand() error {
	w := t.commit
	if !t.Meta.Aligns() || !t.Meta.Paused && (w.Repeating() || w.Next() != w.Saved()) {
		return nil
	}
	if err := w.Unverified(); err != nil {
		return err
	}
	s := &Stand{Next: w.Next(), Partial: w.Repeating()}
	for _, stage := range t.time.Stages() {
		s.Clocks = append(s.Clocks, Clock{Time: stage.Time(), NextTimer: stage.NextTimer(), Delay: stage.Delay(), Closed: stage.Closed()})
	}
	if table := t.state.table; table != nil && table.Err() != nil {
		return table.Err()
	}
	t.stand.Store(s)
	return nil
}
