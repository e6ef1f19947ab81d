package derive

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"sync/atomic"
	"time"

	"github.com/wasmill/wasmill/core/internal/transforms/streamtime"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/partition"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/transform"
	"github.com/wasmill/wasmill/wasm/state"
)

const (
	// watchEvery is how often a task with pending timers checks whether a tick would make one due.
	watchEvery = 200 * time.Millisecond
	// tickEvery is how often held stream time advances if no timer is due, so that expired values can be removed.
	tickEvery = 10 * time.Second
	// watchGrowth is the growth of the state after which a check is due at once. The state on a backlog would otherwise be
	// proportional to the speed of the machine.
	watchGrowth = 4 * stretchBytes
)

// ticker is what a task remembers between its ticks.
type ticker struct {
	graph   graph
	tracker *streamtime.Tracker // shared by the derivation's tasks

	declared atomic.Pointer[declaration]

	unread     int64     // the source offset after the last tick
	checked    time.Time // when the watermark was last requested
	leastState int64     // the smallest size of the state since then
	advanced   time.Time // when the last tick was written, or the task was created
	applied    time.Time // up to when ticks have applied the idle time
	wake       time.Time // when the next check is due; zero if only a record can change its result
	waitingFor string
	idle       bool  // at the last check
	manualMS   int64 // with Options.ManualTime, the idle time of the next tick
}

// stages returns the state of the stateful stages.
func (t *task) stages() (stages []*state.Stage) {
	if t.table != nil {
		for _, name := range t.pipeline.StateNames() {
			stages = append(stages, t.table.Stage(name))
		}
	}
	return stages
}

func hasTimer(s *state.Stage) bool { return s.NextTimer() != math.MaxInt64 }

// isOverdue reports whether a stage has had more due timers than fire at once.
func isOverdue(s *state.Stage) bool { return hasTimer(s) && s.NextTimer() <= s.Time() }

// writers returns inflow, and the derivations and pipelines that are configured to write to the source.
func (t *task) writers() (in streamtime.Inflow, declared []uint64) {
	in, declared = t.inflow(), t.ticker.feeders(t.meta)
	in.Fed = in.Fed || len(declared) > 0
	return in, declared
}

// mustHold reports whether records must stop advancing stream time. That changes their results, so it takes a new plan.
func (t *task) mustHold() bool {
	if t.plan.Held || !t.stateful() {
		return false
	}
	in, _ := t.writers()
	return in.Fed
}

// mustRepeatHeld returns Plan.Held for a stretch that has run. If a timestamp in the future has moved stream time, only ticks may
// do that from the stretch on: they can depend on the clock, because they are stored. A linked topic takes no ticks, so the error
// then asks for an internal topic.
func (s *stretch) mustRepeatHeld(held bool) (bool, error) {
	image := s.Loader.Image()
	switch {
	case held || !s.future.reached || s.finishing() || s.unknown != nil || !s.through.Partitioning().UsesTime:
		return held, nil
	case !isLinked(image, s.meta.Topic):
		return true, nil
	case s.NoteStrays != nil && linkedTime{s.task}.mayRepartition():
		return false, strayError{metadata.NoteStrays{Fed: true}}
	}
	return false, nil
}

// alarm fires when tick must be called again although no record has arrived.
func (t *task) alarm() <-chan time.Time {
	if t.ticker.wake.IsZero() {
		return nil
	}
	return time.After(time.Until(t.ticker.wake))
}

// tick appends a tick to the source if that advances stream time usefully.
func (t *task) tick(ctx context.Context) error {
	k, stages := &t.ticker, t.stages()
	k.wake = time.Time{}
	onlyRecords := !t.plan.Held && !t.followsClock(t.meta, t.lane.Clock) // advance stream time
	overdue := slices.ContainsFunc(stages, isOverdue)
	if len(stages) == 0 || onlyRecords && !overdue {
		k.waitingFor = "a later record"
		return nil
	}
	if isLinked(t.Loader.Image(), t.meta.Topic) { // a tick would take an offset that belongs to the source cluster
		k.waitingFor, k.wake = "a later record, because the idle timeout does not apply to a linked topic", time.Now().Add(tickEvery)
		return nil
	}
	timers := slices.ContainsFunc(stages, hasTimer)
	if err := t.table.Err(); err != nil || t.ManualTime || !timers && !t.plan.Held || t.next.Load() < k.unread {
		return err
	}
	if !k.isDue(timers, overdue, t.table.Usage().Bytes) {
		return nil
	}
	var tick streamtime.Tick
	if onlyRecords {
		tick, k.waitingFor = newTick(t.meta, t.inflow().End), "a later record"
	} else {
		tick = t.nextTick(ctx)
	}
	now := time.Now()
	k.checked, k.wake = now, now.Add(watchEvery)
	if idleAt := t.lane.lastRecord.Add(idleTimeout(t.meta)); !t.plan.Held && idleAt.After(k.wake) {
		k.wake = idleAt
	}
	if !t.pipeline.Fires(t.table, tick.Tick) {
		tick.Elapsed = 0
		if now.Sub(k.advanced) < tickEvery || !slices.ContainsFunc(stages, func(s *state.Stage) bool { return s.Target(tick.Tick) > s.Time() }) {
			return nil
		}
	}
	return t.appendTick(ctx, tick, now)
}

