package state

import (
	"math"
	"slices"
)

// unknown is the time before all timestamps.
const unknown = math.MinInt64

// clock is the part of a stage's state that Abort reverts without the table.
type clock struct {
	time      int64  // stream time
	seen      int64  // greatest timestamp passed to BeginHeld
	shifted   bool   // a record passed to BeginHeld had another timestamp than its source record
	delay     int64  // see NoteDelay
	timerFrom string // no timer has a smaller stored key
	timerAt   int64  // no timer is due earlier
}

// Tick advances stream time without a record. Times are in milliseconds.
type Tick struct {
	Watermark int64 // no source record with an earlier timestamp is expected
	Stalled   bool  // a writer of the source is behind
	Idle      bool  // all writers of the source are idle
	Elapsed   int64 // wall-clock time that passed after the idle timeout, and that no earlier tick has applied
}

// BeginHeld is Begin for a source whose writers are not aligned in time: only Advance moves stream time. shifted says
// that an earlier stage changed the timestamp.
//
// Stream time can then be far behind the record. A module that reads it can allow for that. Any other module assumes that
// it includes the record, so its values expire relative to the record's timestamp.
func (s *Stage) BeginHeld(timestamp int64, shifted bool) {
	s.Begin(min(timestamp, 0)) // modules calculate with stream time, so it must not stay unknown
	s.seen, s.shifted, s.recordTime = max(s.seen, timestamp), s.shifted || shifted, timestamp
	if timestamp > s.table.Present {
		s.future.Note(timestamp)
	} else {
		s.reached = max(s.reached, timestamp)
	}
}

// now is the time by which values expire in the current call.
func (s *Stage) now() int64 {
	if s.readTime {
		return s.time
	}
	return max(s.time, s.recordTime)
}

// Target returns the stream time that a tick leads to.
func (s *Stage) Target(t Tick) int64 {
	to := s.time
	switch {
	case s.seen == unknown:
	case !s.shifted:
		to = max(to, t.Watermark)
	case !t.Stalled: // the watermark is in the source's time, which may be far ahead of the stage's
		to = max(to, min(s.seen, t.Watermark))
	}
	if t.Idle {
		to = max(to, s.seen)
	}
	if t.Elapsed > 0 && s.NextTimer() != never { // without timers, a pause in the input must not expire values
		to = min(to, never-t.Elapsed) + t.Elapsed
	}
	return to
}

// Advance moves stream time forward to a Target.
func (s *Stage) Advance(to int64) { s.time = max(s.time, to) }

// NextTimer returns the time of the first timer, or math.MaxInt64 if there is none.
func (s *Stage) NextTimer() int64 {
	if s.timerAt != never && s.table.get([]byte(s.timerFrom)) == nil { // a search would sort all changed keys
		s.findTimer()
	}
	return s.timerAt
}

// MayBeDue reports whether a timer is due at a stream time, or one that was set and deleted since NextTimer would be.
func (s *Stage) MayBeDue(at int64) bool { return s.timerAt <= at }

func (c *clock) encode() []byte {
	stored := appendTime(make([]byte, 0, heldClockBytes+timeBytes), c.time)
	if c.seen != unknown {
		stored = append(appendTime(stored, c.seen), 0)
		if c.shifted {
			stored[2*timeBytes] = 1
		}
	}
	if c.delay > 0 {
		stored = appendTime(stored, c.delay)
	}
	return stored
}

// validClock reports whether a stored clock has a length that encode gives it.
func validClock(stored []byte) bool {
	return slices.Contains([]int{timeBytes, 2 * timeBytes, heldClockBytes, heldClockBytes + timeBytes}, len(stored))
}

func (c *clock) decode(stored []byte) {
	c.time = timeOf(stored)
	rest := stored[timeBytes:]
	if len(stored) >= heldClockBytes {
		c.seen, c.shifted, rest = timeOf(rest), rest[timeBytes] != 0, stored[heldClockBytes:]
	}
	if len(rest) > 0 {
		c.delay = timeOf(rest)
	}
}
