// Package partition is one partition of a topic on this broker: a state machine on a replica whose log is
// the partition's log. It takes record batches, assigns them offsets through Raft, remembers idempotent
// producers, positions and transactions, serves what is committed and drops what retention has given up.
//
// The way of a write: Append checks sequences and order under one lock (append.go, admit.go) and proposes
// an entry to the replica. Raft hands it to log.Log, which assigns base offsets and makes it durable, and
// then to the machine (machine.go), which advances the state (state.go) and the high watermark.
//
// Locks, in their order: appender.mu, then machine.stateMu, or the replica's own. life.mu and watermarks.waitMu are
// leaves. Readers of the log hold life.readers and none of the others. No lock is held while waiting for Raft or the disk.
package partition

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"path"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/guard/admission"
	"github.com/wasmill/wasmill/core/storage/replica"
	"github.com/wasmill/wasmill/core/storage/tier"
	"github.com/wasmill/wasmill/raftstore/group"
	"github.com/wasmill/wasmill/raftstore/log"
	"github.com/wasmill/wasmill/raftstore/snapshot"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

// retainedSnapshots is two, so that one damaged snapshot costs nothing: the log reaches back to the older
// one.
const retainedSnapshots = 2

// markAfter is log.Options.MarkAfter. The mark is written within twice this time after the last append.
const markAfter = 250 * time.Millisecond

// Options open a partition.
type Options struct {
	Name      string          // topic/partition, for people
	Group     string          // name of the Raft group in the stable store; never used again
	Founders  []raft.ServerID // of the group; see replica.Options
	Join      bool            // other brokers have founded the group: see replica.Options
	FS        vfs.FS
	Dir       string // the partition's own directory; made when missing
	ID        raft.ServerID
	Stable    raft.StableStore
	Transport func(group string) group.Transport // makes the transport of a group
	Recycler  *log.Recycler                      // may be nil
	Journal   *log.Journal                       // may be nil
	Segments  *log.SegmentCache                  // keeps segments of several partitions open; nil: this one has its own
	Config    Config
	Logger    *slog.Logger
	Appends   *admission.Budget // bytes that all partitions may have pending; nil: as many as a broker's alone
	Observer  log.Observer      // may be nil
	OnRoll    func()            // a segment was sealed: Maintain is due; must not block
	// Ended reports that an origin writes no more positions and asks for none, and that its name is never used again.
	// Maintain forgets its position then. May be nil.
	Ended func(origin string) bool
	// OnLeadership is called with true when the partition takes writes here, and with false when it does no
	// longer: one call at a time, in order. It must not block, and must not call the partition. May be nil.
	OnLeadership func(leads bool)
	Timing       group.Timing // zero for the defaults
	// CatchUp bounds how fast new replicas get the log: see group.Options.
	CatchUp func(ctx context.Context, bytes int) error
	// Uptime is a monotonic clock, which no setting of the system clock moves; nil: the process's.
	Uptime func() time.Duration
	Remote *tier.Remote // the partition's part of the tier store; nil disables tiered storage
}

// Config is what a topic's configuration says about each of its partitions.
type Config struct {
	SegmentBytes   int64
	Flush          log.FlushMode
	RetentionBytes int64         // -1: no limit
	RetentionAge   time.Duration // -1: no limit

	Compact      bool          // keep the last record of each key only
	DirtyRatio   float64       // part of the log that is not compacted when that is due
	TombstoneAge time.Duration // how long tombstones stay after what they delete
	CompactAfter time.Duration // how long records stay as they were written

	SegmentAge    time.Duration // age of its first record at which the active segment is sealed; 0: no limit
	CompactWithin time.Duration // age by which a record is compacted, whatever DirtyRatio says; 0: no limit

	AppendTime bool // records get the leader's time instead of their producer's

	Link string // the link that fills the partition, which only a Copier may then change; empty for none
	// Restoring is set while a restore fills the partition. Only a Copier may change it, and nobody may read it.
	Restoring bool

	Tiering Tiering
}

// Partition is safe for concurrent use.
type Partition struct {
	name        string
	ops         ops
	dir         string
	fs          vfs.FS
	logger      *slog.Logger
	log         *log.Log
	snaps       *snapshot.Store
	replica     *replica.Replica
	config      atomic.Pointer[Config]
	fenceOrigin string // see Fence
	close       func() error

	// Each part refers only to the fields and parts above it: see connect.
	life     life
	archive  archiveState
	captures captures
	membership
	watermarks
	machine machine
	durable
	reader
	appender
	maintainer
}

// ops name what is tried, for errors.
type ops struct{ append, position, maintain, sync string }

