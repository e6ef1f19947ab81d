package partition

import (
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/wasmill/wasmill/raftstore/log"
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

// Erase removes deleted records from files that the log keeps. It is called once per maintenance interval, and not
// concurrently with itself or Maintain. Compact rewrites a segment that Erase has found overdue.
func (m *maintainer) Erase() error {
	if m.life.now() != serving {
		return nil
	}
	err := m.life.whileServing(func() error { return errors.Join(m.log.EraseLeftovers(), m.agePurged()) })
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
		return m.discardSnapshotBefore(first)
	}
	return nil
}

// discardSnapshotBefore discards an older snapshot that alone keeps a segment. A follower of a quiet partition cannot write
// the entry that a further snapshot needs.
func (m *maintainer) discardSnapshotBefore(segment log.Purged) error {
	all, err := m.snaps.List()
	if err != nil || len(all) < 2 || all[0].Index < segment.LastIndex || all[len(all)-1].Index >= segment.LastIndex {
		return err
	}
	return m.snaps.Discard(all[len(all)-1].ID)
}
