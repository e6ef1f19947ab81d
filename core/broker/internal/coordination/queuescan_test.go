package coordination_test

import (
	"slices"
	"testing"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/broker/internal/coordination"
	"github.com/wasmill/wasmill/core/consume/queuestate"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

func TestQueueKeepsRecordsThatItsViewFailsOn(t *testing.T) {
	b, ctx := brokertest.Start(t, broker.Options{}), t.Context()
	brokertest.MakeTopic(t, b, "jobs", 1)
	setView := func(stages []api.Stage) {
		if _, _, err := b.PutView(ctx, "view", api.ViewSpec{Topic: "jobs", Stages: stages}, nil); err != nil {
			t.Fatal(err)
		}
	}
	failing, fixed := brokertest.PushCommands(t, b), []api.Stage{{Module: "identity"}}
	setView(failing)
	w := newWorker(t, b, "q", api.QueueSpec{Topic: "view", MaxDeliveries: 2})
	w.must(third(b.PutModule(ctx, "identity", wasmtest.Identity())))
	brokertest.Put(t, b, "jobs", 0, "rejected", "dropped", "trapped", "x routed", "kept")
	w.expect("kept#1")
	w.backlog(4)
	setView(fixed)
	w.expect("rejected#1", "trapped#1", "x routed#1")

	w.must(w.settle(queuestate.Nack, "trapped"))
	setView(failing)
	w.expect()
	setView(fixed)
	w.expect("trapped#2")
}

func TestQueueRunsItsViewOnlyOnTheRecordsItNeeds(t *testing.T) {
	b := brokertest.Start(t, broker.Options{})
	brokertest.MakeTopic(t, b, "jobs", 1)
	view := api.ViewSpec{Topic: "jobs", Stages: brokertest.PushCommands(t, b)}
	if _, _, err := b.PutView(t.Context(), "view", view, nil); err != nil {
		t.Fatal(err)
	}
	w := newWorker(t, b, "q", api.QueueSpec{Topic: "view"})
	brokertest.Put(t, b, "jobs", 0, slices.Repeat([]string{"kept"}, 5000)...)
	delivered := 0
	for range 20 {
		delivered += len(w.receive(long))
	}
	if seen := int(b.Parts.Catalog.Table().Views.Get("view").Read.Stats()[0].In); delivered == 0 || seen > 6*delivered {
		t.Errorf("the module saw %d records for %d deliveries", seen, delivered)
	}
}

func TestPurgedRecordsLeaveAFullQueue(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, broker.Options{})
	brokertest.MakeTopic(t, b, "jobs", 1)
	w := newWorker(t, b, "q", api.QueueSpec{Topic: "jobs", MaxPending: 3})
	brokertest.Put(t, b, "jobs", 0, "delayed", "leased", "stays", "x", "y", "z")
	w.expect("delayed#1", "leased#1", "stays#1")
	delay := api.QueueSettle{Receipts: []string{w.receipts["delayed"]}, DelayMS: coordination.MaxDelayMS}
	w.must(b.Settle(t.Context(), "q", queuestate.Nack, delay))
	w.must(second(b.DeleteRecords(t.Context(), "jobs", 0, 2)))
	w.expect("x#1", "y#1")
	w.backlog(4)
}

func TestQueueDeliversRecordsThatReplaceLostOnes(t *testing.T) {
	r, spec := newRestorable(t), api.QueueSpec{Topic: "orders"}
	w := newWorker(t, r.Broker, "q", spec)
	brokertest.Put(t, r.Broker, "orders", 0, "lost1", "lost2")
	w.expect("lost1#1", "lost2#1", "old#1")
	w.must(w.settle(queuestate.Ack, "old", "lost1"))
	w.must(third(r.PutQueue(t.Context(), "latest", spec, broker.OffsetSpec{At: broker.OffsetLatest})))
	r.restore()
	brokertest.Put(t, r.Broker, "orders", 0, "n1", "n2", "n3")
	for _, name := range []string{"q", "latest"} {
		newWorker(t, r.Broker, name, spec).expect("n1#1", "n2#1", "n3#1")
	}
	r.restart(func() error { return nil }) // a new epoch alone rewinds nothing
	brokertest.Put(t, r.Broker, "orders", 0, "n4")
	newWorker(t, r.Broker, "q", spec).expect("n4#1")
}
