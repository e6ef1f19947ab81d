package reconcile

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/broker/internal/lease"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/stream/derive"
	"github.com/wasmill/wasmill/core/stream/transform"
	"github.com/wasmill/wasmill/core/task/backoff"
)

// Reconciler makes the broker serve what the metadata says: it opens and removes partitions, loads pipelines
// and starts and stops derivations. What it does at a time is a pass: it covers what has changed since the
// last one, and what the last one could not do.
//
// All passes are made by one goroutine, run, one after the other (the first by Open, before it). So nothing
// that a pass does is under a lock, however long partitions take to open and derivations to stop: requests read the
// catalog, and those who change the metadata wait on a channel as long as their context lasts. Pipelines load in the
// background, and a later pass installs them. Until then the previous version serves, as long as its permit lasts.
type Reconciler struct {
	Meta        watched
	Catalog     *catalog.Catalog
	Opener      *Opener
	Loader      *transform.Loader
	Lease       *lease.Lease
	Derivations *derive.Manager
	Logger      *slog.Logger
	Lifetime    context.Context // of the broker: derivations run as long
	Joined      bool            // others have founded the cluster
	current     func() bool     // whether the metadata was the newest at some time since the start; nil: it always is
	Opened      func()          // is called when there may be partitions that no broker leads yet
	Retries     backoff.Backoff // of what could not be done

	requests chan chan Failures     // run answers each with the outcome of a pass that began after it
	Rebuilds chan catalog.ReplicaID // damaged replicas that run is to replace by empty ones
	loads    *loads
	ended    chan struct{} // closed when run has returned

	// Of the goroutine that makes passes, alone:
	applied      *metadata.Image       // what the last pass was made with
	unreconciled metadata.Changes      // what it could not do
	leaving      []*catalog.TopicState // deleted topics whose files could not be removed
	departing    []departure           // replicas that are to be deleted here, as others have them
	rebuilding   catalog.ReplicaID     // of rebuilds, during its pass; else zero
}

// NewReconciler completes a reconciler that has applied nothing yet.
func NewReconciler(r Reconciler) *Reconciler {
	r.requests, r.Rebuilds, r.ended = make(chan chan Failures), make(chan catalog.ReplicaID), make(chan struct{})
	r.applied, r.loads = metadata.NewImage(), newLoads(r.Lifetime, r.Loader)
	return &r
}

// NewRetries spaces the attempts at failed background work, from one second up to limit.
func NewRetries(limit time.Duration) backoff.Backoff { return backoff.New(time.Second, limit) }

// watched is the metadata as the reconciler sees it.
type watched interface {
	// Image is the newest.
	Image() *metadata.Image
	// WaitChange waits for an image that differs from since in something that is served.
	WaitChange(ctx context.Context, since *metadata.Image) (*metadata.Image, metadata.Changes, error)
	// Refresh waits until Image has everything that was acknowledged before the call.
	Refresh(ctx context.Context) error
}

// Failures are the topics that a pass could not bring to what the metadata says, with why.
type Failures map[string]error

// Joined is all failures in one error, nil when there are none.
func (f Failures) Joined() error {
	var errs []error
	for name, err := range f {
		errs = append(errs, fmt.Errorf("topic %q: %w", name, err))
	}
	return errors.Join(errs...)
}

// Run makes passes until the lifetime ends: when they are asked for, and by itself, less and less often, while
// something could not be done: there may be space now, or a file may be readable again.
func (r *Reconciler) Run() {
	defer close(r.ended)
	defer r.loads.close()
	for {
		again, stop := r.nextRetry()
		select {
		case <-r.Lifetime.Done():
			stop()
			return
		case first := <-r.requests:
			waiting := append([]chan Failures{first}, r.queued()...)
			outcome := r.pass(r.Lifetime)
			for _, w := range waiting {
				w <- outcome
			}
			r.depart(r.Lifetime)
		case r.rebuilding = <-r.Rebuilds:
			r.unreconciled.Topics = append(r.unreconciled.Topics, r.rebuilding.Topic)
			r.pass(r.Lifetime)
			r.rebuilding = catalog.ReplicaID{}
		case <-r.loads.finished:
			r.pass(r.Lifetime)
		case <-again:
			r.Retries.Next() // or reset, when it does not
			r.pass(r.Lifetime)
			r.depart(r.Lifetime)
		}
		stop()
	}
}

