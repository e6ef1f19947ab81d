package eventtime

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/storage/partition"
	"github.com/wasmill/wasmill/core/stream/derive/internal/step"
	"github.com/wasmill/wasmill/core/stream/streamtime"
	"github.com/wasmill/wasmill/wasm/state"
)

const (
	// watchEvery is how often a task with pending timers checks whether a tick would make one due.
	watchEvery = 200 * time.Millisecond
	// tickEvery is how often held stream time advances if no timer is due, so that expired values can be removed.
	tickEvery = 10 * time.Second
	// WatchGrowth is the growth of the state after which a check is due at once. The state on a backlog would otherwise be
	// proportional to the speed of the machine.
	WatchGrowth = 4 * step.SegmentBytes
)

// ticker is what a task remembers between its ticks.
type ticker struct {
	unread     int64     // the source offset after the last tick
	checked    time.Time // when the watermark was last requested
	leastState int64     // the smallest size of the state since then
	advanced   time.Time // when the last tick was written, or the task was created
	applied    time.Time // up to when ticks have applied the idle time
	wake       time.Time // when the next check is due; zero if only a record can change its result
	waitingFor string
}

func hasTimer(s *state.Stage) bool { return s.NextTimer() != math.MaxInt64 }

// isOverdue reports whether a stage has had more due timers than fire at once.
func isOverdue(s *state.Stage) bool { return hasTimer(s) && s.NextTimer() <= s.Time() }

// MustHold reports whether records must stop advancing stream time. That changes their results, so it takes a new plan.
func (s *State) MustHold() bool {
	if s.commit.Plan().Held || !s.Stateful() {
		return false
	}
	in, _ := s.declaredInflow()
	return in.Fed
}

// Alarm fires when Tick must be called again although no record has arrived.
func (s *State) Alarm() <-chan time.Time {
	if s.ticker.wake.IsZero() {
		return nil
	}
	return time.After(time.Until(s.ticker.wake))
}

// Tick appends a tick to the source if that advances stream time usefully.
func (s *State) Tick(ctx context.Context) error {
	k, stages, held := &s.ticker, s.Stages(), s.commit.Plan().Held
	k.wake = time.Time{}
	onlyRecords := !held && !s.graph.FollowsClock(s.Meta, s.reached.Clock) // advance stream time
	overdue := slices.ContainsFunc(stages, isOverdue)
	if len(stages) == 0 || onlyRecords && !overdue {
		k.waitingFor = "a later record"
		return nil
	}
	if IsLinked(s.Image(), s.Meta.Topic) { // a tick would take an offset that belongs to the source cluster
		k.waitingFor, k.wake = "a later record, because the idle timeout does not apply to a linked topic", time.Now().Add(tickEvery)
		return nil
	}
	table, timers := s.table(), slices.ContainsFunc(stages, hasTimer)
	if err := table.Err(); err != nil || s.graph.Manual || !timers && !held || s.commit.Next() < k.unread {
		return err
	}
	if !s.isDue(timers, overdue, table.Usage().Bytes) {
		return nil
	}
	var tick streamtime.Tick
	if onlyRecords {
		tick, k.waitingFor = newTick(s.Meta, s.inflow().End), "a later record"
	} else {
		tick, _ = s.nextTick(ctx, 0)
	}
	now := time.Now()
	k.checked, k.wake = now, now.Add(watchEvery)
	if idleAt := s.reached.lastRecord.Add(IdleTimeout(s.Meta)); !held && idleAt.After(k.wake) {
		k.wake = idleAt
	}
	if !s.Pipeline.Fires(table, tick.Tick) {
		tick.Elapsed = 0
		if now.Sub(k.advanced) < tickEvery || !s.Advances(tick) {
			return nil
		}
	}
	return s.Append(ctx, tick, now)
}

// isDue reports whether the watermark must be requested now, and otherwise sets ticker.wake.
func (s *State) isDue(timers, overdue bool, stateBytes int64) bool {
	k := &s.ticker
	k.leastState, k.wake = min(k.leastState, stateBytes), k.checked.Add(tickEvery)
	if timers {
		k.wake = k.checked.Add(watchEvery)
	}
	if timers && stateBytes-k.leastState >= WatchGrowth {
		s.tracker.Expire()
	} else if !overdue && time.Now().Before(k.wake) {
		return false
	}
	k.leastState = stateBytes
	return true
}

// tickID returns streamtime.Tick.Derivation.
func tickID(d *metadata.Derivation) uint64 { return cmp.Or(d.FirstID, d.ID) }

// newTick returns a tick for a source offset that only fires the timers that are due.
func newTick(d *metadata.Derivation, offset int64) streamtime.Tick {
	return streamtime.Tick{Tick: state.Tick{Watermark: streamtime.Unknown}, Derivation: tickID(d), Offset: offset}
}

