package produce_test

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/broker/internal/produce"
	"github.com/wasmill/wasmill/core/broker/internal/request"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record/recordtest"
	"github.com/wasmill/wasmill/core/stream/transform"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

// TestCopiesOfABatchAtOnce: two copies of a batch, under two versions of the pipeline, have both seen that nothing is
// routed, and take their turns. Neither gets to an end; the third does. The second goes by what the first has begun.
func TestCopiesOfABatchAtOnce(t *testing.T) {
	p := newRoutingProducer(t, 1)
	defer p.close()
	older := p.request()
	p.setPipeline("second")
	newer := p.request()
	back := brokertest.Move(t, p.b, wasmtest.CommandTopic, 1, catalog.Place{Others: catalog.NewOthers(catalog.Remote{ID: "2"})})
	key := produce.RoutingKey{Topic: p.b.Parts.Catalog.Table().Topics.Get("in").ID, Number: 0, ProducerID: 77}
	locks := p.b.Parts.Writer.Locks()
	unlock, err := locks.Lock(t.Context(), key)
	if err != nil {
		t.Fatal(err)
	}
	var copies sync.WaitGroup
	for _, produce := range []func(context.Context) error{older, newer} {
		copies.Go(func() {
			if err := produce(t.Context()); !errcode.Is(err, errcode.NotLeaderOrFollower) {
				t.Errorf("a copy: %v", err)
			}
		})
	}
	for locks.Waiting(key) < 2 {
	}
	unlock()
	copies.Wait()
	back()
	if err := p.produce(); err != nil {
		t.Fatal(err)
	}
	p.check("in", wasmtest.CommandTopic)
}

// TestFailureKeepsNoOtherPartition: a partition that cannot be written to keeps none of the others from their records,
// whichever comes first.
func TestFailureKeepsNoOtherPartition(t *testing.T) {
	for without := range int32(2) {
		p := newRoutingProducer(t, 1)
		p.produceInPart(wasmtest.CommandTopic, without)
		p.close()
	}
}

// TestPlanChangesBeforeTheAppend: another plan is fixed after a batch has been run and before it is appended. It is run
// again.
func TestPlanChangesBeforeTheAppend(t *testing.T) {
	p := newRoutingProducer(t, 1)
	defer p.close()
	in, err := catalog.ReplicaToRead(p.b.Parts.Catalog.Table().Topics.Get("in").Now(), 0, false)
	if err != nil {
		t.Fatal(err)
	}
	other, err := p.b.Parts.Writer.Topic(wasmtest.CommandTopic)
	if err != nil {
		t.Fatal(err)
	}
	batch := recordtest.Build(t, recordtest.Sequence(78, 0, 0), recordtest.Values("kept")...)
	fixed := 0
	hook := func(name string) {
		if name != request.PhaseAppend || fixed > 0 {
			return
		}
		fixed++
		if _, err := in.FixPlan(t.Context(), batch, transform.Plan{Version: 1}.With(other).Encode()); err != nil {
			t.Error(err)
		}
	}
	p.onPhase.Store(&hook)
	result, err := p.b.ProduceBatches(t.Context(), "in", 0, batch)
	if err != nil || result.Partitions[0].Error != nil || fixed != 1 {
		t.Errorf("%+v, %v; plans fixed: %d", result, err, fixed)
	}
}

// TestPlannedPartitionIsGone: a topic of the producer's plan is being deleted when it is asked what it has. It has nothing.
func TestPlannedPartitionIsGone(t *testing.T) {
	p := newRoutingProducer(t, 1)
	defer p.close()
	produce := func(sequence int32) error {
		// The first version routes it, the second keeps it.
		_, err := p.b.ProduceBatches(t.Context(), "in", 0, recordtest.Build(t, recordtest.Sequence(78, 0, sequence), recordtest.Values("xk")...))
		return err
	}
	if err := produce(0); err != nil {
		t.Fatal(err)
	}
	for _, replica := range p.b.Parts.Catalog.Table().Topics.Get(wasmtest.CommandTopic).Now().Replicas {
		if err := replica.Delete(); err != nil {
			t.Fatal(err)
		}
	}
	p.setPipeline("second")
	if err := produce(1); err != nil {
		t.Error(err)
	}
}

// TestTurnIsNotWaitedForForEver: who waits for a turn holds memory that the one who has it may need.
func TestTurnIsNotWaitedForForEver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var locks produce.RoutingLocks
		unlock, err := locks.Lock(t.Context(), produce.RoutingKey{})
		if err != nil {
			t.Fatal(err)
		}
		defer unlock()
		began := time.Now()
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		_, err = locks.Lock(ctx, produce.RoutingKey{})
		brokertest.WantCode(t, "a turn that does not come", err, errcode.RequestTimedOut)
		if waited := time.Since(began); waited > time.Minute {
			t.Errorf("it was waited for for %v", waited)
		}
	})
}
