package controller

import (
	"context"
	"sync/atomic"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
)

// Format raises the cluster's format version. A broker stops at an agree_version entry that it does not support, even if
// the state machine refuses that entry. So every refusal must precede the log. It is safe for concurrent use.
type Format struct {
	c    *Controller
	hold atomic.Int64
	// turn has an element while a broker registers or the version is raised, so that an older broker cannot register
	// between the check and the entry.
	turn chan struct{}
}

func newFormat(c *Controller) *Format {
	f := &Format{c: c, turn: make(chan struct{}, 1)}
	f.hold.Store(int64(c.options.HoldVersion))
	return f
}

// Format returns the part of the controller that manages the format version.
func (c *Controller) Format() *Format { return c.format }

// Limit returns the highest format version that this broker accepts, which is the one that it registers.
func (f *Format) Limit() int { return f.limitIn(f.c.Image()) }

func (f *Format) limitIn(image *metadata.Image) int {
	if hold := int(f.hold.Load()); hold > 0 {
		return min(max(hold, image.AgreedVersion()), metadata.KnownVersion)
	}
	return metadata.KnownVersion
}

// Release ends the effect of Options.HoldVersion.
func (f *Format) Release() { f.hold.Store(0) }

// Raise raises the format version to the highest that all brokers have registered. It fails if that is below the floor.
func (f *Format) Raise(ctx context.Context) error {
	image := f.c.Image()
	version := f.limitIn(image)
	for _, b := range image.Brokers() {
		version = min(version, b.Knows)
	}
	if version >= metadata.FloorVersion && version > image.AgreedVersion() {
		if _, err := f.c.Propose(ctx, metadata.AgreeVersion{Version: version}); err != nil {
			return err
		}
	}
	return f.CheckFloor()
}

// CheckFloor returns NOT_LEADER_OR_FOLLOWER while this broker must not serve, because its image is below metadata.FloorVersion.
func (f *Format) CheckFloor() error {
	image := f.c.Image()
	if image.AgreedVersion() >= metadata.FloorVersion {
		return nil
	}
	for _, b := range image.Brokers() {
		if b.Knows < metadata.FloorVersion && b.ID != string(f.c.options.ID) {
			return errcode.New(errcode.NotLeaderOrFollower, "this release needs format version %d, but broker %s supports or holds version %d: "+
				"start all brokers with this release, or complete the upgrade to the previous release first",
				metadata.FloorVersion, b.ID, b.Knows)
		}
	}
	return errcode.New(errcode.NotLeaderOrFollower, "the broker is raising the format version from %d; retry", image.AgreedVersion())
}

// neededBy returns the format version that the cluster has after a command.
func neededBy(command metadata.Command) int {
	if agree, ok := command.(metadata.AgreeVersion); ok {
		return agree.Version
	}
	return metadata.Needs(command)
}

// check returns the refusal of a command that needs a higher format version than the current one.
func (f *Format) check(command metadata.Command) error {
	image, needs := f.c.Image(), neededBy(command)
	if needs <= image.AgreedVersion() {
		return nil
	}
	if limit := f.limitIn(image); limit < min(needs, metadata.KnownVersion) {
		return errcode.New(errcode.UnsupportedVersion, "the request needs format version %d, but broker %s holds the cluster at version %d: "+
			"finalize the upgrade, then retry", needs, f.c.options.ID, limit)
	}
	at := f.c.options.Now()
	image, _, err := metadata.Apply(image, metadata.Entry{At: at, Command: metadata.AgreeVersion{Version: needs}})
	if err == nil {
		_, _, err = metadata.Apply(image, metadata.Entry{At: at, Command: command})
	}
	return err
}

// checkCurrent is check, but repeats a refusal on the newest image. A broker calls it before it forwards a command,
// because a leader of an earlier release could not name the remedy.
func (f *Format) checkCurrent(ctx context.Context, command metadata.Command) error {
	if f.check(command) == nil {
		return nil
	}
	if err := f.c.Refresh(ctx); err != nil {
		return err
	}
	return f.check(command)
}

// raiseFor raises the format version at the leader, if a command needs that and would then succeed. Brokers of the
// previous release rely on it.
func (f *Format) raiseFor(ctx context.Context, command metadata.Command) error {
	c, image, needs := f.c, f.c.Image(), neededBy(command)
	if needs <= image.AgreedVersion() {
		return nil
	}
	registered := len(image.Brokers()) > 0
	if members := c.replica.Members(); len(members) != 1 && !registered { // their versions are unknown
		return errcode.New(errcode.UnsupportedVersion,
			"metadata command %s needs version %d of the cluster, and its %d brokers have agreed on version %d: upgrade all of them, then retry",
			metadata.Kind(command), needs, len(members), image.AgreedVersion())
	}
	if f.check(command) != nil { // the leader's image may be outdated
		if err := c.replica.ReadBarrier(ctx, "check the format version"); err != nil {
			return err
		}
		if err := f.check(command); err != nil {
			return err
		}
	}
	done, err := f.takeTurn(ctx)
	if err != nil {
		return err
	}
	defer done()
	if registered {
		// A registration whose caller gave up may still be in the log. This entry changes nothing, and is applied after it.
		if _, err := c.execute(ctx, metadata.AgreeVersion{Version: image.AgreedVersion()}); err != nil {
			return err
		}
	}
	if err := f.check(command); err != nil {
		return err
	}
	_, err = c.execute(ctx, metadata.AgreeVersion{Version: needs})
	return err
}

func (f *Format) takeTurn(ctx context.Context) (done func(), _ error) {
	select {
	case f.turn <- struct{}{}:
		return func() { <-f.turn }, nil
	case <-ctx.Done():
		return nil, errcode.New(errcode.RequestTimedOut, "wait for a change of the brokers or the format version: %w", ctx.Err())
	}
}
