package derive

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/guard/admission"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/recordtest"
	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
	"github.com/wasmill/wasmill/core/stream/derive/internal/step"
	"github.com/wasmill/wasmill/core/stream/statestore"
	"github.com/wasmill/wasmill/core/stream/transform"
	"github.com/wasmill/wasmill/plugins"
	"github.com/wasmill/wasmill/wasm/engine"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

const (
	minute = int64(60_000)
	epoch  = 1_600_000_020_000 // a full minute in the past
)

// builtins are the built-in plugins in one engine, so that flows share their compilation.
type builtins struct {
	engine  *engine.Engine
	modules *store
	added   []metadata.Command
}

func loadBuiltins(t *testing.T) *builtins {
	t.Helper()
	e, err := engine.New(engine.Options{Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := e.Close(context.Background()); err != nil {
			t.Error(err)
		}
	})
	b := &builtins{engine: e, modules: &store{wasm: map[string][]byte{}}}
	for _, name := range []string{"aggregate", "compute", "filter", "lookup", "rekey", "route", "split", "unique"} {
		wasm, err := plugins.Module(name)
		if err != nil {
			t.Fatal(err)
		}
		b.added = append(b.added, metadata.AddModule{Name: name, SHA256: b.modules.add(wasm), Size: 1, ABI: "wasmill-v1"})
	}
	for name, wasm := range map[string][]byte{rowAsValue.Module: wasmtest.Lookup("table"), routeByRow.Module: wasmtest.RouteByTable("table")} {
		b.added = append(b.added, metadata.AddModule{Name: name, SHA256: b.modules.add(wasm), Size: 1, ABI: "wasmill-v1"})
	}
	return b
}

// runFlowTests runs parallel subtests that share the plugins.
func runFlowTests(t *testing.T, tests map[string]func(*testing.T, *builtins)) {
	b := loadBuiltins(t)
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, b)
		})
	}
}

func builtinStage(name, config string) metadata.Stage {
	return metadata.Stage{Module: name, Config: json.RawMessage(config)}
}

// flow is derivations of built-in plugins between topics in memory. Each derivation is named after its output.
type flow struct {
	*cluster
	t        *testing.T
	image    atomic.Pointer[metadata.Image]
	options  Options
	manager  *Manager
	timeouts map[string]int64 // IdleTimeoutMS by derivation
}

func (b *builtins) newFlow(t *testing.T, topics map[string]int) *flow {
	t.Helper()
	logger := slog.New(slog.DiscardHandler)
	states, err := statestore.Open("", statestore.StateBudget(8<<20), logger)
	f := &flow{cluster: newCluster(topics), t: t, timeouts: map[string]int64{}}
	f.check(err)
	f.image.Store(metadata.NewImage())
	f.options = Options{
		Topics: f.cluster, Budget: record.NewBudget(admission.Default().Unpack), Logger: logger,
		Loader:    transform.NewLoader(transform.LoaderOptions{Engine: b.engine, Modules: b.modules, Image: f.image.Load, Logger: logger}),
		State:     &StateOptions{Changelogs: changelogs{f.cluster}, Store: states, MaxBytes: 1 << 30},
		OnSettled: func() {},
		Route:     func(ctx context.Context) (context.Context, func(error)) { return ctx, func(error) {} },
	}
	f.manager = NewManager(f.options)
	t.Cleanup(func() {
		f.manager.Close()
		f.check(states.Close())
	})
	f.apply(metadata.AgreeVersion{Version: metadata.KnownVersion})
	f.apply(b.added...)
	for name, partitions := range topics {
		f.apply(metadata.CreateTopic{Name: name, Partitions: int32(partitions)})
	}
	return f
}

