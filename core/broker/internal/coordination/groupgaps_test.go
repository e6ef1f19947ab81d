package coordination_test

import (
	"errors"
	"testing"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

// gapped is a group "g" of a Kafka client, which reads partition 0 of "orders" or of a view of it.
type gapped struct {
	*restorable
	name string
}

func newGappedView(t *testing.T) gapped {
	g := gapped{newRestorable(t), "seen"}
	g.putView(brokertest.Commands(t, g.Broker))
	return g
}

func (g gapped) putView(stage api.Stage) {
	g.t.Helper()
	spec := api.ViewSpec{Topic: "orders", Stages: []api.Stage{stage}}
	if _, _, err := g.PutView(g.t.Context(), g.name, spec, nil); err != nil {
		g.t.Fatal(err)
	}
}

func (g gapped) put(values ...string) { brokertest.Put(g.t, g.Broker, "orders", 0, values...) }

func (g gapped) commit(offset int64) {
	g.t.Helper()
	c := kafkaOffset("g", offset, -1)
	c.Offsets[0].Topic = g.name
	errs, err := broker.NewGroupService(g.Broker.Broker).Commit(g.t.Context(), c)
	if err := errors.Join(append(errs, err)...); err != nil {
		g.t.Fatal(err)
	}
}

func (g gapped) purge(before int64) {
	g.t.Helper()
	if _, err := g.DeleteRecords(g.t.Context(), "orders", 0, before); err != nil {
		g.t.Fatal(err)
	}
}

// await waits until the group is shown with an offset and a lag, and checks that a consumer resumes there.
func (g gapped) await(offset, lag int64) {
	g.t.Helper()
	replicatest.Await(g.t, "the group's offset and lag", func() bool {
		got, err := g.Group(g.t.Context(), "g")
		return err == nil && got.Partitions[0].Offset == offset && got.Lag == lag
	})
	g.resumesAt(offset, "g")
}

func TestHiddenRecordsAreNoLag(t *testing.T) {
	t.Parallel()
	g := newGappedView(t)
	g.put("keep", "drop", "drop")
	g.commit(2)
	g.await(4, 0)
	g.put("drop", "keep", "drop")
	g.await(5, 2)
	g.commit(6)
	g.await(7, 0)
	g.commit(1) // a rewind
	g.resumesAt(1, "g")
	g.commit(2)
	g.await(5, 2)
}

func TestDroppedRecordsAreNoLag(t *testing.T) {
	t.Parallel()
	g := gapped{newRestorable(t), "orders"}
	brokertest.SetPipeline(t, g.Broker, "orders", brokertest.Commands(t, g.Broker))
	g.commit(1)
	for range 2 {
		batch := broker.DirectAppend{Topic: "orders", Batch: brokertest.Batch(t, "drop", "drop")}
		if _, err := broker.NewPartitions(g.Broker.Broker).Append(t.Context(), batch); err != nil {
			t.Fatal(err)
		}
	}
	g.await(5, 0)
}

func TestGapOutlastsItsRecords(t *testing.T) {
	t.Parallel()
	g := newGappedView(t)
	g.put("keep", "drop", "drop")
	g.commit(2)
	g.await(4, 0)
	g.purge(3)
	g.commit(2) // an automatic commit repeats the offset
	g.restart(func() error { return nil })
	g.resumesAt(4, "g")

	g.put("drop", "keep", "drop")
	g.await(5, 2)
	g.purge(7)
	g.resumesAt(5, "g") // the consumer must notice that it has missed a record
}

func TestGapOfAReplacedViewHidesNoRecord(t *testing.T) {
	t.Parallel()
	g := newGappedView(t)
	g.put("keep", "drop", "drop", "drop")
	g.commit(2)
	g.await(5, 0)
	g.purge(3)
	g.putView(brokertest.Push(t, g.Broker, "identity", wasmtest.Identity()))
	g.resumesAt(3, "g")
	if !testing.Short() { // the scanner waits for the new version to settle
		g.await(3, 2)
	}
}

func TestGapEndsWhereTheLogDiverges(t *testing.T) {
	t.Parallel()
	g := newGappedView(t)
	g.commit(1)
	g.put("drop", "drop", "drop")
	g.await(4, 0)
	g.restore()
	g.put("keep", "drop", "drop", "drop")
	g.resumesAt(1, "g")
	g.await(1, 4)
}