// isDue reports whether the watermark must be requested now, and otherwise sets wake.
func (k *ticker) isDue(timers, overdue bool, stateBytes int64) bool {
	k.leastState, k.wake = min(k.leastState, stateBytes), k.checked.Add(tickEvery)
	if timers {
		k.wake = k.checked.Add(watchEvery)
	}
	if timers && stateBytes-k.leastState >= watchGrowth {
		k.tracker.Expire()
	} else if !overdue && time.Now().Before(k.wake) {
		return false
	}
	k.leastState = stateBytes
	return true
}

// newTick returns a tick for a source offset that only fires the timers that are due.
func newTick(d *metadata.Derivation, offset int64) streamtime.Tick {
	return streamtime.Tick{Tick: state.Tick{Watermark: streamtime.Unknown}, Derivation: cmp.Or(d.FirstID, d.ID), Offset: offset}
}

// nextTick returns the tick that holds at the end of the source.
func (t *task) nextTick(ctx context.Context) streamtime.Tick {
	k := &t.ticker
	in, declared := t.writers()
	w, asOf := k.tracker.Watermark(ctx, in, declared...)
	accepting, delayed := t.undelayed(t.Loader.Image().Topic(t.meta.Topic), t.number, streamtime.Forever)
	if t.meta.IdleTimeoutMS != metadata.IdleTimeoutOff {
		w.Quiet = min(w.Quiet, accepting)
	}
	first, present := t.stages()[0], t.present()
	if t.plan.Held && !in.Fed {
		w.Time, w.Holder = first.Reached(present), ""
	} else if first.Ahead(present) && (first.Shifted() || w.Time > present) {
		w.Time = min(w.Time, first.Reached(present))
	}
	follows := t.followsClock(t.meta, max(w.Clock, t.lane.Clock))
	tick := newTick(t.meta, in.End)
	tick.Watermark, tick.Stalled = w.Time, w.Stalled
	tick.Idle = k.tracker.Idle(w) && t.next.Load() >= in.End && !asOf.Before(t.lane.lastRecord) &&
		(follows || t.meta.IdleTimeoutMS != metadata.IdleTimeoutAuto)
	idleFor := min(w.Quiet, time.Since(t.lane.lastRecord)) - idleTimeout(t.meta)
	switch {
	case tick.Idle && follows && t.ManualTime:
		tick.Elapsed, k.waitingFor = k.manualMS, "time to be advanced"
	case tick.Idle && follows && idleFor > 0:
		tick.Elapsed = min(idleFor, time.Since(k.applied)).Milliseconds()
		k.waitingFor = "the wall clock, because the source is idle"
	case delayed != "" && !w.Stalled:
		k.waitingFor = "writes that the broker delays"
	case t.plan.Held && !k.tracker.Idle(w) && w.Holder != "":
		k.waitingFor = w.Holder
	case follows:
		k.waitingFor = "a later record, or the idle timeout"
	default:
		k.waitingFor = "a later record"
	}
	if timer := w.Timer; timer.Pending && tick.Idle && first.Target(tick.Tick) > timer.At {
		tick.Tick, k.waitingFor = state.Tick{Watermark: timer.At, Stalled: w.Stalled}, timer.Holder
	}
	if k.idle = tick.Idle; first.Ahead(present) { // the flag would advance stream time to that timestamp
		tick.Idle = false
	}
	return tick
}

func (t *task) appendTick(ctx context.Context, tick streamtime.Tick, now time.Time) error {
	batch, err := tick.Batch(now.UnixMilli())
	if err == nil {
		err = overtakeCheck{t}.end(ctx, tick.Offset)
	}
	var done partition.Appended
	if err == nil {
		done, err = t.source.Append(ctx, partition.Append{Data: batch, Guard: t.guard})
	}
	if err != nil {
		return fmt.Errorf("advance stream time: %w", err)
	}
	k := &t.ticker
	k.unread, k.advanced = done.BaseOffset+1, now
	if tick.Elapsed > 0 && done.BaseOffset == tick.Offset {
		k.applied = now
	}
	return nil
}

// ticks reports whether the batch at hand is a tick.
func (s *stretch) ticks() bool { return s.state != nil && s.state.Tick != nil }

// applyTick is transform for a tick. Ticks of other derivations have no effect.
func (s *stretch) applyTick(ctx context.Context, x *transform.Transformer, batch record.Batch) (next int64, err error) {
	if s.state != nil && len(s.through.StateNames()) > 0 {
		tick, err := streamtime.ParseTick(batch)
		if err != nil {
			return 0, err
		}
		if tick.Derivation == cmp.Or(s.meta.FirstID, s.meta.ID) {
			s.state.Tick = &tick.Tick
			defer func() { s.state.Tick = nil }()
			return s.transform(ctx, x, batch)
		}
	}
	return min(batch.NextOffset(), s.end), nil
}
