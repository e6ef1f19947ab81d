package derive

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/stream/derive/internal/commit"
	"github.com/wasmill/wasmill/core/stream/derive/internal/eventtime"
	"github.com/wasmill/wasmill/core/stream/derive/internal/order"
	"github.com/wasmill/wasmill/core/stream/derive/internal/step"
	"github.com/wasmill/wasmill/core/stream/streamtime"
	"github.com/wasmill/wasmill/core/stream/transform"
	"github.com/wasmill/wasmill/wasm/state"
)

// Manager runs the derivations whose source partitions this broker leads. Reconcile and Close are its
// owner's, who calls them one after the other; the other methods are safe for concurrent use.
type Manager struct {
	options Options

	shuffleBytes int64 // order.MaxShuffleBytes, except in tests
	graph        *eventtime.Graph

	// mu covers the map and, of each derivation in it, the fields that say so; only Reconcile and Close write
	// them. It is never held while a pipeline is compiled, a partition is read or a task is waited for, so
	// that who asks for the progress does not wait for those.
	mu      sync.Mutex
	running map[uint64]*derivation // by id
}

// derivation is one version of a derivation under way.
type derivation struct {
	meta       *metadata.Derivation // guarded by Manager.mu
	pipeline   *transform.Pipeline
	partitions int32              // of the source topic when it was reconciled last; guarded by Manager.mu
	sources    []*commit.Versions // of each of them; guarded by Manager.mu
	allHere    bool               // the source is known, and no other broker leads a partition of it; guarded by Manager.mu
	tasks      []*task            // guarded by Manager.mu; by number
	absent     []SourceAt         // partitions that cannot be followed, as of the last Reconcile; guarded by Manager.mu
	cancel     func()             // ends the tasks
	ctx        context.Context    // of the tasks
	wait       sync.WaitGroup     // for the tasks
	tracker    *streamtime.Tracker

	locals map[int32]*localState    // by source partition
	counts map[int32]*outcomeCounts // likewise
}

// NewManager makes a manager that runs nothing yet.
func NewManager(o Options) *Manager {
	if o.Load == nil {
		o.Load = o.Loader.Load
	}
	m := &Manager{options: o, shuffleBytes: order.MaxShuffleBytes, running: map[uint64]*derivation{}}
	m.graph = m.newGraph()
	return m
}

// Runs reports whether tasks of a derivation may be under way.
func (m *Manager) Runs(id uint64) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.running[id] != nil
}

// Reconcile starts, replaces and stops derivations so that exactly those of specs run, until ctx ends.
// Where a derivation begins in partitions that it has not seen is settled when the call returns: what is
// produced from then on is derived. It returns false when some pipeline could not be loaded: that
// derivation does nothing until a later call succeeds.
func (m *Manager) Reconcile(ctx context.Context, specs []Spec) (complete bool) {
	complete = true
	wanted := make(map[uint64]bool, len(specs))
	for _, spec := range specs {
		wanted[spec.ID] = true
		d := m.running[spec.ID] // without mu: only this goroutine writes
		if d == nil || !runAlike(d.meta, spec.Derivation) || d.pipeline.Err() != nil {
			d = m.replace(ctx, d, spec)
		}
		if d.pipeline.Err() != nil {
			complete = false
			continue
		}
		m.follow(d, spec)
	}
	for id, d := range m.running {
		if !wanted[id] {
			d.stop()
			d.dropLocals(nil)
			m.set(id, nil)
		}
	}
	return complete
}

// runAlike reports whether the tasks of one state of a derivation also serve another.
func runAlike(a, b *metadata.Derivation) bool {
	return a.Version == b.Version && a.Paused == b.Paused && a.Held == b.Held && a.Halted == b.Halted && a.Resumed == b.Resumed &&
		len(a.StandIns) == len(b.StandIns) && a.Aligns() == b.Aligns() && a.Backfills() == b.Backfills()
}

