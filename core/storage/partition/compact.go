package partition

import (
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/wasmill/wasmill/raftstore/log"
)

// Compaction is what a partition's Compact may take of the broker.
type Compaction struct {
	TableBytes int64 // memory for keys
	// Work is called before so many bytes are read or written. It may wait; an error of it ends the compaction.
	Work func(bytes int) error
	// Holds reports whether the records from an origin's position on must stay. nil means false.
	Holds func(origin string) bool
	// Unread returns the first offset that a reader has yet to read. Compaction stops there, unless Config.CompactWithin has
	// passed or purged records are overdue. The tombstones from there on always stay. nil means that there is no reader.
	Unread func() int64
	// MinTombstoneAge keeps tombstones for longer than the partition's configuration does.
	MinTombstoneAge time.Duration
	// TombstonesDue is called if tombstones remain that have expired by the configuration. It may be nil.
	TombstonesDue func()
	// KeepsTombstone is as in log.Compaction.
	KeepsTombstone func(offset int64) bool
}

// heldOutcomes ends a compaction at an offset, as an open transaction does.
type heldOutcomes struct {
	outcomes
	held int64
}

func (h heldOutcomes) StableOffset() int64 { return min(h.outcomes.StableOffset(), h.held) }

// heldFrom is the lowest position that holds.
func (m *machine) heldFrom(holds func(origin string) bool) int64 {
	m.stateMu.RLock()
	defer m.stateMu.RUnlock()
	held := int64(math.MaxInt64)
	for origin, position := range m.state.positions {
		if holds != nil && holds(origin) {
			held = min(held, position.Next)
		}
	}
	return held
}

// errEnding ends the compaction of a partition that is closing.
var errEnding = errors.New("the partition is closing")

// Compact removes superseded records if the topic asks for it and it is worth the work, and purged records that Erase has
// found. It goes by what Maintain has done before: by its snapshots and its time. Each replica compacts its own log. Not safe
// for concurrent use with itself; Maintain may run meanwhile.
func (m *maintainer) Compact(o Compaction) (log.Compacted, error) {
	c := m.config.Load()
	index, _, ok := m.snaps.Oldest()
	aged := m.aged.Load()
	if _, entered := m.life.enter(); !entered {
		return log.Compacted{}, nil
	}
	defer m.life.work.Done()
	erase := m.purged.overdue()
	compact := c.Compact && m.machine.manifest().End() == 0 // a tombstone must outlive the remote records that it deletes
	if !compact && !erase || !ok || aged == 0 {
		return log.Compacted{}, nil
	}
	dirtyRatio := c.DirtyRatio
	if m.machine.abortedCount() >= crowdedAborted {
		dirtyRatio = 0
	}
	held, unread := m.machine.heldFrom(o.Holds), int64(math.MaxInt64)
	if compact && o.Unread != nil {
		unread = o.Unread()
	}
	if !erase && unread < held && !m.pastDeadline(c.CompactWithin, time.UnixMilli(aged)) {
		held = unread
	}
	options := log.Compaction{
		SafeIndex: index, DirtyRatio: dirtyRatio, MinAge: c.CompactAfter, TombstoneAge: max(c.TombstoneAge, o.MinTombstoneAge),
		MaxAge: c.CompactWithin, Now: time.UnixMilli(aged), TableBytes: o.TableBytes,
		KeepsTombstone: func(offset int64) bool {
			return offset >= unread || o.KeepsTombstone != nil && o.KeepsTombstone(offset)
		},
		Work: func(bytes int) error {
			if m.life.now() != serving {
				return errEnding
			}
			return o.Work(bytes)
		},
		Replace: m.replica.Trim, Transactions: heldOutcomes{m.machine.outcomesNow(), held},
	}
	var done log.Compacted
	var err error
	if compact {
		done, err = m.log.Compact(options)
		m.machine.forgetCompacted()
		if o.TombstonesDue != nil && m.log.HasTombstonesFrom(options.Now.Add(-c.TombstoneAge)) {
			o.TombstonesDue()
		}
	} else {
		options.MinAge = 0
	}
	if erase && err == nil && done.Read == 0 {
		done, err = m.log.ErasePurged(options)
	}
	if err != nil && m.life.now() == serving {
		m.reader.noteDamage(err)
		return done, fmt.Errorf("compact %s: %w", m.name, err)
	}
	return done, nil
}

// pastDeadline reports whether a record has waited for compaction for a deadline, or for an unknown time. 0 is no deadline.
func (m *maintainer) pastDeadline(deadline time.Duration, now time.Time) bool {
	if deadline == 0 {
		return false
	}
	first, err := log.FirstUncompacted(m.log)
	return err != nil || now.Sub(first.AppendedAt) >= deadline
}

// CleanEnd is log.CleanEnd for a replica. It outlasts a change of the cleanup policy.
func CleanEnd(p *Partition) int64 { return log.CleanEnd(p.log) }
