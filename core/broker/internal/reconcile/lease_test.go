package reconcile_test

import (
	"context"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/storage/partition"
	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
	"github.com/wasmill/wasmill/raftstore/vfs"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

// tryWrite writes a value to a partition and returns why it was not stored.
func tryWrite(t *testing.T, b *brokertest.Broker, topic string, number int32, value string) error {
	t.Helper()
	result, err := b.ProduceBatches(t.Context(), topic, number, brokertest.Batch(t, value))
	if err == nil && result.Partitions[0].Error != nil {
		return result.Partitions[0].Error
	}
	return err
}

// TestBrokerWithoutMetadataIsFenced: a broker that cannot store the metadata acts on nothing outdated once a change is
// confirmed, and resumes by itself when space returns.
func TestBrokerWithoutMetadataIsFenced(t *testing.T) {
	if testing.Short() {
		t.Skip("slow; make test-full runs it")
	}
	t.Parallel()
	var full atomic.Bool
	fsys := vfs.NewFaulty(vfs.OS(), func(op vfs.Op) error {
		if full.Load() && op.Kind == vfs.OpWrite && strings.HasSuffix(op.Name, "log.db") {
			return syscall.ENOSPC
		}
		return nil
	})
	first := brokertest.StartMember(t, nil)
	behind, _ := brokertest.MemberAt(t, first, func(o *broker.Options) { o.FS = fsys }) // of two brokers, the first votes
	replicatest.Await(t, "both are ready", func() bool { return behind.Ready() == nil && first.ClusterFigures().Unreachable == 0 })
	if err := brokertest.Spread(t.Context(), first, api.TopicSpec{Name: "orders", Partitions: 2, Replication: 1}); err != nil {
		t.Fatal(err)
	}
	const number = 1 // the partition of the second broker
	drops, keeps := brokertest.Commands(t, first), brokertest.Push(t, first, "identity", wasmtest.Identity())
	putView := func(stage api.Stage) {
		if _, _, err := first.PutView(t.Context(), "seen", api.ViewSpec{Topic: "orders", Stages: []api.Stage{stage}}, nil); err != nil {
			t.Fatal(err)
		}
	}
	putView(keeps)
	replicatest.Await(t, "the first write", func() bool { return tryWrite(t, behind, "orders", number, "drop: early") == nil })

	full.Store(true)
	brokertest.SetPipeline(t, first, "orders", drops)
	for what, b := range map[string]*brokertest.Broker{"a write": behind, "a forwarded write": first} {
		if err := tryWrite(t, b, "orders", number, "drop: late"); err == nil || !errcode.From(err).Retriable() {
			t.Errorf("%s after the confirmation: %v", what, err)
		}
	}
	putView(drops)
	if values, err := brokertest.FetchOne(t, behind, "seen", number); err == nil || !err.Retriable() {
		t.Errorf("a read through the replaced view: %q, %v", values, err)
	}
	if behind.Ready() == nil {
		t.Error("a fenced broker is ready")
	}
	brokertest.Await(t, behind, "orders", number, "drop: early") // topics stay readable

	full.Store(false)
	replicatest.Await(t, "writes resume", func() bool { return tryWrite(t, first, "orders", number, "keep") == nil })
	brokertest.Await(t, behind, "orders", number, "drop: early", "keep")
	replicatest.Await(t, "the new view is served", func() bool {
		values, _ := brokertest.FetchOne(t, behind, "seen", number)
		return slices.Equal(values, []string{"keep"})
	})
}

// TestChangeWithABrokerThatIsDown: it succeeds once that broker is certainly fenced.
func TestChangeWithABrokerThatIsDown(t *testing.T) {
	if testing.Short() {
		t.Skip("slow; make test-full runs it")
	}
	t.Parallel()
	b := brokertest.StartMember(t, nil)
	brokertest.MakeTopic(t, b, "orders", 1)
	spec := api.PipelineSpec{Stages: []api.Stage{brokertest.Commands(t, b)}}
	brokertest.CloseBroker(t, brokertest.StartMember(t, b))
	if _, _, err := b.SetPipeline(t.Context(), "orders", spec, nil); err != nil {
		t.Error(err)
	}
}

// slowModules is a file system on which modules cannot be read until a context ends.
type slowModules struct {
	vfs.FS
	until context.Context
}

func (s slowModules) OpenReadOnly(name string) (vfs.File, error) {
	if strings.HasSuffix(name, ".wasm") {
		<-s.until.Done()
	}
	return s.FS.OpenReadOnly(name)
}

// TestSlowModuleDelaysNoOtherChange: while pipelines load, other changes complete, and the topic and the view concerned
// do not go on without them.
func TestSlowModuleDelaysNoOtherChange(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	b := brokertest.OpenDir(t, dir)
	slow := brokertest.Commands(t, b)
	brokertest.CloseBroker(t, b) // a compiled module needs no file
	blocked, unblock := context.WithCancel(t.Context())
	defer unblock()
	b = brokertest.Start(t, broker.Options{DataDir: dir, FS: slowModules{vfs.OS(), blocked}})
	brokertest.MakeTopic(t, b, "orders", 1)
	brokertest.MakeTopic(t, b, "copy", 1)
	brokertest.Produce(t, b, "orders", 0, "drop: early")
	stages := []metadata.Stage{{Module: slow.Module, Version: 1}}
	commands := []metadata.Command{
		metadata.SetPipeline{Topic: "orders", Stages: stages},
		metadata.PutView{Name: "seen", Topic: "orders", Stages: stages},
		metadata.PutDerivation{Name: "d", Topic: "orders", Output: "copy", Stages: stages},
	}
	// The broker that proposes a derivation has read its module. This one is committed as if it came from another broker.
	prepare := b.Parts.Changes.Prepare
	b.Parts.Changes.Prepare = func(ctx context.Context, c metadata.Command) (metadata.Command, error) {
		if _, derives := c.(metadata.PutDerivation); derives {
			return c, nil
		}
		return prepare(ctx, c)
	}
	confirmed := make(chan error, len(commands))
	for _, c := range commands {
		go func() {
			_, err := b.Parts.Changes.Serve(t.Context(), c, "")
			confirmed <- err
		}()
	}
	replicatest.Await(t, "the changes are committed", func() bool {
		image := b.Parts.Meta.Image()
		return image.Pipeline("orders") != nil && image.View("seen") != nil && len(image.Derivations()) == 1
	})

	brokertest.MakeTopic(t, b, "other", 1)
	brokertest.Produce(t, b, "other", 0, "a")
	if len(confirmed) > 0 {
		t.Fatalf("a change is confirmed before it is loaded: %v", <-confirmed)
	}
	expectListed(t, broker.NewTopology(b.Broker), "seen")
	if !testing.Short() {
		gone, cancel := context.WithCancel(t.Context())
		cancel()
		replicatest.Await(t, "writes without the pipeline end", func() bool {
			permit, err := b.Parts.Catalog.Table().Topics.Get("orders").Permits.Enter(gone)
			if permit != nil {
				permit.Leave()
			}
			return err != nil
		})
		brokertest.Produce(t, b, "other", 0, "b")
	}
	unblock()
	for range commands {
		if err := <-confirmed; err != nil {
			t.Fatal(err)
		}
	}
	brokertest.Produce(t, b, "orders", 0, "drop: late", "keep")
	brokertest.Await(t, b, "orders", 0, "drop: early", "keep")
	brokertest.Await(t, b, "seen", 0, "keep")
	brokertest.Await(t, b, "copy", 0, "keep")
}

// TestFencedBrokerDerivesNothing: a derivation rests while its broker has no lease, and continues afterward.
func TestFencedBrokerDerivesNothing(t *testing.T) {
	if testing.Short() {
		t.Skip("slow; make test-full runs it")
	}
	t.Parallel()
	voter, options := brokertest.MemberAt(t, nil)
	b := brokertest.StartMember(t, voter)
	replicatest.Await(t, "both are ready", func() bool { return b.Ready() == nil && voter.ClusterFigures().Unreachable == 0 })
	for _, name := range []string{"other", "orders", "copy"} {
		host := b
		if name == "other" { // the balancer would move a partition to an empty broker
			host = voter
		}
		c := metadata.CreateTopic{Name: name, Partitions: 1, Replication: 1, Replicas: [][]string{{string(host.Parts.ID)}}}
		if _, err := b.Parts.Changes.Serve(t.Context(), c, name); err != nil {
			t.Fatal(err)
		}
	}
	spec := api.DerivationSpec{Topic: "orders", Output: "copy", Stages: []api.Stage{brokertest.Commands(t, b)}}
	if _, _, err := b.PutDerivation(t.Context(), "d", spec, nil); err != nil {
		t.Fatal(err)
	}
	brokertest.CloseBroker(t, voter)
	replicatest.Await(t, "the lease expires", func() bool { return b.Parts.Fresh.Lease.Check() != nil })
	source := b.Parts.Catalog.Table().Topics.Get("orders").Now().Places[0].Replica
	if _, err := source.Append(t.Context(), partition.Append{Data: brokertest.Batch(t, "keep")}); err != nil {
		t.Fatal(err)
	}
	replicatest.Await(t, "the derivation reports the fence", func() bool {
		progress, _ := b.Parts.Manager.Progress(b.Parts.Meta.Image().Derivations()[0].ID)
		if values, _ := brokertest.FetchOne(t, b, "copy", 0); len(values) > 0 {
			t.Fatalf("a fenced broker derived %q", values)
		}
		return strings.Contains(progress[0].Err, "fenced")
	})
	brokertest.OpenMember(t, brokertest.ListenAgain(t, options))
	brokertest.Await(t, b, "copy", 0, "keep")
}

func expectListed(t *testing.T, topology *broker.Topology, name string) {
	t.Helper()
	view := topology.Lookup(t.Context(), name)[0]
	if view.Err != nil || len(view.Partitions) != 1 {
		t.Errorf("%s is described as %+v", name, view)
	}
	if names, err := topology.Names(t.Context()); !slices.Contains(names, name) {
		t.Errorf("%s is not among %q: %v", name, names, err)
	}
	if got, err := topology.NameOf(t.Context(), view.ID); got != name {
		t.Errorf("the id of %s gives %q: %v", name, got, err)
	}
}
