package reconcile

import (
	"context"
	"sync"

	"github.com/wasmill/wasmill/core/stream/transform"
	"github.com/wasmill/wasmill/wasm/abi"
)

// loadParallelism bounds the pipelines that load at the same time.
const loadParallelism = 16

// Subject names a topic's write pipeline, a view or a derivation.
type Subject struct {
	Place abi.Place `json:"place"`
	Name  string    `json:"name"`
}

// loadKey tells the steps of a derivation apart.
type loadKey struct {
	Subject
	id    uint64 // of a derivation, whose copy has the same name
	tail  bool
	input string // the topic of a head, if there are several
}

func keyOf(spec transform.Spec) loadKey {
	key := loadKey{Subject: Subject{spec.Place, spec.Name}, id: spec.DerivationID, tail: spec.Tail}
	if len(spec.Inputs) > 0 {
		key.input = spec.Topic
	}
	return key
}

// loads loads pipelines outside the reconciler's passes, because a module can take seconds to compile and start. Passes
// call take and settle; await is safe for concurrent use.
type loads struct {
	loader   *transform.Loader
	lifetime context.Context
	turns    chan struct{} // has an element for each running load
	finished chan struct{} // has an element when a pass has something to install
	running  sync.WaitGroup

	mu      sync.Mutex // guards the fields below, and those of each load
	all     map[loadKey]*load
	changed chan struct{} // closed and replaced when a load may have stopped being busy
}

// load is the loading of one version, with its retries.
type load struct {
	version uint64
	cancel  context.CancelFunc  // nil unless an attempt is running
	loaded  *transform.Pipeline // until a pass takes it
	err     error               // of the last attempt
	retried bool                // an attempt has failed
	news    bool                // the catalog does not have the outcome yet
	asked   bool                // by the current pass
	taken   bool                // the current pass has the outcome
}

func newLoads(lifetime context.Context, loader *transform.Loader) *loads {
	return &loads{
		loader: loader, lifetime: lifetime, turns: make(chan struct{}, loadParallelism), finished: make(chan struct{}, 1),
		all: map[loadKey]*load{}, changed: make(chan struct{}),
	}
}

// take returns the pipeline of spec, or nil during the first attempt to load it. After a failure it returns a pipeline
// with the error and retries in the background. Each pass must ask again until it gets a working pipeline.
func (ls *loads) take(spec transform.Spec) *transform.Pipeline {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	subject := keyOf(spec)
	l := ls.all[subject]
	if l == nil || l.version != spec.Version {
		ls.dropLocked(subject)
		l = &load{version: spec.Version}
		ls.all[subject] = l
	}
	l.asked, l.taken = true, l.news
	if p := l.loaded; p != nil {
		l.loaded = nil
		return p
	}
	if l.cancel == nil && !l.news {
		ls.startLocked(l, spec)
	}
	if l.err == nil {
		return nil
	}
	return spec.Unloaded(l.err)
}

func (ls *loads) startLocked(l *load, spec transform.Spec) {
	ctx, cancel := context.WithCancel(ls.lifetime)
	l.cancel, l.retried = cancel, l.err != nil
	ls.running.Go(func() {
		defer cancel()
		ls.turns <- struct{}{}
		p := ls.loader.Load(ctx, spec)
		<-ls.turns
		if !ls.finish(keyOf(spec), l, p) {
			p.Release()
		}
	})
}

// finish records the outcome of an attempt, and reports whether it keeps p.
func (ls *loads) finish(subject loadKey, l *load, p *transform.Pipeline) bool {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	if ls.all[subject] != l {
		return false
	}
	// A repeated failure causes no pass: that pass would retry the other failed loads, and so on without a pause.
	l.news = p.Err() == nil || l.err == nil
	l.cancel, l.err = nil, p.Err()
	if l.err == nil {
		l.loaded = p
	}
	if l.news {
		select {
		case ls.finished <- struct{}{}:
		default: // a pass is due already
		}
	}
	ls.notifyLocked()
	return l.err == nil
}

// settle ends a pass, after it has published what it took. It drops the loads that the pass no longer asked for.
func (ls *loads) settle() {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	for subject, l := range ls.all {
		if !l.asked || l.taken && l.err == nil {
			ls.dropLocked(subject)
		}
		l.news = l.news && !l.taken
		l.asked, l.taken = false, false
	}
	ls.notifyLocked()
}

func (ls *loads) dropLocked(subject loadKey) {
	l := ls.all[subject]
	if l == nil {
		return
	}
	delete(ls.all, subject)
	if l.cancel != nil {
		l.cancel()
	}
	if l.loaded != nil {
		ls.running.Go(l.loaded.Release)
	}
}

func (ls *loads) notifyLocked() {
	close(ls.changed)
	ls.changed = make(chan struct{})
}

// await waits until busy is false for every load. The error is that ctx or the broker ended.
func (ls *loads) await(ctx context.Context, busy func(Subject, *load) bool) error {
	for {
		waiting := false
		ls.mu.Lock()
		for subject, l := range ls.all {
			waiting = waiting || busy(subject.Subject, l)
		}
		changed := ls.changed
		ls.mu.Unlock()
		if !waiting {
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return ctx.Err()
		case <-ls.lifetime.Done():
			return ls.lifetime.Err()
		}
	}
}

// pending reports that the catalog does not have the outcome of the latest attempt yet.
func (l *load) pending() bool { return l.cancel != nil || l.news }

// close cancels all loads and waits for them.
func (ls *loads) close() {
	ls.settle()
	ls.running.Wait()
}

// Pass makes the first pass, before Run. It also waits for the pipelines, so that a broker starts with all its views.
func (r *Reconciler) Pass(ctx context.Context) Failures {
	failed := r.pass(ctx)
	if r.loads.await(ctx, func(_ Subject, l *load) bool { return l.cancel != nil }) != nil {
		r.loads.close()
		return failed
	}
	select {
	case <-r.loads.finished:
		return r.pass(ctx)
	default:
		return failed
	}
}

// AwaitLoaded waits until the catalog has the outcome of the load that a pass began for s, if any.
func (r *Reconciler) AwaitLoaded(ctx context.Context, s Subject) error {
	return r.loads.await(ctx, func(of Subject, l *load) bool { return of == s && l.pending() })
}

// RetryLoads makes another attempt at the pipelines that could not be loaded, and waits for the outcome.
func (r *Reconciler) RetryLoads(ctx context.Context) error {
	retrying := func(_ Subject, l *load) bool { return l.retried && l.pending() }
	if err := r.loads.await(ctx, retrying); err != nil { // an attempt that is running may be too early
		return err
	}
	if _, err := r.Reconcile(ctx); err != nil {
		return err
	}
	return r.loads.await(ctx, retrying)
}
