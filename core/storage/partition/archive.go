package partition

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/storage/tier"
	"github.com/wasmill/wasmill/raftstore/log"
)

// A tiered partition has two starts. The log start offset is replicated, as for any partition. The local start is that of
// this replica's own log; the records between them are read from the tier store.
//
// A replica drops a segment only if its own broker has seen the objects in the store, and its oldest snapshot lists
// them. So the state always explains the local start, whichever snapshot a restart or a new replica begins with.

// Tiering is what a topic's configuration says about tiered storage.
type Tiering struct {
	Uploads  bool // sealed segments are uploaded
	Discards bool // remote records are deleted
	// The local retention. Zero means no limit.
	LocalBytes int64
	LocalAge   time.Duration
}

// archiveState is the part of tiered storage that belongs to one replica.
type archiveState struct {
	remote   *tier.Remote // nil if Options.Remote is
	released atomic.Int64 // see tier.Replica.Release
	pins     atomic.Int32 // captures that read remote records
}

// Archive is a partition as tiered storage uses it. It implements tier.Replica and is safe for concurrent use.
type Archive struct{ p *Partition }

// ArchiveOf returns ok if a partition uploads records or has ever done so.
func ArchiveOf(p *Partition) (_ Archive, ok bool) {
	return Archive{p}, p.archive.remote != nil && (p.config.Load().Tiering.Uploads || p.machine.manifest().Sequence > 0)
}

// Remote returns the partition's part of the tier store.
func (a Archive) Remote() *tier.Remote { return a.p.archive.remote }

// State implements tier.Replica.
func (a Archive) State() tier.State {
	p, config := a.p, a.p.config.Load()
	s := tier.State{
		Leads: p.Leads(), Term: uint64(p.reader.currentEpoch()), Discards: config.Tiering.Discards, Pinned: p.archive.pins.Load() > 0,
	}
	p.machine.stateMu.RLock()
	s.Manifest, s.LogStart = p.machine.state.tier, max(p.machine.state.logStart, p.watermarks.logStart.Load())
	stable := p.machine.state.stableBefore(p.machine.state.next)
	p.machine.stateMu.RUnlock()
	s.LocalStart = max(p.log.StartOffset(), s.LogStart)
	start := max(s.End(), s.LogStart)
	rest := log.RestOf(p.log, start)
	if config.Tiering.Uploads && start >= s.LocalStart { // otherwise Maintain moves the log start first
		s.UploadEnd, s.LagBytes = min(rest.SealedEnd, stable), rest.SealedBytes
	}
	if aged := p.maintainer.aged.Load(); aged != 0 {
		s.Retention = tier.Retention{Retention: config.retention(time.UnixMilli(aged)), Bytes: s.Bytes() + rest.Bytes}
	}
	return s
}

// Confirm implements tier.Replica.
func (a Archive) Confirm(ctx context.Context) (tier.State, error) {
	if err := a.p.Confirm(); err != nil {
		return tier.State{}, err
	}
	s := a.State()
	return s, a.p.Sync(ctx)
}

// Expendable implements tier.Replica.
func (a Archive) Expendable() (offset int64) {
	p, local := a.p, a.p.config.Load().Tiering
	if aged := p.maintainer.aged.Load(); aged != 0 && p.life.beginRead() {
		defer p.life.readers.RUnlock()
		offset = p.log.RetentionOffset(log.Retention{MaxBytes: local.LocalBytes, MaxAge: local.LocalAge, Now: time.UnixMilli(aged)})
	}
	return offset
}

// Release implements tier.Replica. The next Maintain drops the segments.
func (a Archive) Release(offset int64) {
	a.p.archive.released.Store(offset)
	a.p.maintainer.request()
}

