package state

// Future remembers timestamps that were ahead of the broker's clock, so that they advance time once the clock has reached them.
// The zero value has none.
type Future struct{ least, greatest int64 }

// Note adds a timestamp, which must be positive.
func (f *Future) Note(at int64) { *f = f.Merge(Future{at, at}) }

// Merge returns the timestamps of both.
func (f Future) Merge(other Future) Future {
	if f.least == 0 || other.least != 0 && other.least < f.least {
		f.least = other.least
	}
	f.greatest = max(f.greatest, other.greatest)
	return f
}

// Take removes and returns a timestamp that is not after present, or math.MinInt64.
func (f *Future) Take(present int64) (at int64) {
	switch {
	case f.least == 0 || f.least > present:
		return unknown
	case f.greatest <= present:
		at, *f = f.greatest, Future{}
	default:
		at, f.least = f.least, f.greatest
	}
	return at
}

// Ahead reports whether BeginHeld has had a timestamp after present.
func (s *Stage) Ahead(present int64) bool { return s.seen > present }

// Reached returns the greatest timestamp of BeginHeld that is known not to be after present. It depends on the clock, so it may
// affect the state only through a Tick.
func (s *Stage) Reached(present int64) int64 {
	if !s.Ahead(present) {
		return s.seen
	}
	s.reached = max(s.reached, s.future.Take(present))
	return s.reached
}

// Shifted reports whether an earlier stage has changed a timestamp of BeginHeld.
func (s *Stage) Shifted() bool { return s.shifted }
