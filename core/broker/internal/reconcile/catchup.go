package reconcile

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/broker/internal/lease"
	"github.com/wasmill/wasmill/core/broker/internal/remote"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/wasm/abi"
)

// What one broker has answered to a client holds at all others. Who changes the metadata waits until every broker serves
// the change, as far as it can be reached. A request that is sent on says by which version it was made. And a broker that
// does not know what a client names looks whether it is new before it refuses.

const (
	// catchUpWait bounds the wait for metadata that another broker has already.
	catchUpWait = 5 * time.Second
	// refreshes is how many requests look for newer metadata at a time: those of a client that makes up names must not keep
	// the broker that leads the metadata busy.
	refreshes = 4
)

// Freshness keeps this broker up with what the others know. Safe for concurrent use.
type Freshness struct {
	Meta       upToDate
	Catalog    *catalog.Catalog
	Reconciler *Reconciler
	Lease      *lease.Lease
	Leaders    *remote.Leaders
	Others     func() []raft.ServerID // all brokers but this one
	turns      chan struct{}          // has an element for each refresh under way
	current    chan struct{}          // closed when this broker serves what was the newest after its start
	// Everywhere is the newest metadata of which confirm has found that all other brokers serve it, or what is newer; nil
	// for none.
	Everywhere atomic.Pointer[metadata.Image]
}

// NewFreshness completes f, whose dependencies must be set. alone means that no other broker changes the metadata.
func NewFreshness(f *Freshness, alone bool) *Freshness {
	f.turns, f.current = make(chan struct{}, refreshes), make(chan struct{})
	if alone {
		close(f.current)
	}
	f.Reconciler.current = f.IsCurrent
	return f
}

// upToDate is the metadata, and how to get what is new.
type upToDate interface {
	Image() *metadata.Image
	// WaitVersion waits until the image's version is above after.
	WaitVersion(ctx context.Context, after uint64) (*metadata.Image, error)
	// Refresh waits until the image has everything that any broker had before the call.
	Refresh(ctx context.Context) error
}

// Start gets and serves the newest metadata after a start, when the broker may have been away for long.
func (f *Freshness) Start(ctx context.Context) {
	for retries := remote.LeaderBackoff(); f.Refresh(ctx) != nil || f.ServeAll(ctx) != nil; {
		retries.Wait(ctx.Done())
		if ctx.Err() != nil {
			return
		}
	}
	f.Lease.Renew(ctx)
	close(f.current)
	_ = f.ServeAll(ctx) // derivations have waited for this; an error is the broker's end
}

func (f *Freshness) IsCurrent() bool {
	select {
	case <-f.current:
		return true
	default:
		return false
	}
}

// AwaitCurrent keeps records out of a broker that has just been started, until it has the newest metadata: their topic may
// have got a pipeline that it does not know of. The error is NOT_LEADER_OR_FOLLOWER.
func (f *Freshness) AwaitCurrent(ctx context.Context) error {
	if f.IsCurrent() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, catchUpWait)
	defer cancel()
	select {
	case <-f.current:
		return nil
	case <-ctx.Done():
		return behind(ctx.Err())
	}
}

// CatchUp returns when this broker serves a topic or a view as a version of the metadata says, or a later one.
func (f *Freshness) CatchUp(ctx context.Context, version uint64, name string) error {
	image := f.Meta.Image()
	if image.Version() >= version && f.Catalog.Table().Shows(image, name) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, catchUpWait)
	defer cancel()
	if err := f.Await(ctx, version); err != nil {
		return err
	}
	return f.serve(ctx, name)
}

// Await waits for a version of the metadata.
func (f *Freshness) Await(ctx context.Context, version uint64) error {
	if f.Meta.Image().Version() >= version {
		return nil
	}
	if _, err := f.Meta.WaitVersion(ctx, version-1); err != nil {
		return behind(err)
	}
	return nil
}

// serve waits until a topic or a view is served as the newest image says. Writes wait for a topic's pipeline themselves.
func (f *Freshness) serve(ctx context.Context, name string) error {
	if f.Catalog.Table().Shows(f.Meta.Image(), name) {
		return nil
	}
	return f.Load(ctx, Subject{abi.PlaceView, name})
}

