package partition

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/wasmill/wasmill/core/storage/replica"
	"github.com/wasmill/wasmill/core/storage/tier"
	"github.com/wasmill/wasmill/raftstore/log"
	"github.com/wasmill/wasmill/raftstore/snapshot"
)

// compactWithin is how old the first record of the active segment of a compacted topic becomes before the segment is sealed,
// as only sealed segments are compacted: so what was deleted also goes where few records come.
const compactWithin = 24 * time.Hour

// maxEnded bounds the origins that one entry forgets.
const maxEnded = 1000

// maintainer runs a partition's retention, snapshots and compaction.
type maintainer struct {
	name     string
	ops      *ops
	config   *atomic.Pointer[Config]
	logger   *slog.Logger
	life     *life
	replica  *replica.Replica
	log      *log.Log
	snaps    *snapshot.Store
	members  *membership
	marks    *watermarks
	machine  *machine
	appender *appender
	reader   *reader
	archive  *archiveState
	onRolled func()                   // see Options.OnRoll
	ended    func(origin string) bool // see Options.Ended

	rolled atomic.Bool  // see Rolled
	aged   atomic.Int64 // the retention clock's time at the last Maintain, ms since 1970; 0 before that
	purged purgedSegment
	held   heldSegments
}

func (m *maintainer) onRoll(uint64) {
	if !m.isGrowing() {
		m.request()
	}
}

// isGrowing reports whether the log consists of its first, small segments, and has nothing to drop, compact or upload. A
// snapshot after each of them would take three syncs and save a restart little time, so they wait for the periodic Maintain.
func (m *maintainer) isGrowing() bool {
	c := m.config.Load()
	limit := cmp.Or(c.SegmentBytes, log.DefaultSegmentBytes) / 2
	if c.RetentionBytes > 0 {
		limit = min(limit, c.RetentionBytes)
	}
	return !c.Compact && !c.Tiering.Uploads && m.marks.logStart.Load() == 0 && m.log.SizeBytes() < limit
}

// request asks the owner to call Maintain.
func (m *maintainer) request() {
	m.rolled.Store(true)
	m.onRolled()
}

// Rolled reports whether a sealed segment has made Maintain due since it last ran.
func (m *maintainer) Rolled() bool { return m.rolled.Load() }

// Maintain does what a partition needs now and then: a snapshot, so that a restart reads the tail and
// not the log, and retention. On a replica that does not lead it moves no log start, but follows the one
// that the leader has set. now is the system clock's, which need not be right: see retentionClock. Not safe for
// concurrent use with itself.
func (m *maintainer) Maintain(now time.Time) error {
	m.rolled.Store(false)
	if m.life.now() != serving {
		return nil
	}
	// Retention stops at the last stable offset: no consumer could read later records yet, and an open transaction
	// would commit in part. The transaction timeout bounds the delay.
	now, observed, crowded := m.machine.readClock(now)
	config := m.config.Load()
	retention := config.retention(now)
	m.aged.Store(retention.Now.UnixMilli())
	given := retention
	given.BeforeOffset = m.marks.logStart.Load()
	if config.Compact && (given.MaxAge == 0 || given.MaxAge > compactWithin) {
		given.MaxAge = compactWithin
	}
	if config.Compact && crowded {
		given.MaxAge = min(given.MaxAge, crowdedCompactWithin)
	}
	given.MaxAge = config.sealAfter(given.MaxAge)
	var rolled error // a segment that cannot be sealed now does not keep the earlier ones
	err := m.life.whileServing(func() error {
		rolled = m.log.RollExpired(given)
		if !m.members.Leads() { // before the state is read, which is current only on a leader
			return nil
		}
		return m.trim(min(m.retentionOffset(retention), observed)) // the clock has not observed later records
	})
	if err == nil {
		// On a full disk, dropping what the older snapshots do not need makes room for the new one, and
		// must not wait for it.
		err = errors.Join(m.dropSegments(), m.forgetEnded(), m.replica.Snapshot(), m.dropSegments())
	}
	if m.life.now() >= closing {
		return nil // it was closed meanwhile, which explains any error
	}
	err = errors.Join(rolled, err)
	m.reader.noteDamage(err)
	return err
}

// sealAfter lowers the age at which the active segment is sealed to the configured limits. 0 means never.
func (c *Config) sealAfter(age time.Duration) time.Duration {
	for _, limit := range []time.Duration{c.SegmentAge, c.sealForDeadline(), c.Tiering.LocalAge} {
		if limit > 0 && (age == 0 || limit < age) {
			age = limit
		}
	}
	return age
}

// sealForDeadline returns the age at which the active segment must be sealed to meet CompactWithin, or 0. The segment's last
// record must then reach the age CompactAfter. The lower bound keeps maintenance, which follows each roll, from sealing
// the next segment at once.
func (c *Config) sealForDeadline() time.Duration {
	return min(c.CompactWithin, max(c.CompactWithin-c.CompactAfter, time.Second))
}

// retention is what the log may give up at a time.
func (c *Config) retention(now time.Time) log.Retention {
	return log.Retention{MaxBytes: max(c.RetentionBytes, 0), MaxAge: max(c.RetentionAge, 0), Now: now}
}

