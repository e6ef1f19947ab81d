package produce_test

import (
	"testing"

	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/broker/internal/produce"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record/recordtest"
	"github.com/wasmill/wasmill/core/storage/partition"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

func TestRouteOrigins(t *testing.T) {
	o := produce.RouteOrigin{RoutingKey: produce.RoutingKey{Topic: 12, Number: 3, ProducerID: 1 << 40}, Run: 1<<63 + 5}
	if got, ok := produce.ParseRouteOrigin(o.String()); !ok || got != o {
		t.Errorf("%s is read as %+v, %v", o, got, ok)
	}
	if got, ok := produce.ParseRouteOrigin("route/1/0/9"); !ok || got != (produce.RouteOrigin{RoutingKey: produce.RoutingKey{Topic: 1, Number: 0, ProducerID: 9}}) {
		t.Errorf("of a version before: %+v, %v", got, ok)
	}
	for _, other := range []string{"derivation/1/0", "route/1/0", "route/1/0/9/1/2", "route/a/0/9/1", "route/1/0/9/x"} {
		if got, ok := produce.ParseRouteOrigin(other); ok {
			t.Errorf("%s is read as %+v", other, got)
		}
	}
}

// TestPositionOutlivesAllOthers: however many other producers route to a partition between an attempt and its repetition,
// what the first one wrote is not written again. Those that are forgotten where their batches came to leave no position.
func TestPositionOutlivesAllOthers(t *testing.T) {
	p := newRoutingProducer(t, 1)
	defer p.close()
	p.produceInPart(wasmtest.CommandTopic, 1)
	to, err := p.b.Parts.Writer.Topic(wasmtest.CommandTopic)
	if err != nil {
		t.Fatal(err)
	}
	d, err := p.b.Parts.Writer.Find(to, 0)
	if err != nil {
		t.Fatal(err)
	}
	const others, atOnce = 101_000, 1000
	in := p.b.Parts.Catalog.Table().Topics.Get("in").ID
	for first := int64(0); first < others; first += atOnce {
		var positions []partition.Position
		for id := first; id < first+atOnce; id++ {
			origin := produce.RouteOrigin{RoutingKey: produce.RoutingKey{Topic: in, Number: 0, ProducerID: 1000 + id}, Run: 1}.String()
			positions = append(positions, partition.SequencePosition(origin, recordtest.Build(t, recordtest.Sequence(id, 0, 0), recordtest.Values("x")...)))
		}
		if _, err := d.Append(t.Context(), partition.Append{Positions: positions}); err != nil {
			t.Fatal(err)
		}
	}
	p.b.Parts.Maintenance.Partitions(true)
	for _, id := range []int64{1000, 1000 + others - 1} {
		if _, ok, err := d.Position(t.Context(), produce.RouteOrigin{RoutingKey: produce.RoutingKey{Topic: in, Number: 0, ProducerID: id}, Run: 1}.String()); ok || err != nil {
			t.Errorf("a position of producer %d, which is not known, is kept (%v)", id, err)
		}
	}
	if err := p.produce(); err != nil {
		t.Fatal(err)
	}
	p.check("in", wasmtest.CommandTopic)
}

// TestRoutingEnds: a run of a producer's batches has ended when its partition knows another one, or is deleted, and not
// when it cannot be asked.
func TestRoutingEnds(t *testing.T) {
	p := newRoutingProducer(t, 1)
	defer p.close()
	if err := p.produce(); err != nil {
		t.Fatal(err)
	}
	run := p.run()
	ended := func(what string, o produce.RouteOrigin, want bool) {
		t.Helper()
		if got := p.b.Parts.Origins.Ended(o.String()); got != want {
			t.Errorf("%s: ended %v, want %v", what, got, want)
		}
	}
	ended("the producer's run", run, false)
	ended("another run", produce.RouteOrigin{RoutingKey: run.RoutingKey, Run: run.Run + 2}, true)
	ended("a run of a version before", produce.RouteOrigin{RoutingKey: produce.RoutingKey{Topic: run.Topic, Number: 0, ProducerID: 78}}, true)
	ended("an unknown producer", produce.RouteOrigin{RoutingKey: produce.RoutingKey{Topic: run.Topic, Number: 0, ProducerID: 78}, Run: run.Run}, true)
	back := brokertest.Move(t, p.b, "in", 0, catalog.Place{Others: catalog.NewOthers(catalog.Remote{ID: "2"})})
	ended("a partition elsewhere", produce.RouteOrigin{RoutingKey: run.RoutingKey, Run: run.Run + 2}, false)
	back()
	ended("a topic that is not known yet", produce.RouteOrigin{RoutingKey: produce.RoutingKey{Topic: metadata.TopicID(99), Number: 0, ProducerID: 77}, Run: run.Run}, false)
	if err := p.b.DeleteTopic(t.Context(), "in"); err != nil {
		t.Fatal(err)
	}
	ended("a deleted topic", run, true)
}
