package controller

import (
	"context"
	"errors"
	"fmt"
	"path"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/storage/replica"
	"github.com/wasmill/wasmill/raftstore/boltlog"
	"github.com/wasmill/wasmill/raftstore/snapshot"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

// retainedSnapshots is two, so that one damaged snapshot costs nothing: the log reaches back to the older
// one.
const retainedSnapshots = 2

// Controller is this broker's replica of the metadata group. Safe for concurrent use.
type Controller struct {
	options   Options
	machine   *machine
	replica   *replica.Replica
	log       syncedLog
	snapshots *snapshot.Store
	close     func() error
	patience  time.Duration // of atLeader

	format     *Format
	departures *departures
	elected    atomic.Pointer[time.Time] // nil unless this broker leads and is ready

	ready chan struct{}      // has an element when this broker has begun to lead
	life  context.Context    // ends when the controller closes
	end   context.CancelFunc // ends it
	tasks sync.WaitGroup     // the goroutines that take snapshots and change members
}

// syncedLog is a Bolt log as a replica wants it: its entries are durable when StoreLogs returns.
type syncedLog struct{ *boltlog.Log }

// Sync has nothing to do.
func (syncedLog) Sync() error { return nil }

// Open opens or makes the group's files and starts it. It does not wait for a leader: see WaitReady.
func Open(o Options) (*Controller, error) {
	if err := o.Validate(); err != nil {
		return nil, err
	}
	o = o.withDefaults()
	c := &Controller{options: o, machine: newMachine(o.SnapshotEvery), patience: leaderPatience, ready: make(chan struct{}, 1), departures: newDepartures()}
	c.format = newFormat(c)
	c.life, c.end = context.WithCancel(context.Background())
	c.close = sync.OnceValue(c.shutdown)
	if err := c.open(); err != nil {
		c.end()
		return nil, fmt.Errorf("open metadata %s: %w", o.Dir, err)
	}
	c.tasks.Go(c.runSnapshots)
	c.tasks.Go(c.runMembers)
	eraser := secretEraser{machine: c.machine, log: c.log.Log, snapshots: c.snapshots, propose: c.Propose, logger: o.Logger}
	c.tasks.Go(func() { eraser.run(c.life) })
	return c, nil
}

func (c *Controller) open() (err error) {
	o := c.options
	c.replica, err = replica.New(replica.Options{
		Name: "the metadata", Group: GroupName, ID: o.ID, Transport: o.Transport, Machine: c.machine, Join: o.Join, ApplyAlone: true,
		Logger: o.Logger, OnChange: c.noteState, Timing: o.Timing,
	})
	if err != nil {
		return err
	}
	if err := vfs.MkdirAllSynced(o.FS, o.Dir); err != nil {
		return err
	}
	if c.log.Log, err = boltlog.Open(o.FS, path.Join(o.Dir, "log.db"), c.replica.Fail); err != nil {
		return err
	}
	c.snapshots, err = snapshot.Open(o.FS, path.Join(o.Dir, "snapshots"),
		snapshot.Options{Retain: retainedSnapshots, Logger: o.Logger})
	if err == nil {
		err = c.replica.Start(replica.Stores{Log: c.log, Stable: o.Stable, Snapshots: c.snapshots})
	}
	if err != nil {
		return errors.Join(err, c.log.Close())
	}
	return nil
}

// Complete reports whether the image had, when Open returned, every command that was ever acknowledged. That of a
// broker which is alone has, as it needs nobody to know what is committed.
func (c *Controller) Complete() bool { return c.replica.Complete() }

// WaitReady waits until this broker leads the group and its image holds every command that was ever
// acknowledged.
func (c *Controller) WaitReady(ctx context.Context) error { return c.replica.WaitReady(ctx) }

// Leader is the broker that leads the group, as far as this one knows; empty while none is known.
func (c *Controller) Leader() raft.ServerID { return c.replica.Leader() }

// LeadsSince returns when this broker's current leadership of the group became ready, if it leads.
func (c *Controller) LeadsSince() (since time.Time, leads bool) {
	if at := c.elected.Load(); at != nil {
		return *at, true
	}
	return time.Time{}, false
}

func (c *Controller) noteState(s replica.State) {
	if s == replica.Ready {
		c.elected.Store(new(time.Now()))
	} else {
		c.elected.Store(nil)
	}
	c.onChange(s)
}

// Image is the newest state, never nil. It costs one atomic load.
func (c *Controller) Image() *metadata.Image { return c.machine.image.Load() }

// WaitVersion waits until the image's version is above after. The error is the context's.
func (c *Controller) WaitVersion(ctx context.Context, after uint64) (*metadata.Image, error) {
	return c.machine.waitVersion(ctx, after)
}

// WaitChange waits until the newest image differs from since in more than producer ids, and returns it
// with what differs. Nothing is missed, however many commands there were meanwhile. The error is the
// context's.
func (c *Controller) WaitChange(ctx context.Context, since *metadata.Image) (*metadata.Image, metadata.Changes, error) {
	seen := since
	for {
		image, err := c.machine.waitVersion(ctx, seen.Version())
		if err != nil {
			return nil, metadata.Changes{}, err
		}
		if changes := metadata.Diff(since, image); !changes.Empty() {
			return image, changes, nil
		}
		seen = image
	}
}

// Close hands the leadership over, if this broker has it and another can, takes a snapshot, ends the group and closes its
// files. It is idempotent and waits for everything that was started. Image keeps answering.
func (c *Controller) Close() error { return c.close() }

func (c *Controller) shutdown() error {
	c.end()
	c.handOver()
	err := c.replica.Close()
	c.tasks.Wait()
	return errors.Join(err, c.trimLog(), c.log.Close())
}