func (f *flow) check(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

// apply changes the metadata and reconciles.
func (f *flow) apply(commands ...metadata.Command) {
	f.t.Helper()
	for _, command := range commands {
		image, _, err := metadata.Apply(f.image.Load(), metadata.Entry{At: time.UnixMilli(1), Command: command})
		f.check(err)
		f.image.Store(image)
	}
	f.reconcile()
}

func (f *flow) reconcile() {
	f.t.Helper()
	var specs []Spec
	for _, stored := range metadata.StepsOf(f.image.Load().Derivations()) {
		f.addShuffleTopic(stored)
		d := *stored
		d.IdleTimeoutMS = f.timeouts[d.Name]
		spec := Spec{Derivation: &d, Partitions: f.image.Load().Topic(d.Topic).Partitions}
		for number := range spec.Partitions {
			spec.Sources = append(spec.Sources, SourceAt{Number: number, Source: f.at(d.Topic, int(number))})
		}
		specs = append(specs, spec)
	}
	if !f.manager.Reconcile(f.t.Context(), specs) {
		f.t.Fatal("a pipeline did not load")
	}
}

func (f *flow) derive(source, output string, idleTimeoutMS int64, stages ...metadata.Stage) {
	f.t.Helper()
	f.timeouts[output] = idleTimeoutMS
	f.apply(metadata.PutDerivation{Name: output, Topic: source, Output: output, Stages: stages})
}

func (f *flow) pause(name string, paused bool) {
	f.t.Helper()
	f.apply(metadata.AlterDerivation{Name: name, Paused: &paused})
}

// restart replaces the manager, as a restart of the broker does. After a kill, the old one can save nothing.
func (f *flow) restart() {
	f.t.Helper()
	f.manager.Close()
	f.killed.Store(false)
	f.manager = NewManager(f.options)
	f.apply()
}

// await waits for a condition, and restarts after each kill.
func (f *flow) await(what string, done func() bool) {
	f.t.Helper()
	replicatest.Await(f.t, what, func() bool {
		if f.killed.Load() {
			f.restart()
		}
		return done()
	})
}

func (f *flow) progress(name string) []Progress {
	f.t.Helper()
	id := f.image.Load().Derivation(name).ID
	progress, err := f.manager.Progress(id)
	f.check(err)
	f.manager.AddStreamTimes(f.t.Context(), id, progress)
	return progress
}

func (f *flow) awaitCaughtUp(names ...string) {
	f.t.Helper()
	for _, name := range names {
		f.await(name+" has caught up", func() bool {
			return !slices.ContainsFunc(f.progress(name), func(p Progress) bool { return p.Lag > 0 })
		})
	}
}

// awaitReason waits until partition 0 of a derivation reports what its next timer waits for.
func (f *flow) awaitReason(name, reason string) {
	f.t.Helper()
	f.await(name+" waits for "+reason, func() bool { return f.progress(name)[0].WaitingFor == reason })
}

// order produces one record for a shop, at a time relative to epoch.
func (f *flow) order(topic string, number int, shop string, at int64) {
	f.t.Helper()
	f.at(topic, number).produce(f.t, record.Record{Timestamp: epoch + at, Value: fmt.Appendf(nil, `{"shop":%q}`, shop)})
}

// windows returns the results in a topic with one partition, each as "KEY@START=COUNT" with START relative to epoch.
func (f *flow) windows(topic string) (results []string) {
	f.t.Helper()
	p := f.at(topic, 0)
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, b := range p.batches {
		for _, r := range recordtest.Read(f.t, b) {
			var w struct{ Start, Count int64 }
			f.check(json.Unmarshal(r.Value, &w))
			results = append(results, fmt.Sprintf("%s@%d=%d", r.Key, w.Start-epoch, w.Count))
		}
	}
	return results
}

// expectWindows waits for as many results as are wanted, and compares them in any order.
func (f *flow) expectWindows(topic string, want ...string) {
	f.t.Helper()
	f.await(fmt.Sprint(topic, " has ", want), func() bool { return len(f.windows(topic)) >= len(want) })
	got, want := slices.Sorted(slices.Values(f.windows(topic))), slices.Sorted(slices.Values(want))
	if !slices.Equal(got, want) {
		f.t.Fatalf("%s has %q, want %q", topic, got, want)
	}
}

// changelogs keeps each changelog in a topic of the cluster.
type changelogs struct{ *cluster }

func changelogOf(id uint64) string { return fmt.Sprint("state-", id) }

func (c changelogs) Exists(id uint64) bool {
	_, err := c.Topic(changelogOf(id))
	return err == nil
}

func (c changelogs) Create(_ context.Context, d *metadata.Derivation, number int32) error {
	c.grow(changelogOf(d.StateID()), int(number)+1)
	return nil
}

func (c changelogs) Open(id uint64, number int32) (Destination, statestore.Fetch, error) {
	c.mu.Lock()
	created := len(c.topics[changelogOf(id)])
	c.mu.Unlock()
	if int(number) >= created { // only the tasks of lower partitions have started
		return nil, nil, fmt.Errorf("%s has no partition %d", changelogOf(id), number)
	}
	p := c.at(changelogOf(id), int(number))
	return p, func(_ context.Context, offset int64) ([]byte, int64, error) {
		f, err := p.FetchDurable(nil, offset, step.SegmentBytes)
		return f.Batches, f.Next, err
	}, nil
}
