package pipeline

import "slices"

// A module with lateCounter among its StageSpec.Counters rejects a record with lateCode if its window has closed.
const (
	lateCounter = "late"
	lateCode    = 3
)

// keepsLate reports whether a rejection is that of a late record, and goes to the dead-letter topic whatever OnError is. A pause
// would not help, because the window stays closed.
func (s *stage) keepsLate(code uint16) bool {
	return code == lateCode && s.dead != "" && slices.Contains(s.counters, lateCounter)
}
