package state

import "math"

// A timer's outputs can be older than the timer. When that delay is lowered, the longer one applies until the timers that were
// pending have fired.

// A lowering is stored as two counters. A third one has the result of Closed before the last raise.
const loweredTo, loweredUntil, closedUntil = "@delay", "@delay-until", "@closed"

// lowering is a shorter delay that applies once all timers up to a time have fired. until is 0 if there is none.
type lowering struct{ to, until int64 }

// NoteDelay records that the outputs of new timers are up to this much older than the timers.
func (s *Stage) NoteDelay(ms int64) {
	if ms > s.latestDelay() && s.time > 0 {
		s.Counters.set(closedUntil, s.Closed())
	}
	var next lowering
	if s.delay = max(s.Delay(), ms); ms < s.delay {
		if next = s.lowered; next.until == 0 || next.to != ms {
			next = lowering{to: ms, until: s.lastTimer()}
		}
	}
	if next != s.lowered {
		s.lowered = next
		s.Counters.set(loweredTo, next.to)
		s.Counters.set(loweredUntil, next.until)
	}
}

// Delay returns the greatest delay that a pending timer can have.
func (s *Stage) Delay() int64 {
	if s.lowered.until != 0 && s.time >= s.lowered.until && s.NextTimer() > s.lowered.until {
		return s.lowered.to
	}
	return s.delay
}

// latestDelay returns the argument of the last NoteDelay.
func (s *Stage) latestDelay() int64 {
	if s.lowered.until != 0 {
		return s.lowered.to
	}
	return s.delay
}

// Closed returns the time up to which windows have closed, or 0. A raised delay opens none again.
func (s *Stage) Closed() int64 {
	return max(max(s.time, 0)-s.latestDelay(), s.Counters.Total(closedUntil))
}

// lastTimer returns the time of the last timer, and at least 1. It bisects, because a table is read only forward.
func (s *Stage) lastTimer() int64 {
	low, high := int64(1), int64(math.MaxInt64)
	for low < high {
		middle := high - (high-low)/2
		if s.firstTimer(s.timerKey(nil, middle)) != nil {
			low = middle
		} else {
			high = middle - 1
		}
	}
	return low
}