// Open opens or makes the partition and starts its replica. It does not wait for a leader: see WaitReady.
// IsDamage says whether an error is about the partition's own files.
func Open(o Options) (*Partition, error) {
	o = o.withDefaults()
	p, err := newPartition(o)
	if err != nil {
		return nil, fmt.Errorf("open partition %s: %w", o.Name, err)
	}
	if err := p.openStores(o); err != nil {
		return nil, fmt.Errorf("open partition %s: %w", o.Name, errors.Join(err, p.closeLog()))
	}
	p.connect(o)
	if err := p.replica.Start(replica.Stores{Log: p.log, Stable: o.Stable, Snapshots: p.snaps}); err != nil {
		if errors.Is(err, replica.ErrLogShort) { // the replica knows no offsets
			err = fmt.Errorf("%s ends at offset %d: %w", p.dir, p.log.EndOffset(), err)
		}
		return nil, fmt.Errorf("open partition %s: %w", o.Name, errors.Join(err, p.closeLog()))
	}
	p.life.become(serving) // or it has failed already
	return p, nil
}

func (o Options) withDefaults() Options {
	if o.Appends == nil {
		o.Appends = admission.Default().Appends
	}
	if o.Uptime == nil {
		start := time.Now()
		o.Uptime = func() time.Duration { return time.Since(start) }
	}
	if o.Ended == nil {
		o.Ended = func(string) bool { return false }
	}
	return o
}

// newPartition makes a partition without its stores and parts.
func newPartition(o Options) (*Partition, error) {
	p := &Partition{
		name: o.Name, dir: o.Dir, fs: o.FS, logger: o.Logger.With("partition", o.Name),
		ops:         ops{append: "append " + o.Name, position: "read a position of " + o.Name, maintain: "maintain " + o.Name, sync: "sync " + o.Name},
		fenceOrigin: fencePrefix + o.Group,
	}
	p.config.Store(&o.Config)
	p.close = sync.OnceValue(p.shutdown)
	var err error
	p.replica, err = replica.New(replica.Options{
		Name: "partition " + o.Name, Group: o.Group, ID: o.ID, Transport: o.Transport, Machine: &p.machine, Founders: o.Founders, Join: o.Join,
		Logger: p.logger, OnChange: p.onChange(o.OnLeadership), Timing: o.Timing, CatchUp: o.CatchUp,
	})
	return p, err
}

// connect builds the parts. The stores are open, and the replica, which drives the parts, is not started yet.
func (p *Partition) connect(o Options) {
	members, marks := &p.membership, &p.watermarks
	p.archive.remote = o.Remote
	p.membership = membership{name: p.name, logger: p.logger, life: &p.life, replica: p.replica, log: p.log}
	p.watermarks = watermarks{life: &p.life}
	p.machine = machine{
		name: p.name, log: p.log, marks: marks,
		state: newState(), aging: retentionClock{uptime: o.Uptime},
	}
	p.durable = durable{ops: &p.ops, life: &p.life, replica: p.replica, log: p.log, members: members, marks: marks}
	p.durable.flushes(o.Config.Flush, 0)
	p.reader = reader{
		name: p.name, logger: p.logger, life: &p.life, replica: p.replica, log: p.log,
		members: members, marks: marks, machine: &p.machine, durable: &p.durable, archive: &p.archive, config: &p.config,
	}
	p.appender = appender{
		ops: &p.ops, config: &p.config, life: &p.life, replica: p.replica, log: p.log,
		members: members, machine: &p.machine, durable: &p.durable,
		budget: o.Appends.Sub(maxOutstanding), slots: make(chan struct{}, sharedPending),
		producers: newProducers(&p.ops, &p.config, &p.machine),
	}
	p.maintainer = maintainer{
		name: p.name, ops: &p.ops, config: &p.config, logger: p.logger, life: &p.life, replica: p.replica, log: p.log,
		snaps: p.snaps, members: members, marks: marks, machine: &p.machine, appender: &p.appender, reader: &p.reader,
		archive: &p.archive, onRolled: o.OnRoll, ended: o.Ended,
	}
}

// onChange follows the replica's state. The replica calls it in order, one call at a time.
func (p *Partition) onChange(onLeadership func(leads bool)) func(replica.State) {
	leads := false
	return func(s replica.State) {
		if s == replica.Failed {
			p.life.become(failed)
		}
		if s == replica.Ready {
			p.durable.reach(p.watermarks.highWatermark.Load()) // a majority has the entry with which the leadership began
		}
		if now := s == replica.Ready; now != leads {
			leads = now
			if onLeadership != nil {
				onLeadership(leads)
			}
		}
	}
}

