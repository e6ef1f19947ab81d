package partition

import (
	"time"

	"github.com/wasmill/wasmill/raftstore/log"
)

// Obstacle is why a record waits.
type Obstacle int

// The obstacles.
const (
	NoObstacle      Obstacle = iota
	OpenTransaction          // it began before the end of the record's segment
	LaggingReader            // see BacklogOf
	RemoteRecords            // the tier store still has records of the partition
)

// Backlog describes the oldest record of a replica that waits to be compacted, or deleted if the topic is not compacted.
type Backlog struct {
	Since    time.Time // when it was appended; zero if there is no such record
	Obstacle Obstacle
}

// BacklogOf returns the backlog of a replica. reads selects the origins that copy its records. Until they have read a record, it
// counts as waiting although it may be compacted, because it may be the tombstone of a copy.
func BacklogOf(p *Partition, reads func(origin string) bool) (b Backlog, err error) {
	if _, entered := p.life.enter(); !entered {
		return b, nil
	}
	defer p.life.work.Done()
	if !p.config.Load().Compact {
		first, err := log.FirstRetained(p.log, p.Bounds().LogStart)
		return Backlog{Since: first.AppendedAt}, err
	}
	first, err := log.FirstUncompacted(p.log)
	if err != nil {
		return b, err
	}
	if archive, ok := ArchiveOf(p); ok { // the topic was tiered before it was compacted
		if at := archive.Remote().GarbageSince(); !at.IsZero() && (first.AppendedAt.IsZero() || at.Before(first.AppendedAt)) {
			return Backlog{Since: at, Obstacle: RemoteRecords}, nil
		}
	}
	unread, err := log.FirstRetained(p.log, max(p.machine.heldFrom(reads), p.Bounds().LogStart))
	if at := unread.AppendedAt; !at.IsZero() && (first.AppendedAt.IsZero() || at.Before(first.AppendedAt)) {
		return Backlog{Since: at, Obstacle: LaggingReader}, nil
	}
	return Backlog{Since: first.AppendedAt, Obstacle: p.machine.obstacleBefore(first.SegmentEnd, reads)}, err
}

// SavedOffset returns the next offset of an origin's position. Unlike Position, it also works on a follower.
func SavedOffset(p *Partition, origin string) (next int64, found bool) {
	saved, found := p.machine.position(origin)
	return saved.Next, found
}

// AppendedAt returns when the first local record at or after an offset was appended; zero if there is none.
func (r *reader) AppendedAt(offset int64) (time.Time, error) {
	if _, entered := r.life.enter(); !entered {
		return time.Time{}, nil
	}
	defer r.life.work.Done()
	first, err := log.FirstRetained(r.log, max(offset, r.marks.Bounds().LogStart))
	return first.AppendedAt, err
}

// obstacleBefore returns what keeps the records before an offset from being compacted.
func (m *machine) obstacleBefore(end int64, reads func(origin string) bool) Obstacle {
	m.stateMu.RLock()
	stable := m.state.outcomes().stable
	end = min(end, m.state.next)
	m.stateMu.RUnlock()
	switch {
	case m.manifest().End() > 0:
		return RemoteRecords
	case stable < end:
		return OpenTransaction
	case m.heldFrom(reads) < end:
		return LaggingReader
	}
	return NoObstacle
}
