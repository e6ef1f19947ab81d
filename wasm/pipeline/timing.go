package pipeline

import (
	"math"
	"slices"

	"github.com/wasmill/wasmill/wasm/state"
)

// A window that has reached a stream time has no further results before that time minus its grace period. This bound passes
// through the later stages and advances their stream time, also if no record passes with it.

// Unbounded is the bound of outputs that may have any timestamp.
const Unbounded = math.MinInt64

// Timing is a promise about the timestamps of a stage's outputs. The zero value promises nothing.
//
// A promise moves the results of later stages to earlier source records. It must therefore be the same in every run of
// those records.
type Timing struct {
	// Known means that an output has the timestamp of its record, or one that is at least its timer's time - Delay - 1.
	Known bool
	// OnlyTimers means that records have no outputs.
	OnlyTimers bool
	// Delay is the grace period of a window, in milliseconds. The state keeps track of it even without a promise.
	Delay int64
}

// behind returns how much older than their time the outputs of a stage's pending timers are known to be.
func (t Timing) behind(st *state.Stage) int64 {
	if !t.Known {
		return 0
	}
	return st.Delay()
}

// bound says that no record with a timestamp before at follows those of a source record.
type bound struct {
	source int32
	at     int64
}

// bound returns the least timestamp of a stateful stage's further outputs, given that of its input. All timers up to
// fired have fired.
func (t Timing) bound(st *state.Stage, input, fired int64) int64 {
	delay := max(t.Delay, st.Delay())
	switch {
	case !t.Known || fired < Unbounded+delay:
		return Unbounded
	case t.OnlyTimers:
		return fired - delay
	}
	return min(input, fired-delay)
}

// findLeaders gives each window whose input has a bound the state names of the stages that determine the bound. Records do not
// advance the stream time of such a window: after a change of an earlier grace period, they are not in time order.
func (p *Pipeline) findLeaders() {
	var leaders []string
	for _, s := range p.stages {
		if s.closesWindows {
			s.leaders = leaders
		}
		if !s.timing.Known {
			leaders = nil
		} else if s.stateful && (s.timing.OnlyTimers || leaders != nil) {
			leaders = append(leaders, s.stateName)
		}
	}
}

// awaitsResults reports whether a leader of a stage has a pending timer. A tick must then not advance the stage beyond its bound.
func (s *stage) awaitsResults(table *state.Table) bool {
	return slices.ContainsFunc(s.leaders, func(name string) bool { return table.Stage(name).NextTimer() != math.MaxInt64 })
}

// firedUntil returns the time up to which a stage has no timers left.
func firedUntil(st *state.Stage) int64 {
	return min(st.Time(), max(st.NextTimer(), math.MinInt64+1)-1)
}

// passBounds returns the bound of the pipeline's outputs. fired gets each stateful stage and the bound of its input, and
// returns the time up to which its timers have fired.
func (p *Pipeline) passBounds(table *state.Table, fired func(s *stage, st *state.Stage, input int64) int64) int64 {
	at := int64(Unbounded)
	for _, s := range p.stages {
		if s.stateful {
			st := table.Stage(s.stateName)
			at = s.timing.bound(st, at, fired(s, st, at))
		} else if !s.timing.Known {
			at = Unbounded
		}
	}
	return at
}

// OutputBound returns the least timestamp that the last stage can still give a record, or Unbounded.
func (p *Pipeline) OutputBound(table *state.Table) int64 {
	return p.passBounds(table, func(_ *stage, st *state.Stage, _ int64) int64 { return firedUntil(st) })
}

// Fires reports whether a tick would fire a timer.
func (p *Pipeline) Fires(table *state.Table, tick state.Tick) (fires bool) {
	p.passBounds(table, func(s *stage, st *state.Stage, input int64) int64 {
		to := max(st.Time(), input)
		if !s.awaitsResults(table) {
			to = max(to, st.Target(tick))
		}
		fires = fires || st.NextTimer() <= min(to, math.MaxInt64-1)
		return to
	})
	return fires
}

// Advance moves the stream time of held stages towards a bound of the source's timestamps, and reports whether any has moved. The
// timers that become due fire after the next record. A stage does not pass the records that it has seen, because an idle tick
// counts from those.
func (p *Pipeline) Advance(table *state.Table, watermark, present int64) (moved bool) {
	for _, s := range p.stages {
		if !s.stateful || s.leaders != nil {
			continue
		}
		st := table.Stage(s.stateName)
		if to := st.Target(state.Tick{Watermark: min(watermark, st.Reached(present)), Stalled: true}); to > st.Time() {
			s.advance(st, to)
			moved = true
		}
		if next := st.NextTimer(); next <= st.Time() { // its outputs must not be late in later stages
			watermark = min(watermark, next-s.timing.behind(st)-1)
		}
	}
	table.Commit()
	return moved
}

// AdvanceStage moves the stream time of the stage with an index in StateNames, if there is one.
func (p *Pipeline) AdvanceStage(table *state.Table, index int, to int64) {
	for _, s := range p.stages {
		if s.stateful && slices.Index(p.stateNames, s.stateName) == index {
			s.advance(table.Stage(s.stateName), to)
		}
	}
}

// advance moves stream time outside of a run. The state must know under which grace period the time passes.
func (s *stage) advance(st *state.Stage, to int64) {
	st.NoteDelay(s.timing.Delay)
	st.Advance(to)
	st.Flush()
}