// Export implements tier.Replica.
func (a Archive) Export(dst []byte, from, to int64) (tier.Entries, error) {
	p := a.p
	if !p.life.beginRead() {
		return tier.Entries{}, p.membership.refusal("upload "+p.name, p.life.now())
	}
	defer p.life.readers.RUnlock()
	// Aborted transactions are forgotten only after their records have left the log, so this precedes the pin.
	outcomes := p.machine.outcomesNow()
	pinned, err := log.Pin(p.log)
	if err != nil {
		return tier.Entries{}, err
	}
	defer pinned.Release()
	if from < max(pinned.StartOffset, outcomes.start) || to > outcomes.stable {
		return tier.Entries{}, fmt.Errorf("offsets %d to %d are not decided records of the local log", from, to-1)
	}
	dst, err = pinned.Export(dst, log.ExportRange{
		From: from, To: to, Full: func(_ int64, _, total int) bool { return total >= tier.BlockBytes },
	})
	p.reader.noteDamage(err)
	return tier.Entries{Data: dst, CompactedEnd: pinned.CompactedEnd, Aborted: outcomes.Hides}, err
}

// Commit implements tier.Replica. The entry may use the room that is spared for what frees space.
func (a Archive) Commit(c tier.Change) error {
	start := a.p.watermarks.logStart.Load()
	if c.Kind == tier.Clear {
		start = max(start, a.p.log.StartOffset())
	}
	err := a.p.appender.write(entryMeta{trimTo: start, tier: &c})
	a.p.maintainer.request() // the snapshots must catch up before segments are dropped
	return err
}

// Trim implements tier.Replica.
func (a Archive) Trim(offset int64) error { return a.p.appender.write(entryMeta{trimTo: offset}) }

// WithManifest returns the state of a backup with the manifest of its restored objects.
func WithManifest(state []byte, m tier.Manifest, logStart int64) ([]byte, error) {
	s, err := decodeState(state)
	if err != nil {
		return nil, err
	}
	s.tier, s.logStart = m, logStart
	return s.encode(), nil
}

func (m *machine) manifest() tier.Manifest {
	m.stateMu.RLock()
	defer m.stateMu.RUnlock()
	return m.state.tier
}

func (r *reader) localStart() int64 { return max(r.marks.logStart.Load(), r.log.StartOffset()) }

// readRemote is log.Read for an offset before the local start. It appends nothing while the records are loading.
func (r *reader) readRemote(dst []byte, offset, end int64, maxBytes int) ([]byte, error) {
	m := r.machine.manifest()
	switch b := r.marks.Bounds(); {
	case offset < b.LogStart || m.Sequence == 0: // retention overtook the read
		return dst, r.outOfRange(offset, b)
	case !m.Covers(offset) || r.archive.remote == nil:
		return dst, errcode.New(errcode.TierUnavailable, "fetch %s: this replica has no record of offset %d in the tier store; retry", r.name, offset)
	}
	dst, err := r.archive.remote.Read(dst, m, offset, min(end, max(r.log.StartOffset(), offset+1)), maxBytes)
	return dst, r.remoteError(offset, err)
}

func (r *reader) remoteError(offset int64, err error) error {
	if err == nil {
		return nil
	}
	return errcode.New(errcode.From(err).Code, "fetch %s at offset %d: %s", r.name, offset, errcode.From(err).Detail).InStorage()
}

// loading returns nil, or a channel after which the remote record at an offset may be readable.
func (r *reader) loading(offset int64) <-chan struct{} {
	if r.archive.remote == nil || offset >= r.log.StartOffset() || offset < r.marks.logStart.Load() {
		return nil
	}
	if m := r.machine.manifest(); m.Covers(offset) {
		return r.archive.remote.Loading(m, offset)
	}
	return nil
}

// lookUpRemoteTime is lookUpTime for the records before the local start.
func (r *reader) lookUpRemoteTime(ctx context.Context, ms int64) (int64, bool, error) {
	start, end := r.marks.logStart.Load(), r.log.StartOffset()
	if r.archive.remote == nil || start >= end {
		return 0, false, nil
	}
	at, ok, err := r.archive.remote.OffsetForTime(ctx, r.machine.manifest(), start, end, ms)
	return at, ok, r.remoteError(start, err)
}
