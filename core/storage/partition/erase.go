package partition

import (
	"errors"
	"fmt"
	"sync/atomic"
)

// purgedRounds is how many calls of Erase must find purged records in the same segment before it is rewritten. The delay
// lets retention or the next purge drop the whole segment, which costs nothing.
const purgedRounds = 6

// purgedSegment tracks how long the first segment has held records before the log start offset.
type purgedSegment struct {
	sequence uint64
	rounds   atomic.Int32
}

func (p *purgedSegment) overdue() bool { return p.rounds.Load() >= purgedRounds }

// heldSegments tracks how long a follower's older snapshot has held the same segments.
type heldSegments struct {
	index  uint64
	rounds int
}

// Erase removes deleted records from files that the log keeps. It is called once per maintenance interval, and not
// concurrently with itself or Maintain. Compact rewrites a segment that Erase has found overdue.
func (m *maintainer) Erase() error {
	if m.life.now() != serving {
		return nil
	}
	err := m.life.whileServing(func() error { return errors.Join(m.log.EraseLeftovers(), m.agePurged(), m.ageHeld()) })
	if err != nil && m.life.now() == serving {
		return fmt.Errorf("erase deleted records of %s: %w", m.name, err)
	}
	return nil
}

func (m *maintainer) agePurged() error {
	first, found := m.log.Purged()
	if !found || first.Sequence != m.purged.sequence {
		m.purged.sequence = first.Sequence
		m.purged.rounds.Store(0)
	}
	if found && !m.purged.overdue() {
		m.purged.rounds.Add(1)
	}
	if m.purged.overdue() && !m.members.Leads() {
		return m.discardSnapshotBefore(first.LastIndex)
	}
	return nil
}

// ageHeld releases the segments of a compacted topic on a follower that missed the leader's entries for further snapshots.
func (m *maintainer) ageHeld() error {
	index := m.heldIndex()
	if index != m.held.index {
		m.held = heldSegments{index: index}
	}
	if m.held.rounds++; index == 0 || m.held.rounds < purgedRounds || m.members.Leads() {
		return nil
	}
	return m.discardSnapshotBefore(index)
}

// discardSnapshotBefore discards an older snapshot that alone keeps the segment that ends at an index. A follower of a
// quiet partition cannot write the entry that a further snapshot needs.
func (m *maintainer) discardSnapshotBefore(index uint64) error {
	all, err := m.snaps.List()
	if err != nil || len(all) < 2 || all[0].Index < index || all[len(all)-1].Index >= index {
		return err
	}
	return m.snaps.Discard(all[len(all)-1].ID)
}