// replace puts a new version, or one that is paused or resumed, in the place of old, which is nil if the derivation did
// not run. The new one has no tasks yet, but remembers which partitions old has seen. The pipeline is compiled while old
// still runs; old is stopped even if that fails.
func (m *Manager) replace(ctx context.Context, old *derivation, spec Spec) *derivation {
	d := &derivation{meta: spec.Derivation, partitions: -1, locals: map[int32]*localState{}, counts: map[int32]*outcomeCounts{}}
	if old != nil && old.meta.Version == spec.Version && old.pipeline.Err() == nil && old.pipeline.Acquire() {
		d.pipeline = old.pipeline
	} else {
		d.pipeline = m.options.Load(ctx, step.PipelineSpec(spec.Derivation, spec.Version))
	}
	d.ctx, d.cancel = context.WithCancel(ctx)
	d.tracker = m.graph.NewTracker(spec.Derivation)
	if old != nil && old.meta.Topic != spec.Topic { // its backfill has ended, and the offsets of that mean nothing here
		old.stop()
		old.dropLocals(nil)
	} else if old != nil {
		d.partitions, d.sources, d.allHere, d.locals, d.counts = old.partitions, old.sources, old.allHere, old.locals, old.counts
		old.stop()
		for _, t := range old.tasks {
			t.counts.reached = t.commit.Next()
		}
	}
	d.sources = m.extendVersions(d.sources, spec) // Settled must consider every partition, even if no task starts
	m.set(spec.ID, d)
	return d
}

// follow starts tasks for the partitions of the source that have none, and ends those whose replica is not here any more.
func (m *Manager) follow(d *derivation, spec Spec) {
	tasks, sources := d.remaining(spec.Sources), m.extendVersions(d.sources, spec)
	var absent []SourceAt
	for _, at := range spec.Sources {
		if slices.ContainsFunc(tasks, func(t *task) bool { return t.Number == at.Number }) {
			continue
		}
		if at.Err != nil {
			absent = append(absent, at)
			continue
		}
		t := m.newTask(d, at, sources[at.Number])
		tasks = append(tasks, t)
		ctx, cancel := context.WithCancel(d.ctx)
		t.cancel = cancel
		d.wait.Go(func() {
			defer close(t.ended)
			t.run(ctx)
		})
	}
	d.dropLocals(tasks)
	slices.SortFunc(tasks, func(a, b *task) int { return int(a.Number - b.Number) })
	m.mu.Lock()
	d.meta, d.tasks, d.absent = spec.Derivation, tasks, absent
	d.partitions = max(d.partitions, spec.Partitions) // it only grows
	d.sources, d.allHere = sources, len(spec.Sources) > 0 && len(spec.Sources) == len(sources)
	m.mu.Unlock()
	if len(spec.Retired) > 0 {
		m.options.OnSettled() // tasks may have saved their plans before they were listed
	}
}

// remaining are the tasks whose replica of the source is the one that they began with. Others end: it has moved to another
// broker, and may have come back since, as another one.
func (d *derivation) remaining(sources []SourceAt) []*task {
	return slices.DeleteFunc(slices.Clone(d.tasks), func(t *task) bool {
		if slices.ContainsFunc(sources, func(at SourceAt) bool { return at.Number == t.Number && at.Source == t.Source }) {
			return false
		}
		t.cancel()
		<-t.ended
		return true
	})
}

// added reports whether a partition was added to the source since the derivation was made: then it is new as a whole,
// whatever start_from says. Of a derivation that does not keep what its source was, the ones count as added that it
// has not seen here.
func (d *derivation) added(number int32) bool {
	if first := d.meta.SourcePartitions; first > 0 {
		return number >= first
	}
	return d.partitions >= 0 && number >= d.partitions
}

func (m *Manager) newTask(d *derivation, at SourceAt, versions *commit.Versions) *task {
	o := &m.options
	p := step.Partition{
		Meta: d.meta, Number: at.Number, Source: at.Source, Origin: step.Origin(d.meta.ID, at.Number), Pipeline: d.pipeline, Loader: o.Loader,
	}
	if p.Backfills() {
		p.Origin = step.BackfillOrigin(d.meta.ID, at.Number)
	}
	if o.Guard != nil {
		p.Guard = o.Guard(d.meta)
	}
	t := &task{
		Partition: p, options: o, logger: o.Logger.With("derivation", d.meta.Name, "partition", at.Number),
		input: topicInput{}, counts: d.countsOf(at.Number), answers: &answerLog{Partition: p, logs: o.AnswerLogs},
		status: status{begun: make(chan struct{}), ended: make(chan struct{}), calls: make(chan func(context.Context))},
	}
	t.commit = commit.NewWriter(p, redirected(p, o, commit.Options{
		Topics: o.Topics, Versions: versions, PlanOf: withoutAccount, OnSettled: o.OnSettled, Route: o.Route, Write: o.Write,
	}))
	if d.meta.IsTail() {
		t.input = &shuffleInput{Partition: p, options: o, commit: t.commit}
	}
	t.time = eventtime.NewState(t.commit, eventtime.Options{
		Graph: m.graph, Tracker: d.tracker, Table: func() *state.Table { return t.state.table }, BeforeTick: t.input.beforeTick,
	})
	t.state = &checkpointer{
		Partition: p, options: o.State, logger: t.logger, commit: t.commit, time: t.time, counts: t.counts, local: d.localOf(at.Number),
	}
	t.reruns = newReruns(p, t.commit)
	t.groups = &groupCheck{Partition: p, options: o, logger: t.logger, commit: t.commit, time: t.time, save: t.saveAndTrim}
	t.gate = order.NewGate(p, order.Options{
		Position: t.commit.Next, Time: t.time, Groups: t.groups, Budget: o.Budget, ShuffleBytes: m.shuffleBytes,
	})
	if !d.added(at.Number) {
		t.start, _ = metadata.ParseStart(d.meta.StartFrom) // the metadata has no other
	}
	t.chooseBegin(t.counts.reached)
	return t
}