// retentionOffset returns the log start offset that the retention asks for, over the remote and the local records.
func (m *maintainer) retentionOffset(r log.Retention) int64 {
	start := m.log.StartOffset() // first: the manifest covers it, unless its remote records were discarded
	if manifest := m.machine.manifest(); len(manifest.Extents) > 0 && manifest.End() >= start {
		remote := tier.Retention{Retention: r, Bytes: manifest.Bytes() + log.RestOf(m.log, manifest.End()).Bytes}
		if kept := remote.Keeps(manifest.Extents); len(kept) > 0 {
			return kept[0].From
		}
		return max(manifest.End(), m.log.RetentionOffset(r))
	}
	return m.log.RetentionOffset(r)
}

// trim proposes a new log start offset when retention has given up the oldest segments. The offset is
// replicated: every replica's readers see the same start. Its entry takes of the room that the log spares
// for those that are not reserved, so that a full disk cannot keep retention from making space.
//
// Of a quiet partition the files stay as long as the older snapshot needs them, which nothing replaces without an
// entry, and are not compacted. So one is written that changes nothing.
func (m *maintainer) trim(to int64) error {
	start := m.marks.logStart.Load()
	if to <= start && !m.needsEntry() || !m.members.Leads() {
		return nil
	}
	return m.appender.write(entryMeta{trimTo: max(to, start)})
}

// heldIndex returns the last index of the sealed segments that could be dropped or rewritten if the older snapshot did not
// need them, or 0 if it holds none.
func (m *maintainer) heldIndex() uint64 {
	offset := m.marks.logStart.Load()
	if first, found := m.log.Purged(); found && m.purged.overdue() {
		offset = max(offset, first.EndOffset)
	}
	if m.config.Load().Compact {
		offset = m.log.EndOffset()
	}
	index := m.log.LastIndexBefore(offset)
	if released := m.archive.released.Load(); released > 0 && m.log.LastIndexBefore(released) > index {
		index = max(index, m.machine.manifest().IndexFor(released))
	}
	if oldest, _, ok := m.snaps.Oldest(); !ok || oldest >= index {
		return 0
	}
	return index
}

// needsEntry reports whether the older snapshot holds segments, and the log has no entry for a further snapshot.
func (m *maintainer) needsEntry() bool {
	newest, _, _ := m.snaps.Newest()
	last, err := m.log.LastIndex()
	return err == nil && newest >= last && m.heldIndex() > 0
}

// forgetEnded proposes to forget the positions of origins that have ended, as deleted derivations and forgotten
// producers have: only their owner knows. Nothing else forgets a position, as what it speaks of would be written again
// when it is repeated. What is not done now, for want of space or of leadership, is done the next time.
func (m *maintainer) forgetEnded() error {
	if !m.members.Leads() {
		return nil
	}
	for ended := range slices.Chunk(m.endedOrigins(), maxEnded) {
		if err := m.forgetOrigins(ended); err != nil {
			return err
		}
	}
	return nil
}

func (m *maintainer) forgetOrigins(ended []string) error {
	meta := entryMeta{positions: m.machine.fedPositions(ended), trimTo: -1, ended: ended}
	size := len(meta.encode())
	if err := m.log.Reserve(size); err != nil {
		return m.replica.Error(m.ops.maintain, err)
	}
	defer m.log.Release(size)
	return m.appender.write(meta)
}

// endedOrigins are those of the positions that have ended, sorted.
func (m *maintainer) endedOrigins() []string {
	// Without stateMu: who knows what the owner locks.
	origins := slices.DeleteFunc(m.machine.origins(), func(origin string) bool { return !m.ended(origin) })
	slices.Sort(origins)
	return origins
}

// dropSegments gives back the files that lie before the log start offset, or in the tier store, and behind the oldest durable
// snapshot: Raft refuses to start on a log that begins after its snapshot, and should the newest one
// turn out damaged, the one before it is what it starts from.
func (m *maintainer) dropSegments() error {
	index, _, ok := m.snaps.Oldest()
	if !ok {
		return nil
	}
	var trimmed log.Trimmed
	archived := min(m.archive.released.Load(), m.machine.manifest().EndAt(index))
	err := m.life.whileServing(func() error {
		return m.replica.Trim(func(limit uint64) (err error) {
			trimmed, err = m.log.Retain(log.Retention{BeforeOffset: m.marks.logStart.Load(), ArchivedBefore: archived}, min(index, limit))
			return err
		})
	})
	if err != nil {
		return fmt.Errorf("retention of %s: %w", m.name, err)
	}
	if trimmed.Segments > 0 {
		message, start := "retention dropped segments", m.marks.logStart.Load()
		if start == 0 || start < trimmed.StartOffset { // they are in the tier store, or have no records
			message = "deleted local segments that are no longer needed"
		}
		m.logger.Info(message, "segments", trimmed.Segments, "bytes", trimmed.Bytes,
			"log_start_offset", start, "local_start_offset", trimmed.StartOffset)
		if archived > 0 { // the tier store has no aborted records
			m.machine.forgetCompacted()
		}
	}
	return nil
}
