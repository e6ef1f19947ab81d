package produce_test

import (
	"fmt"
	"testing"

	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/broker/internal/produce"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/recordtest"
	"github.com/wasmill/wasmill/core/storage/partition"
	"github.com/wasmill/wasmill/core/stream/transform"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

// destinations are the partitions that the producer's records are routed to.
func (p *routingProducer) destinations() (all []*produce.Destination) {
	p.t.Helper()
	for _, name := range []string{wasmtest.CommandTopic, "dead"} {
		to, err := p.b.Parts.Writer.Topic(name)
		if err != nil {
			p.t.Fatal(err)
		}
		for number := range to.Partitions {
			d, err := p.b.Parts.Writer.Find(to, number)
			if err != nil {
				p.t.Fatal(err)
			}
			all = append(all, d)
		}
	}
	return all
}

// fence is the leadership under which the broker routes.
func (p *routingProducer) fence() partition.Fence {
	p.t.Helper()
	in, err := catalog.ReplicaToRead(p.b.Parts.Catalog.Table().Topics.Get("in").Now(), 0, false)
	if err != nil {
		p.t.Fatal(err)
	}
	f, err := in.Fence()
	if err != nil {
		p.t.Fatal(err)
	}
	return f
}

// TestReplacedLeaderRoutesNothing: a broker that does not know yet that another one leads the topic routes nothing, and
// acknowledges nothing.
func TestReplacedLeaderRoutesNothing(t *testing.T) {
	p := newRoutingProducer(t, 1)
	defer p.close()
	if err := p.produce(); err != nil {
		t.Fatal(err)
	}
	f := p.fence()
	f.Epoch += 2
	p.b.Parts.Leaders.Alone = func() bool { return false }
	for _, d := range p.destinations() {
		if _, _, err := d.Claim(t.Context(), f, "o"); err != nil {
			t.Fatal(err)
		}
	}
	brokertest.WantCode(t, "a batch at the former leader", p.produce(), errcode.FencedLeaderEpoch)
	p.check("in", wasmtest.CommandTopic)
}

// TestReplacedPlanIsClaimed: before another plan takes its place, every partition of the last one knows who leads the topic,
// also those that have got no record.
func TestReplacedPlanIsClaimed(t *testing.T) {
	p := newRoutingProducer(t, 1)
	defer p.close()
	p.b.Parts.Leaders.Alone = func() bool { return false }
	if err := p.produce(); err != nil {
		t.Fatal(err)
	}
	p.setPipeline("second")
	if err := p.produce(); err != nil {
		t.Fatal(err)
	}
	f := p.fence()
	for _, d := range p.destinations() {
		if at, _, err := d.Position(t.Context(), f.Origin); err != nil || at.Next != int64(f.Epoch) {
			t.Errorf("%s/%d knows epoch %d, %v; it is %d", d.Topic.Name, d.Number, at.Next, err, f.Epoch)
		}
	}
	if p.b.Parts.Origins.Ended(f.Origin) {
		t.Error("the fence of a topic that is there has ended")
	}
	if err := p.b.DeletePipeline(t.Context(), "in", nil); err != nil {
		t.Fatal(err)
	}
	if err := p.b.DeleteTopic(t.Context(), "in"); err != nil {
		t.Fatal(err)
	}
	if !p.b.Parts.Origins.Ended(f.Origin) {
		t.Error("the fence of a deleted topic has not ended")
	}
}

// A destination that has records of a source's leader refuses a late write of an earlier one, even if it knows no position
// for that write, as after the end of a run.
func TestLateWriteOfAReplacedLeaderIsRefused(t *testing.T) {
	p := newRoutingProducer(t, 1)
	defer p.close()
	p.b.Parts.Leaders.Alone = func() bool { return false }
	d, f := p.destinations()[0], p.fence()
	route := func(origin string, epoch uint64) error {
		_, err := d.Append(t.Context(), partition.Append{
			Data:      recordtest.Build(t, record.BuilderOptions{}, recordtest.Values("routed")...),
			Positions: []partition.Position{partition.SequencePosition(origin, p.batch())},
			Fence:     partition.Fence{Origin: f.Origin, Epoch: epoch},
		})
		return err
	}
	if err := route("current run", f.Epoch+1); err != nil {
		t.Fatal(err)
	}
	brokertest.WantCode(t, "a late write", route("forgotten run", f.Epoch), errcode.FencedLeaderEpoch)
	if got := p.valuesIn(d.Topic.Name, d.Number); len(got) != 1 {
		t.Errorf("the destination has %q", got)
	}
}

// A producer that keeps its epoch has begun another transaction. The destination accepts the first write of the current
// run, and refuses a late write of a run that it has forgotten, although both come from the same leader.
func TestLateWriteOfAnEndedRunIsRefused(t *testing.T) {
	p := newRoutingProducer(t, 1)
	defer p.close()
	p.b.Parts.Leaders.Alone = func() bool { return false }
	source := p.b.Parts.Catalog.Table().Topics.Get("in").Now()
	d, txn := p.destinations()[0], record.Batch(p.batch()).Transaction()
	plan := transform.Plan{}.For(p.batch(), 1).With(d.Topic)
	if _, err := source.Places[0].Replica.FixPlan(t.Context(), p.batch(), plan.Encode()); err != nil {
		t.Fatal(err)
	}
	commit := func(serial int64) {
		marker := record.Marker{Of: record.Numbered{Transaction: txn, Serial: serial}, Commit: true, KeepsEpoch: true}
		if _, err := d.Append(t.Context(), partition.Append{Data: marker.Batch(1)}); err != nil {
			t.Fatal(err)
		}
	}
	route := func(run uint64) error {
		origin := fmt.Sprintf("route/%d/0/%d/%x", source.ID, txn.ProducerID, run)
		_, err := d.Append(t.Context(), partition.Append{
			Data:      txn.Enlist(recordtest.Build(t, record.BuilderOptions{}, recordtest.Values("routed")...)),
			Positions: []partition.Position{partition.SequencePosition(origin, p.batch())},
			Fence:     p.fence(), Registered: true, Serial: 1,
		})
		return err
	}
	commit(0)
	if err := route(plan.Routing.Run); err != nil {
		t.Fatal(err)
	}
	brokertest.WantCode(t, "a late write", route(plan.Routing.Run^2), errcode.ConcurrentTransactions)
	commit(1)
	if got := p.valuesIn(d.Topic.Name, d.Number); len(got) != 1 {
		t.Errorf("the destination has %q", got)
	}
}