// Load waits for a pass, and for the pipeline of s if that is loading.
func (f *Freshness) Load(ctx context.Context, s Subject) error {
	if err := f.ServeAll(ctx); err != nil {
		return err
	}
	if err := f.Reconciler.AwaitLoaded(ctx, s); err != nil {
		return behind(err)
	}
	return nil
}

func (f *Freshness) ServeAll(ctx context.Context) error {
	if _, err := f.Reconciler.Reconcile(ctx); err != nil {
		return behind(err)
	}
	return nil
}

func behind(err error) error {
	return errcode.New(errcode.NotLeaderOrFollower, "this broker has not received the latest metadata yet; retry: %w", err)
}

// MayKnow reports whether a request that failed with err is to be tried again, as this broker knows more of a topic or a
// view than before: an unknown topic may be new, and a read-only one may have been promoted. If the newest metadata is
// unavailable, err is replaced with that failure.
func (f *Freshness) MayKnow(ctx context.Context, err *error, name string) bool {
	if *err == nil || f.Leaders.Peers == nil {
		return false
	}
	if !errcode.Is(*err, errcode.UnknownTopicOrPartition) && !errcode.Is(*err, errcode.TopicReadOnly) {
		return false
	}
	unsure := f.Refresh(ctx)
	if unsure == nil {
		unsure = f.serve(ctx, name)
	}
	if unsure != nil {
		*err = unsure
	}
	return unsure == nil
}

// Writable is Catalog.Writable, for which a miss or a link counts only in the newest metadata.
func (f *Freshness) Writable(ctx context.Context, name string) (*catalog.TopicState, error) {
	t, err := f.Catalog.Writable(name)
	if f.MayKnow(ctx, &err, name) {
		return f.Catalog.Writable(name)
	}
	return t, err
}

// Refresh gets the newest metadata. The error is NOT_LEADER_OR_FOLLOWER if that cannot be had.
func (f *Freshness) Refresh(ctx context.Context) error {
	if f.Leaders.Peers == nil {
		return nil // nobody else makes any
	}
	ctx, cancel := context.WithTimeout(ctx, catchUpWait)
	defer cancel()
	select {
	case f.turns <- struct{}{}:
	case <-ctx.Done():
		return behind(ctx.Err())
	}
	defer func() { <-f.turns }()
	if err := f.Meta.Refresh(ctx); err != nil {
		return behind(err)
	}
	return nil
}

// LookUp finds a resource in the metadata, or returns nil. A broker that has just started or lags may not know a recent
// resource, so a miss counts only in the newest metadata.
func LookUp[T any](ctx context.Context, f *Freshness, find func(*metadata.Image) *T) (*T, error) {
	if found := find(f.Meta.Image()); found != nil {
		return found, nil
	}
	if err := f.Refresh(ctx); err != nil {
		return nil, err
	}
	return find(f.Meta.Image()), nil
}

// Recheck returns the refusal of a check only if the check repeats it on the newest metadata.
func (f *Freshness) Recheck(ctx context.Context, check func(*metadata.Image) error) error {
	if err := check(f.Meta.Image()); err == nil || f.Leaders.Peers == nil {
		return err
	}
	if err := f.Refresh(ctx); err != nil {
		return err
	}
	return check(f.Meta.Image())
}

// spread begins to wait until the other brokers serve what this one's metadata says now. done returns when they do, and
// whether all of them do: one that cannot be reached, or takes long, is not waited for.
func (f *Freshness) spread(ctx context.Context) (done func() (all bool)) {
	if f.Leaders.Peers == nil {
		return func() bool { return true }
	}
	ctx, cancel := context.WithTimeout(ctx, catchUpWait)
	c := change{Version: f.Meta.Image().Version(), Pass: true}
	var wait sync.WaitGroup
	var missing atomic.Bool
	for _, id := range f.Others() {
		wait.Go(func() {
			// An error is that of a broker which follows by itself, as soon as it can.
			if f.ask(ctx, id, c) != nil {
				missing.Store(true)
			}
		})
	}
	return func() bool {
		wait.Wait()
		cancel()
		return !missing.Load()
	}
}

// Confirm finds out whether all brokers serve what this one's metadata says now: then everywhere has it.
func (f *Freshness) Confirm(ctx context.Context) {
	image := f.Meta.Image()
	if image != f.Everywhere.Load() && f.spread(ctx)() {
		f.Everywhere.Store(image)
	}
}