// nextRetry is when a pass is due although nobody asks for one; never when the last one left nothing undone.
func (r *Reconciler) nextRetry() (due <-chan time.Time, stop func()) {
	if r.unreconciled.Empty() && len(r.leaving) == 0 && len(r.departing) == 0 {
		r.Retries.Reset()
		return nil, func() {}
	}
	timer := time.NewTimer(r.Retries.Delay())
	return timer.C, func() { timer.Stop() }
}

// queued takes the requests that wait meanwhile, so that one pass answers them all.
func (r *Reconciler) queued() (waiting []chan Failures) {
	for {
		select {
		case w := <-r.requests:
			waiting = append(waiting, w)
		default:
			return waiting
		}
	}
}

// Reconcile waits for a pass over the metadata as it is now, or newer. The error is that ctx or the broker
// ended before; the pass is made, or was, all the same.
func (r *Reconciler) Reconcile(ctx context.Context) (Failures, error) {
	done := make(chan Failures, 1)
	select {
	case r.requests <- done:
	case <-ctx.Done():
		return nil, ctx.Err()
	case <-r.ended:
		return nil, context.Canceled
	}
	select {
	case outcome := <-done:
		return outcome, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// Retry waits for a pass, which tries again what could not be done. The pass logs what fails; an error is the
// broker's end.
func (r *Reconciler) Retry() { _, _ = r.Reconcile(r.Lifetime) }

// WatchMetadata follows every change of the metadata, whoever made it, until the lifetime ends.
func (r *Reconciler) WatchMetadata() {
	image := r.Meta.Image()
	for {
		next, _, err := r.Meta.WaitChange(r.Lifetime, image)
		if err != nil {
			return
		}
		image = next
		r.Retry()
	}
}

// pass brings the broker to the newest image, as far as that succeeds. What is new or changed in a topic shows
// at once; new topics, and what is gone, with the new table.
func (r *Reconciler) pass(ctx context.Context) Failures {
	defer r.loads.settle()
	image := r.Meta.Image()
	if r.Joined && image.Broker(string(r.Opener.ID)) == nil {
		return Failures{} // the image is one from before this broker was there: it would found what others have
	}
	todo := merge(metadata.Diff(r.applied, image), r.unreconciled)
	if len(todo.Brokers) > 0 { // places name the addresses of brokers
		for _, t := range image.Topics() {
			todo.Topics = append(todo.Topics, t.Name)
		}
		todo = merge(todo, metadata.Changes{})
	}
	r.sweep(image)
	r.applied, r.unreconciled = image, metadata.Changes{}
	failed := Failures{}
	if todo.Empty() && len(r.leaving) == 0 && len(r.departing) == 0 {
		return failed
	}
	old := r.Catalog.Table()
	next := new(*old)
	held := r.changedHolds(old, todo.Topics)
	r.topics(ctx, next, todo.Topics, image, failed)
	for _, name := range todo.Pipelines {
		r.pipeline(next, name, image)
	}
	r.permitHeld(held)
	for _, name := range todo.Views {
		r.view(next, name, image)
	}
	r.Catalog.Newest.Store(next)
	r.retire(old, next)
	r.derive(todo, image) // before topics go: derivations from and into them end first
	r.withdraw()
	r.remove(ctx, failed)
	r.report(ctx, failed)
	return failed
}

// topics takes over the configurations of topics and opens the partitions that they lack. Those of all of them are
// opened side by side: each waits for the disk a dozen times, and what several wait for is made durable at once.
func (r *Reconciler) topics(ctx context.Context, next *catalog.Table, names []string, image *metadata.Image, failed Failures) {
	var states []*catalog.TopicState
	for _, name := range names {
		s, err := r.topic(next, name, image)
		if err != nil {
			failed[name] = err
		}
		if s != nil {
			states = append(states, s)
		}
	}
	r.Opener.openMissing(ctx, states)
	for _, s := range states {
		if err := errors.Join(failed[s.Name], s.Failure()); err != nil {
			failed[s.Name] = err
		}
		if slices.ContainsFunc(s.Places, func(at catalog.Place) bool { return at.Damage != nil && at.Files.Watched() }) {
			r.unreconciled.Topics = append(r.unreconciled.Topics, s.Name)
		}
		s.State.Store(s)
	}
	r.Opened()
}

// topic is the next state of a topic, in which partitions may be missing; nil when there is none. The error is about
// its configuration.
func (r *Reconciler) topic(next *catalog.Table, name string, image *metadata.Image) (*catalog.TopicState, error) {
	m, t := image.Topic(name), next.Topics.Get(name)
	if t != nil && (m == nil || m.ID != t.ID) {
		r.leaving = append(r.leaving, t.Now())
		next.Topics = next.Topics.Without(name)
		t = nil
	}
	if m == nil {
		return nil, nil
	}
	config, err := metadata.ParseExtendedConfig(m.Config)
	if err != nil {
		return nil, err
	}
	if t == nil {
		t = catalog.NewTopic(m)
		if image.Pipeline(name) == nil {
			r.permitWrites(t, image.Version())
		} else {
			t.Permits.Replace(r.loadingPermit(name)) // it never takes records without its pipeline
		}
		next.Topics = next.Topics.With(name, t)
	}
	s := &catalog.TopicState{Topic: t, Meta: m, Config: config, Places: make([]catalog.Place, m.Partitions)}
	r.locate(s, t.Now(), image)
	var errs []error
	for _, p := range s.Replicas {
		errs = append(errs, p.Reconfigure(partitionConfig(config, m)))
	}
	return s, errors.Join(errs...)
}

// derive starts, replaces and stops derivations if any of them, or any of their sources, has changed.
func (r *Reconciler) derive(todo metadata.Changes, image *metadata.Image) {
	changed := func(topic string) bool {
		_, found := slices.BinarySearch(todo.Topics, topic)
		return found
	}
	if len(todo.Derivations) == 0 && !image.Derived(changed) {
		return
	}
	all := image.Running()
	if r.current != nil && !r.current() { // others may have replaced or deleted them
		for _, m := range all {
			r.unreconciled.Derivations = append(r.unreconciled.Derivations, m.Name)
		}
		return
	}
	specs := make([]derive.Spec, 0, len(all))
	for _, m := range metadata.StepsOf(all) {
		specs = append(specs, r.derivation(m))
	}
	if !r.Derivations.Reconcile(r.Lifetime, specs) {
		for _, m := range all { // the manager finds out which ones do not run
			r.unreconciled.Derivations = append(r.unreconciled.Derivations, m.Name)
		}
	}
}

// derivation is a derivation with the partitions of its source that are here.
func (r *Reconciler) derivation(m *metadata.Derivation) derive.Spec {
	if m.Rests() != m.Paused {
		m = new(*m)
		m.Paused = true
	}
	spec := derive.Spec{Derivation: m}
	t := r.Catalog.Table().Topics.Get(m.Topic)
	if t == nil {
		return spec
	}
	s := t.Now()
	spec.Partitions = s.Meta.Partitions
	for i := range s.Places {
		if s.Places[i].Away() {
			continue // its leader derives from it
		}
		at := derive.SourceAt{Number: int32(i)}
		if p, err := s.Places[i].ToRead(); err != nil {
			at.Err = err
		} else {
			at.Source = p
		}
		spec.Sources = append(spec.Sources, at)
	}
	return spec
}

// remove deletes what is left of topics that are gone, and tries again where that failed before. Who deleted a
// topic learns that its files are not gone yet; who has made another of that name since is not concerned.
func (r *Reconciler) remove(ctx context.Context, failed Failures) {
	r.leaving = slices.DeleteFunc(r.leaving, func(s *catalog.TopicState) bool {
		err := r.Opener.remove(s)
		switch {
		case err == nil:
			return true
		case r.Catalog.Table().Topics.Get(s.Name) == nil:
			failed[s.Name] = err
		case ctx.Err() == nil:
			r.Logger.Error("cannot remove the files of a deleted topic; retrying", "topic", s.Name, "id", s.ID, "error", err)
		}
		return false
	})
}

// merge is what is in one of the two, or in both.
func merge(a, b metadata.Changes) metadata.Changes {
	union := func(a, b []string) []string {
		all := slices.Concat(a, b)
		slices.Sort(all)
		return slices.Compact(all)
	}
	return metadata.Changes{
		Cluster: a.Cluster || b.Cluster, Topics: union(a.Topics, b.Topics), Modules: union(a.Modules, b.Modules),
		Pipelines: union(a.Pipelines, b.Pipelines), Views: union(a.Views, b.Views),
		Derivations: union(a.Derivations, b.Derivations), Brokers: union(a.Brokers, b.Brokers),
	}
}

// report logs what failed, and notes what the next pass tries again.
func (r *Reconciler) report(ctx context.Context, failed Failures) {
	for name, err := range failed {
		r.unreconciled.Topics = append(r.unreconciled.Topics, name)
		if ctx.Err() == nil {
			r.Logger.Error("cannot apply a topic's metadata yet; retrying", "topic", name, "error", err)
		}
	}
}
