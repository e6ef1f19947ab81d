package state

import "testing"

func TestFutureTimestampCountsWhenTheClockReachesIt(t *testing.T) {
	table := NewTable(nil, Usage{})
	table.Present = 100
	s := table.Stage("s")
	for _, at := range []int64{50, 900, 60, 200} {
		s.BeginHeld(at, false)
	}
	for _, step := range [][2]int64{{100, 60}, {199, 60}, {200, 200}, {899, 200}, {900, 900}} {
		if got := s.Reached(step[0]); got != step[1] {
			t.Errorf("at %d, the stage has reached %d, want %d", step[0], got, step[1])
		}
	}
}
