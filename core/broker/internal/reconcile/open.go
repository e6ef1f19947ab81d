package reconcile

import (
	"context"
	"errors"
	"log/slog"
	"runtime/debug"
	"time"

	"github.com/hashicorp/raft"
	"golang.org/x/sync/errgroup"

	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/guard/admission"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/storage/datadir"
	"github.com/wasmill/wasmill/core/storage/partition"
	"github.com/wasmill/wasmill/core/storage/tier"
	"github.com/wasmill/wasmill/raftstore/group"
	"github.com/wasmill/wasmill/raftstore/log"
	"github.com/wasmill/wasmill/raftstore/stable"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

// ReadyWait is how long a Raft group may take to serve after it was opened.
const ReadyWait = 30 * time.Second

// patient are the timers of partitions. The elector replaces a leader that is gone within a second or two, whatever they say;
// long ones save most of what an idle partition costs, its heartbeats.
var patient = group.Timing{
	Heartbeat: 4 * time.Second, Election: 4 * time.Second, Lease: 4 * time.Second, Commit: 4 * time.Second, Idle: 2 * time.Second,
	Busy: 200 * time.Millisecond,
}

// Opener opens and removes the partitions of this broker.
type Opener struct {
	ID        raft.ServerID
	FS        vfs.FS
	Dir       *datadir.Dir
	Stable    *stable.Store
	Recycler  *log.Recycler // may be nil
	Journal   *log.Journal  // may be nil
	Segments  *log.SegmentCache
	Logger    *slog.Logger
	Observer  Observer
	Appends   *admission.Budget
	Tier      *tier.Store
	Transport func(group string) group.Transport
	ReadyWait time.Duration                              // how long a partition may take until it takes writes, before it is left to itself
	CatchUp   func(ctx context.Context, bytes int) error // see partition.Options
	Ended     func(origin string) bool
	OnLeader  func(leads bool) // a partition begins to take writes here, or ends
	Rolled    chan struct{}    // gets an element when some partition sealed a segment; holds one

	// Rejoin, if set, is called before a replica joins an existing group. After an error, opening is retried.
	Rejoin func(ctx context.Context, id catalog.ReplicaID, at *catalog.Place) error
}

// NewOpener completes o, whose dependencies must be set.
func NewOpener(o *Opener) *Opener {
	o.ReadyWait, o.Rolled = ReadyWait, make(chan struct{}, 1)
	return o
}

// Observer is the part of broker.Observer that observes logs.
type Observer interface {
	Log(topic string, partition int32) log.Observer
}

// openMissing opens the partitions of topics that have no place, could not be opened before, or were damaged and
// have been restored, each whatever becomes of the others. It fills the places of the states in, which nobody else
// may see yet; they carry their own errors.
func (o *Opener) openMissing(ctx context.Context, states []*catalog.TopicState) {
	var g errgroup.Group
	g.SetLimit(catalog.StartParallelism)
	for _, s := range states {
		for i := range s.Places {
			at := &s.Places[i]
			if at.Damage != nil {
				at.Files.Look(o.FS, o.Dir.Partition(s.DirTopic(), int32(i)))
			}
			if at.Replica == nil && !at.Away() && (at.Damage == nil || at.Files.Restored()) {
				g.Go(func() error {
					o.open(ctx, s, int32(i))
					return nil
				})
			}
		}
	}
	_ = g.Wait() // the functions return none
}

// open opens a partition and waits until it serves. Whatever goes wrong concerns its place alone.
func (o *Opener) open(ctx context.Context, s *catalog.TopicState, number int32) {
	at := &s.Places[number]
	name := at.Name
	at.Replica, at.Damage, at.Files, at.Failure = nil, nil, catalog.WatchedFiles{}, nil
	defer func() {
		// What the panic left open is unknown: a second log over the same files could destroy them.
		if cause := recover(); cause != nil {
			at.Damage = errcode.New(errcode.StorageFailed,
				"partition %s is unavailable until the broker restarts: panic while opening it: %v; please report this", name, cause)
			o.Logger.Error("panic while opening a partition; other partitions remain available", "partition", name,
				"error", cause, "stack", string(debug.Stack()))
		}
	}()
	p, err := o.openReady(ctx, s, number)
	switch {
	case partition.IsDamage(err):
		o.Logger.Error("a partition is damaged and unavailable; other partitions remain available", "partition", name, "error", err)
		at.Damage, at.Files = partition.DamageError(name, err), catalog.WatchFiles(o.FS, o.Dir.Partition(s.DirTopic(), number))
	case err != nil:
		at.Failure = err
	default:
		at.Replica = p
	}
}

// openReady opens a partition and waits until it takes writes, if no other broker may lead it. One that has not failed
// and takes longer is left to itself: it serves reads, and writes as soon as it can, where to open it again would begin
// all over.
func (o *Opener) openReady(ctx context.Context, s *catalog.TopicState, number int32) (*partition.Partition, error) {
	group := datadir.GroupName(uint64(s.ID), number)
	founders, join := origin(s.Places[number].Assignment, o.ID)
	if join && o.Rejoin != nil {
		if err := o.Rejoin(ctx, s.ReplicaID(int(number)), &s.Places[number]); err != nil {
			return nil, err
		}
	}
	p, err := partition.Open(partition.Options{
		Name: s.Places[number].Name, Group: group, FS: o.FS, Dir: o.Dir.Partition(s.DirTopic(), number), ID: o.ID,
		Founders: founders, Join: join,
		Stable: o.Stable.Group(group), Transport: o.Transport, Recycler: o.Recycler, Segments: o.Segments,
		Journal: o.Journal, Config: partitionConfig(s.Config, s.Meta), Logger: o.Logger,
		Observer: o.Observer.Log(s.Name, number), OnRoll: o.onRoll, Ended: o.Ended, Appends: o.Appends, OnLeadership: o.OnLeader, Timing: patient, CatchUp: o.CatchUp,
		Remote: o.Tier.Partition(uint64(s.ID), number),
	})
	if err != nil || s.Places[number].Others != nil {
		return p, err
	}
	wait, cancel := context.WithTimeout(ctx, o.ReadyWait)
	defer cancel()
	err = p.WaitReady(wait)
	if err != nil && p.Failure() == nil && ctx.Err() == nil {
		o.Logger.Warn("a partition does not accept writes yet", "partition", p.Name(), "error", err)
		return p, nil
	}
	if err != nil {
		return nil, errors.Join(err, p.Close())
	}
	return p, nil
}

func (o *Opener) onRoll() {
	select {
	case o.Rolled <- struct{}{}:
	default: // maintenance is due already
	}
}

func partitionConfig(c metadata.TopicConfig, t *metadata.Topic) partition.Config {
	flush := log.FlushFsync
	if c.Flush == metadata.FlushRelaxed {
		flush = log.FlushRelaxed
	}
	p := partition.Config{
		SegmentBytes: c.SegmentBytes, Flush: flush, RetentionBytes: c.RetentionBytes, RetentionAge: c.Retention,
		Compact: c.Cleanup != metadata.CleanupDelete, DirtyRatio: c.DirtyRatio,
		TombstoneAge: c.TombstoneRetention, CompactAfter: c.CompactionLag, SegmentAge: c.SegmentAge,
		AppendTime: c.TimestampType == "LogAppendTime", Restoring: t.Restoring != "",
	}
	if t.Link != nil {
		p.Link = t.Link.Name
	}
	if p.Tiering.Discards = !c.Tiering.Enabled && c.Tiering.DeleteOnDisable; c.Tiering.Enabled {
		age, bytes := c.LocalRetention()
		p.Tiering = partition.Tiering{Uploads: !c.Tiering.CopyDisabled, LocalAge: max(age, 0), LocalBytes: max(bytes, 0)}
	}
	// Age counts from a record's arrival, so the whole history that a failback refills would stay on the disk.
	if p.Restoring && t.Link.FailingBack() && p.Tiering.LocalAge > 0 {
		p.Tiering.LocalBytes = 1
	}
	if p.Compact {
		p.CompactWithin = c.MaxCompactionLag
	}
	// A link moves the log start offset with the source's. The same limits would delete more here, because segments differ.
	follows := t.Link != nil && !t.Link.KeepsRecords
	if c.Cleanup == metadata.CleanupCompact || p.Restoring || follows || t.Link.FailingBack() || t.Promotion.SuspendsRetention() {
		p.RetentionBytes, p.RetentionAge = metadata.Unlimited, metadata.Unlimited
	}
	return p
}

// remove deletes a topic's partitions and then everything that is left of the topic, damaged files too. It
// may be called again after a failure.
func (o *Opener) remove(s *catalog.TopicState) error {
	var errs []error
	for i := range s.Places {
		if p := s.Places[i].Replica; p != nil {
			errs = append(errs, p.Delete())
		}
		errs = append(errs, o.Stable.DeleteGroup(datadir.GroupName(uint64(s.ID), int32(i))))
	}
	s.Write.Clear() // not before: no record may pass unchecked
	return errors.Join(append(errs, o.Dir.RemoveTopic(s.DirTopic()))...)
}