// tasksOf returns the tasks of a step on this broker. Safe for concurrent use, because the slice is replaced, never changed.
func (m *Manager) tasksOf(id uint64) []*task {
	m.mu.Lock()
	defer m.mu.Unlock()
	if d := m.running[id]; d != nil {
		return d.tasks
	}
	return nil
}

// set puts a derivation into the map, or takes it out with nil.
func (m *Manager) set(id uint64, d *derivation) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if d == nil {
		delete(m.running, id)
		return
	}
	m.running[id] = d
}

// stop ends the tasks and waits for them.
func (d *derivation) stop() {
	d.cancel()
	d.wait.Wait()
	d.pipeline.Release()
}

// AwaitBegun returns when every task of a derivation has saved where it begins, or has found a saved position: a restart
// then decides nothing anew. Partitions that cannot be followed, or that other brokers lead, are not waited for.
func (m *Manager) AwaitBegun(ctx context.Context, id uint64) error {
	m.mu.Lock()
	d := m.running[id]
	var tasks []*task
	if d != nil {
		tasks = d.tasks // replaced, never changed
	}
	m.mu.Unlock()
	if d == nil {
		return nil
	}
	if err := d.pipeline.Err(); err != nil {
		return err
	}
	for _, t := range tasks {
		if err := t.awaitBegun(ctx); err != nil {
			return err
		}
	}
	return nil
}

// awaitBegun waits for a task while this broker leads its source.
func (t *task) awaitBegun(ctx context.Context) error {
	look := time.NewTicker(lookEvery)
	defer look.Stop()
	for t.Source.Leads() {
		select {
		case <-t.begun:
			return nil
		case <-look.C:
		case <-ctx.Done():
			err := ctx.Err()
			if text := t.failed.Load(); text != nil {
				err = fmt.Errorf("%w: %s", err, *text)
			}
			return fmt.Errorf("source partition %d: %w", t.Number, err)
		}
	}
	return nil
}

// lookEvery is how often it is looked whether this broker still leads a partition whose task has not begun.
const lookEvery = 100 * time.Millisecond

// Close ends all derivations and waits for them. Idempotent.
func (m *Manager) Close() {
	for _, d := range m.running { // all stop at the same time
		d.cancel()
	}
	for id, d := range m.running {
		d.stop()
		m.set(id, nil)
	}
}

// Pipeline is the one of a derivation that runs here, to look at and not to run; else nil.
func (m *Manager) Pipeline(id uint64) *transform.Pipeline {
	m.mu.Lock()
	defer m.mu.Unlock()
	if d := m.running[id]; d != nil {
		return d.pipeline
	}
	return nil
}

// Progress is how far a derivation has come in each partition of its source; empty when it does not run
// here. err is why its pipeline cannot be loaded.
func (m *Manager) Progress(id uint64) (progress []Progress, err error) {
	m.mu.Lock()
	d := m.running[id]
	var tasks []*task
	var absent []SourceAt
	if d != nil {
		tasks, absent = d.tasks, d.absent // replaced, never changed
	}
	m.mu.Unlock()
	if d == nil {
		return nil, nil
	}
	for _, t := range tasks {
		progress = append(progress, t.progress())
	}
	for _, at := range absent {
		progress = append(progress, Progress{Partition: at.Number, Err: at.Err.Error()})
	}
	slices.SortFunc(progress, func(a, b Progress) int { return int(a.Partition - b.Partition) })
	return progress, d.pipeline.Err()
}
