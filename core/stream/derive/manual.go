package derive

import (
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/stream/streamtime"
	"github.com/wasmill/wasmill/wasm/state"
)

const (
	// maxManualTicks bounds the ticks of one partition in AdvanceTime. Timers that are closer together share a tick.
	maxManualTicks = 100
	// manualPatience is how long AdvanceTime waits for a task to catch up.
	manualPatience = time.Minute
)

// AdvanceTime does at once what watermarks and the idle timeout do after the input ends. It needs Options.ManualTime,
// and a broker that leads all partitions.
//
// The partitions of a derivation first reach the stream time of the most advanced one, and then advance by the given
// duration. As with the wall clock, that requires pending timers, an idle timeout and idle upstream derivations.
// Without idle, only watermarks advance, as they do between the records of a running flow.
func (m *Manager) AdvanceTime(ctx context.Context, by time.Duration, idle bool) error {
	if !m.options.ManualTime {
		return errcode.New(errcode.InvalidRequest, "stream time follows the clock on this broker; only 'wasmill test' can advance it")
	}
	a := &timeAdvance{manager: m, byMS: by.Milliseconds(), idle: idle, budgets: map[*task]*timeBudget{}}
	// The order of the derivations does not matter: one is not idle until the upstream timers have fired.
	for a.moved = true; a.moved; {
		a.moved = false
		for _, tasks := range m.activeTasks() {
			if err := a.step(ctx, tasks); err != nil {
				return err
			}
		}
	}
	return nil
}

// activeTasks returns the tasks of each derivation that is not paused, in a fixed order.
func (m *Manager) activeTasks() (all [][]*task) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, id := range slices.Sorted(maps.Keys(m.running)) {
		if d := m.running[id]; !d.meta.Paused && len(d.tasks) > 0 {
			all = append(all, d.tasks)
		}
	}
	return all
}

// timeAdvance is one call of AdvanceTime.
type timeAdvance struct {
	manager *Manager
	byMS    int64
	idle    bool
	budgets map[*task]*timeBudget // once the task's derivation is idle
	moved   bool                  // a tick was appended in this round
}

// timeBudget is the idle time, in ms, that a task has yet to apply.
type timeBudget struct{ left, leastStep int64 }

// step appends at most two ticks to each source partition of one derivation.
func (a *timeAdvance) step(ctx context.Context, tasks []*task) error {
	meta, timeout := tasks[0].Meta, streamtime.Forever
	if a.idle && meta.IdleTimeoutMS != metadata.IdleTimeoutOff {
		timeout = time.Nanosecond
	}
	tracker := streamtime.NewTracker(a.manager.graph, meta.ID, timeout) // a new one has no old reports
	idle, times := a.idle && a.manager.graph.FollowsClock(meta, streamtime.NoClock), map[*task]int64{}
	err := a.each(ctx, tasks, func(ctx context.Context, t *task, stages []*state.Stage) error {
		tick, sourceIdle, err := a.tick(ctx, t, tracker, 0)
		idle, times[t] = idle && sourceIdle, stages[0].Target(tick.Tick)
		return err
	})
	if err != nil || !idle || len(times) == 0 {
		return err
	}
	latest := slices.Max(slices.Collect(maps.Values(times)))
	return a.each(ctx, tasks, func(ctx context.Context, t *task, stages []*state.Stage) error {
		if a.budgets[t] == nil {
			total := saturatingGap(times[t], latest) + a.byMS
			a.budgets[t] = &timeBudget{left: total, leastStep: total/maxManualTicks + 1}
		}
		// Stream time stops at the last timer, as it does with the wall clock. A single tick would pass it.
		budget, untilTimer := a.budgets[t], int64(math.MaxInt64)
		for _, s := range stages {
			if s.NextTimer() != math.MaxInt64 {
				untilTimer = min(untilTimer, saturatingGap(s.Time(), s.NextTimer()))
			}
		}
		if untilTimer == math.MaxInt64 || budget.left == 0 {
			return nil
		}
		before := stages[0].Time()
		tick, _, err := a.tick(ctx, t, tracker, min(budget.left, max(untilTimer, budget.leastStep)))
		spent := tick.Elapsed
		if spent == 0 { // an upstream timer has limited the tick
			spent = saturatingGap(before, stages[0].Target(tick.Tick))
		}
		budget.left -= min(budget.left, spent)
		return err
	})
}

// tick makes the task's next tick as if elapsedMS had passed after the idle timeout, and appends it if it has an effect.
func (a *timeAdvance) tick(ctx context.Context, t *task, tracker *streamtime.Tracker, elapsedMS int64) (_ streamtime.Tick, idle bool, _ error) {
	tick, idle := t.time.ManualTick(ctx, tracker, elapsedMS)
	t.publish()
	if !t.time.Advances(tick) {
		return tick, idle, nil
	}
	a.moved = true
	return tick, idle, t.time.Append(ctx, tick, time.Now())
}

// saturatingGap returns to - from, limited to a range in which a duration can be added.
func saturatingGap(from, to int64) int64 {
	if to <= from {
		return 0
	}
	return int64(min(uint64(to)-uint64(from), math.MaxInt64/2))
}

// each runs f on the goroutine of every task with state. All derivations catch up between two calls, so the results do
// not depend on the scheduler.
func (a *timeAdvance) each(ctx context.Context, tasks []*task, f func(context.Context, *task, []*state.Stage) error) error {
	for _, t := range tasks {
		if err := a.manager.awaitCaughtUp(ctx); err != nil {
			return err
		}
		err := a.whenWaiting(ctx, t, func(ctx context.Context) error {
			if stages := t.time.Stages(); len(stages) > 0 {
				return f(ctx, t, stages)
			}
			return nil
		})
		if err != nil {
			return fmt.Errorf("derivation %s, partition %d: %w", t.Meta.Name, t.Number, err)
		}
	}
	return a.manager.awaitCaughtUp(ctx)
}

// whenWaiting runs f on the task's goroutine once the task waits for records. It does nothing if the task ends first.
func (*timeAdvance) whenWaiting(ctx context.Context, t *task, f func(context.Context) error) error {
	done := make(chan error, 1)
	select {
	case t.calls <- func(ctx context.Context) { done <- f(ctx) }:
		return <-done
	case <-t.ended:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(manualPatience):
		return errcode.New(errcode.RequestTimedOut, "the task does not catch up")
	}
}

// awaitCaughtUp waits until every task has processed its source and published its event time.
func (m *Manager) awaitCaughtUp(ctx context.Context) error {
	poll := time.NewTicker(time.Millisecond)
	defer poll.Stop()
	// A task can write to the source of one that was checked before it. Two equal rounds rule that out.
	for previous, deadline := int64(-1), time.Now().Add(manualPatience); ; {
		var total int64
		var behind *task
		for _, t := range slices.Concat(m.activeTasks()...) {
			settled := t.reruns.isSettled(ctx) // first, because it ends with the append of a tick
			r, ok := t.report()
			if total += r.Next; !ok || !settled || r.Next < r.Inflow.End {
				behind = t
			}
		}
		switch {
		case behind == nil && total == previous:
			return nil
		case behind == nil:
			previous = total
			continue
		case time.Now().After(deadline):
			return errcode.New(errcode.RequestTimedOut, "derivation %s does not catch up in partition %d", behind.Meta.Name, behind.Number)
		}
		select {
		case <-poll.C:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}