// ManualTick returns the next tick as if elapsedMS had passed after the idle timeout, and whether the source is idle. The
// task uses tracker from then on. It needs Graph.Manual.
func (s *State) ManualTick(ctx context.Context, tracker *streamtime.Tracker, elapsedMS int64) (_ streamtime.Tick, idle bool) {
	s.tracker = tracker
	return s.nextTick(ctx, elapsedMS)
}

// nextTick returns the tick that holds at the end of the source, and whether the source is idle.
func (s *State) nextTick(ctx context.Context, manualMS int64) (tick streamtime.Tick, idle bool) {
	k, held := &s.ticker, s.commit.Plan().Held
	in, declared := s.declaredInflow()
	w, asOf := s.tracker.Watermark(ctx, in, declared...)
	accepting, delayed := s.graph.undelayed(s.SourceTopic(), s.Number, streamtime.Forever)
	if s.Meta.IdleTimeoutMS != metadata.IdleTimeoutOff {
		w.Quiet = min(w.Quiet, accepting)
	}
	first, present := s.Stages()[0], s.graph.Present()
	if held && !in.Fed {
		w.Time, w.Holder = first.Reached(present), ""
	} else if first.Ahead(present) && (first.Shifted() || w.Time > present) {
		w.Time = min(w.Time, first.Reached(present))
	}
	follows := s.graph.FollowsClock(s.Meta, max(w.Clock, s.reached.Clock))
	tick = newTick(s.Meta, in.End)
	tick.Watermark, tick.Stalled = w.Time, w.Stalled
	tick.Idle = s.tracker.Idle(w) && s.commit.Next() >= in.End && !asOf.Before(s.reached.lastRecord) &&
		(follows || s.Meta.IdleTimeoutMS != metadata.IdleTimeoutAuto)
	idleFor := min(w.Quiet, time.Since(s.reached.lastRecord)) - IdleTimeout(s.Meta)
	switch {
	case tick.Idle && follows && s.graph.Manual:
		tick.Elapsed, k.waitingFor = manualMS, "time to be advanced"
	case tick.Idle && follows && idleFor > 0:
		tick.Elapsed = min(idleFor, time.Since(k.applied)).Milliseconds()
		k.waitingFor = "the wall clock, because the source is idle"
	case delayed != "" && !w.Stalled:
		k.waitingFor = "writes that the broker delays"
	case held && !s.tracker.Idle(w) && w.Holder != "":
		k.waitingFor = w.Holder
	case follows:
		k.waitingFor = "a later record, or the idle timeout"
	default:
		k.waitingFor = "a later record"
	}
	if timer := w.Timer; timer.Pending && tick.Idle && first.Target(tick.Tick) > timer.At {
		tick.Tick, k.waitingFor = state.Tick{Watermark: timer.At, Stalled: w.Stalled}, timer.Holder
	}
	idle = tick.Idle
	if first.Ahead(present) { // the flag would advance stream time to that timestamp
		tick.Idle = false
	}
	return tick, idle
}

// Advances reports whether a tick would advance the stream time of a stage.
func (s *State) Advances(tick streamtime.Tick) bool {
	return slices.ContainsFunc(s.Stages(), func(stage *state.Stage) bool { return stage.Target(tick.Tick) > stage.Time() })
}

// Append writes a tick to the source. Stream time advances when the task reads it.
func (s *State) Append(ctx context.Context, tick streamtime.Tick, now time.Time) error {
	batch, err := tick.Batch(now.UnixMilli())
	if err == nil {
		err = s.beforeTick(ctx, tick.Offset)
	}
	var done partition.Appended
	if err == nil {
		done, err = s.Source.Append(ctx, partition.Append{Data: batch, Guard: s.Guard})
	}
	if err != nil {
		return fmt.Errorf("advance stream time: %w", err)
	}
	k := &s.ticker
	k.unread, k.advanced = done.BaseOffset+1, now
	if tick.Elapsed > 0 && done.BaseOffset == tick.Offset {
		k.applied = now
	}
	return nil
}

// StageTick returns a tick that advances one stateful stage of a step to a stream time, whatever its records and its watermark are.
func StageTick(d *metadata.Derivation, stage int, to int64) streamtime.Tick {
	return streamtime.Tick{Tick: state.Tick{Watermark: to}, Derivation: tickID(d), Offset: int64(^stage)}
}

// ReadTick reads a control batch of the source, for a segment that ends before an offset. It returns nil for the tick of another
// derivation. It applies a StageTick itself, and leaves only the due timers to the result.
func (s *State) ReadTick(batch record.Batch, end int64) (*state.Tick, error) {
	tick, err := streamtime.ParseTick(batch)
	if err != nil || tick.Derivation != tickID(s.Meta) || tick.Rows != "" {
		return nil, err
	}
	if tick.Offset >= 0 {
		return &tick.Tick, nil
	}
	if table := s.table(); table != nil && batch.BaseOffset() < end {
		s.Pipeline.AdvanceStage(table, int(^tick.Offset), tick.Watermark)
	}
	return &state.Tick{Watermark: streamtime.Unknown}, nil
}
