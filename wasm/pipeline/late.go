package pipeline

import "slices"

// A module with lateCounter among its StageSpec.Counters rejects a record with lateCode if its window has closed.
const (
	lateCounter = "late"
	lateCode    = 3
)

// isLate reports whether a rejection with a code is that of a late record.
func (s *stage) isLate(code uint16) bool {
	return code == lateCode && slices.Contains(s.counters, lateCounter)
}
