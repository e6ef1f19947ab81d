package partition

import (
	"maps"
	"strconv"
)

// OthersOrigin names the records that no derivation has written. Its position is the offset after the last of them, or 0.
// An append of that position declares them to be a derivation's own, unless further ones have followed.
const OthersOrigin = "others"

// applyPosition stores a position of an entry.
func (s *state) applyPosition(p Position) {
	if p.Origin != OthersOrigin {
		s.positions[p.Origin] = p
	} else if s.othersEnd <= p.Next {
		s.othersEnd = 0
	}
}

// storedPositions adds othersEnd to the positions, for a snapshot. Its plan is the end of the snapshot's records, because a
// release that does not know the origin copies it into later snapshots.
func (s *state) storedPositions() map[string]Position {
	if s.othersEnd == s.next {
		return s.positions
	}
	all := maps.Clone(s.positions)
	all[OthersOrigin] = Position{Origin: OthersOrigin, Kind: PositionOffset, Next: s.othersEnd, Plan: strconv.FormatInt(s.next, 10)}
	return all
}

// restoreOthers reverses storedPositions. Without a current position, anyone may have written the last record.
func (s *state) restoreOthers() {
	s.othersEnd = s.next
	if p := s.positions[OthersOrigin]; p.Plan == strconv.FormatInt(s.next, 10) {
		s.othersEnd = p.Next
	}
	delete(s.positions, OthersOrigin)
}