func (p *Partition) openStores(o Options) (err error) {
	p.log, err = log.Open(o.FS, o.Dir, log.Options{
		SegmentBytes: o.Config.SegmentBytes, Flush: o.Config.Flush, Recycler: o.Recycler, Cache: o.Segments,
		Journal: o.Journal, Logger: p.logger, Observer: o.Observer, OnFailed: p.replica.Fail, OnRoll: p.maintainer.onRoll,
		MarkAfter: markAfter,
		OnDamage:  func(err error) { p.reader.noteDamage(err) },
	})
	if err != nil {
		return err
	}
	p.snaps, err = snapshot.Open(o.FS, path.Join(o.Dir, "snapshots"),
		snapshot.Options{Retain: retainedSnapshots, Logger: p.logger})
	return err
}

func (p *Partition) closeLog() error {
	if p.log == nil {
		return nil
	}
	return p.log.Close()
}

// Name is topic/partition.
func (p *Partition) Name() string { return p.name }

// Advanced returns a channel that is closed when a fetch at offset may return records: when the high watermark moves past
// it, or its records may have arrived from the tier store. Callers wait on it together with their own end.
func (p *Partition) Advanced(offset int64) <-chan struct{} {
	if loading := p.reader.loading(offset); loading != nil {
		return loading
	}
	return p.watermarks.Advanced(offset)
}

// SizeBytes is what the log's records take on disk.
func (p *Partition) SizeBytes() int64 { return p.log.SizeBytes() }

// Position is how far an origin's records have been written here; false if it never wrote. It takes a
// context and returns an error because a destination may be led by another broker. Errors are
// *errcode.Error: NOT_LEADER_OR_FOLLOWER, STORAGE_FAILED, SHUTTING_DOWN and UNKNOWN_TOPIC_OR_PARTITION.
func (p *Partition) Position(_ context.Context, origin string) (Position, bool, error) {
	if _, err := p.membership.lead(p.ops.position); err != nil {
		return Position{}, false, err
	}
	saved, ok := p.machine.position(origin)
	return saved, ok, nil
}

// ReplicatedPosition is Position as far as this replica has applied the log. It needs no leadership.
func (p *Partition) ReplicatedPosition(origin string) (Position, bool) {
	return p.machine.position(origin)
}

// Reconfigure takes over a changed topic configuration: the segment size at the next roll, all else at once. Not safe for concurrent use with itself.
func (p *Partition) Reconfigure(c Config) error {
	if old := p.config.Swap(&c); *old == c || p.life.now() != serving {
		return nil // one that has failed is opened anew, with what is configured then
	}
	err := p.durable.changeFlush(c.Flush, func() error {
		return errors.Join(p.log.SetSegmentBytes(c.SegmentBytes), p.log.SetFlush(c.Flush))
	})
	if err != nil {
		return fmt.Errorf("reconfigure %s: %w", p.name, err)
	}
	return nil
}

// Close stops taking writes, answers those it took, ends Raft with a snapshot and closes the files. Those
// who wait for records or read are turned away. It is idempotent and safe for concurrent use.
func (p *Partition) Close() error {
	p.life.become(closing) // or it is being deleted
	return p.close()
}

func (p *Partition) shutdown() error {
	p.watermarks.endWaits()
	p.life.work.Wait()
	p.life.awaitReaders()
	p.captures.detach()
	end := p.replica.Close
	switch {
	case p.life.now() == deleting:
		end = p.replica.Discard
	case p.membership.leaving.Load():
		end = p.replica.Leave
	}
	err := errors.Join(end(), p.log.Close())
	p.life.become(closed)
	if err != nil {
		return fmt.Errorf("close partition %s: %w", p.name, err)
	}
	return nil
}

// Delete closes the partition and removes its files. Those who wait for records or read are told that
// the topic is gone. After an error it may be called again.
func (p *Partition) Delete() error {
	p.life.become(deleting) // or it is that already
	if err := p.close(); err != nil {
		p.logger.Warn("closing a partition that is to be deleted", "error", err)
	}
	if err := removeFiles(p.fs, p.dir); err != nil {
		return fmt.Errorf("delete partition %s: %w", p.name, err)
	}
	p.life.become(deleted)
	return nil
}

func removeFiles(fsys vfs.FS, dir string) error {
	if err := fsys.RemoveAll(dir); err != nil {
		return err
	}
	err := fsys.SyncDir(path.Dir(dir))
	if errors.Is(err, fs.ErrNotExist) {
		return nil // the topic's directory is gone too, as after an earlier call that failed at the sync
	}
	return err
}
