package partition

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/wasmill/wasmill/raftstore/log"
)

// compactWithin is how old the first record of the active segment of a compacted topic becomes before the segment is sealed,
// as only sealed segments are compacted: so what was deleted also goes where few records come.
const compactWithin = 24 * time.Hour

// maxEnded bounds the origins that one entry forgets.
const maxEnded = 1000

// Rolled reports whether a segment was sealed since the last Maintain.
func (p *Partition) Rolled() bool { return p.rolled.Load() }

// Maintain does what a partition needs now and then: a snapshot, so that a restart reads the tail and
// not the log, and retention. On a replica that does not lead it moves no log start, but follows the one
// that the leader has set. now is the system clock's, which need not be right: see retentionClock. Not safe for
// concurrent use with itself.
func (p *Partition) Maintain(now time.Time) error {
	p.rolled.Store(false)
	if p.life.now() != serving {
		return nil
	}
	p.stateMu.Lock()
	// Retention stops at the last stable offset: no consumer could read later records yet, and an open transaction
	// would commit in part. The transaction timeout bounds the delay.
	now, observed := p.aging.read(now), p.state.stableBefore(p.state.next)
	crowded := p.state.abortedCount >= crowdedAborted
	p.stateMu.Unlock()
	config := p.config.Load()
	retention := config.retention(now)
	p.aged.Store(retention.Now.UnixMilli())
	given := retention
	given.BeforeOffset = p.logStart.Load()
	if config.Compact && (given.MaxAge == 0 || given.MaxAge > compactWithin) {
		given.MaxAge = compactWithin
	}
	if config.Compact && crowded {
		given.MaxAge = min(given.MaxAge, crowdedCompactWithin)
	}
	given.MaxAge = config.sealAfter(given.MaxAge)
	var rolled error // a segment that cannot be sealed now does not keep the earlier ones
	err := p.life.whileServing(func() error {
		rolled = p.log.RollExpired(given)
		return p.trim(min(p.log.RetentionOffset(retention), observed)) // the clock has not observed later records
	})
	if err == nil {
		// On a full disk, dropping what the older snapshots do not need makes room for the new one, and
		// must not wait for it.
		err = errors.Join(p.dropSegments(), p.forgetEnded(), p.replica.Snapshot(), p.dropSegments())
	}
	if p.life.now() >= closing {
		return nil // it was closed meanwhile, which explains any error
	}
	return errors.Join(rolled, err)
}

// sealAfter lowers the age at which the active segment is sealed to the configured limits. 0 means never.
func (c *Config) sealAfter(age time.Duration) time.Duration {
	for _, limit := range []time.Duration{c.SegmentAge, c.CompactWithin} {
		if limit > 0 && (age == 0 || limit < age) {
			age = limit
		}
	}
	return age
}

// retention is what the log may give up at a time.
func (c *Config) retention(now time.Time) log.Retention {
	return log.Retention{MaxBytes: max(c.RetentionBytes, 0), MaxAge: max(c.RetentionAge, 0), Now: now}
}

// trim proposes a new log start offset when retention has given up the oldest segments. The offset is
// replicated: every replica's readers see the same start. Its entry takes of the room that the log spares
// for those that are not reserved, so that a full disk cannot keep retention from making space.
//
// Of a quiet partition the files stay as long as the older snapshot needs them, which nothing replaces without an
// entry, and are not compacted. So one is written that changes nothing.
func (p *Partition) trim(to int64) error {
	start := p.logStart.Load()
	given := start
	if p.config.Load().Compact {
		given = p.log.EndOffset()
	}
	if to <= start && !p.heldByOldSnapshot(given) || !p.Leads() {
		return nil
	}
	return p.write(entryMeta{trimTo: max(to, start)})
}

// heldByOldSnapshot reports whether sealed files with records before an offset stay as they are for the older snapshot alone,
// and no entry is there for another one.
func (p *Partition) heldByOldSnapshot(offset int64) bool {
	given := p.log.LastIndexBefore(offset)
	oldest, _, _ := p.snaps.Oldest()
	newest, _, ok := p.snaps.Newest()
	last, err := p.log.LastIndex()
	return ok && err == nil && oldest < given && newest >= last
}

// write proposes an entry of maintenance, and waits for it.
func (p *Partition) write(meta entryMeta) error {
	if s, entered := p.life.enter(); !entered {
		return p.refusal(p.ops.maintain, s)
	}
	defer p.life.work.Done()
	p.mu.Lock()
	leadership, err := p.lead(p.ops.maintain)
	if err != nil {
		p.mu.Unlock()
		return err
	}
	pr := newProposal(leadership, nil, meta.encode())
	p.proposeLocked(pr)
	p.mu.Unlock()
	p.settle(pr)
	return pr.err
}

// forgetEnded proposes to forget the positions of origins that have ended, as deleted derivations and forgotten
// producers have: only their owner knows. Nothing else forgets a position, as what it speaks of would be written again
// when it is repeated. What is not done now, for want of space or of leadership, is done the next time.
func (p *Partition) forgetEnded() error {
	if !p.Leads() {
		return nil
	}
	for ended := range slices.Chunk(p.endedOrigins(), maxEnded) {
		if err := p.forgetOrigins(ended); err != nil {
			return err
		}
	}
	return nil
}

func (p *Partition) forgetOrigins(ended []string) error {
	meta := entryMeta{trimTo: -1, ended: ended}
	size := len(meta.encode())
	if err := p.log.Reserve(size); err != nil {
		return p.replica.Error(p.ops.maintain, err)
	}
	defer p.log.Release(size)
	return p.write(meta)
}

// endedOrigins are those of the positions that have ended, sorted.
func (p *Partition) endedOrigins() []string {
	p.stateMu.RLock()
	origins := slices.Collect(maps.Keys(p.state.positions))
	p.stateMu.RUnlock()
	// Without stateMu: who knows what the owner locks.
	origins = slices.DeleteFunc(origins, func(origin string) bool { return !p.ended(origin) })
	slices.Sort(origins)
	return origins
}

// dropSegments gives back the files that lie before the log start offset and behind the oldest durable
// snapshot: Raft refuses to start on a log that begins after its snapshot, and should the newest one
// turn out damaged, the one before it is what it starts from.
func (p *Partition) dropSegments() error {
	index, _, ok := p.snaps.Oldest()
	if !ok {
		return nil
	}
	var trimmed log.Trimmed
	err := p.life.whileServing(func() error {
		return p.replica.Trim(func(limit uint64) (err error) {
			trimmed, err = p.log.Retain(log.Retention{BeforeOffset: p.logStart.Load()}, min(index, limit))
			return err
		})
	})
	if err != nil {
		return fmt.Errorf("retention of %s: %w", p.name, err)
	}
	if trimmed.Segments > 0 {
		p.logger.Info("retention dropped segments", "segments", trimmed.Segments, "bytes", trimmed.Bytes,
			"log_start_offset", p.logStart.Load())
	}
	return nil
}
