package broker

import (
	"testing"

	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/partition"
	"github.com/wasmill/wasmill/core/record/recordtest"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

func TestRouteOrigins(t *testing.T) {
	o := routeOrigin{routingKey{topic: 12, number: 3, producerID: 1 << 40}, 1<<63 + 5}
	if got, ok := parseRouteOrigin(o.String()); !ok || got != o {
		t.Errorf("%s is read as %+v, %v", o, got, ok)
	}
	if got, ok := parseRouteOrigin("route/1/0/9"); !ok || got != (routeOrigin{routingKey: routingKey{1, 0, 9}}) {
		t.Errorf("of a version before: %+v, %v", got, ok)
	}
	for _, other := range []string{"derivation/1/0", "route/1/0", "route/1/0/9/1/2", "route/a/0/9/1", "route/1/0/9/x"} {
		if got, ok := parseRouteOrigin(other); ok {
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
	to, err := p.b.writer.Topic(wasmtest.CommandTopic)
	if err != nil {
		t.Fatal(err)
	}
	d, err := p.b.writer.find(to, 0)
	if err != nil {
		t.Fatal(err)
	}
	const others, atOnce = 101_000, 1000
	in := p.b.catalog.Table().Topics.Get("in").ID
	for first := int64(0); first < others; first += atOnce {
		var positions []partition.Position
		for id := first; id < first+atOnce; id++ {
			origin := routeOrigin{routingKey{in, 0, 1000 + id}, 1}.String()
			positions = append(positions, partition.SequencePosition(origin, recordtest.Build(t, recordtest.Sequence(id, 0, 0), recordtest.Values("x")...)))
		}
		if _, err := d.Append(t.Context(), partition.Append{Positions: positions}); err != nil {
			t.Fatal(err)
		}
	}
	p.b.maintenance.Partitions(true)
	for _, id := range []int64{1000, 1000 + others - 1} {
		if _, ok, err := d.Position(t.Context(), routeOrigin{routingKey{in, 0, id}, 1}.String()); ok || err != nil {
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
	ended := func(what string, o routeOrigin, want bool) {
		t.Helper()
		if got := p.b.origins.ended(o.String()); got != want {
			t.Errorf("%s: ended %v, want %v", what, got, want)
		}
	}
	ended("the producer's run", run, false)
	ended("another run", routeOrigin{run.routingKey, run.run + 2}, true)
	ended("a run of a version before", routeOrigin{routingKey: routingKey{run.topic, 0, 78}}, true)
	ended("an unknown producer", routeOrigin{routingKey{run.topic, 0, 78}, run.run}, true)
	back := move(t, p.b, "in", 0, catalog.Place{Others: catalog.NewOthers(catalog.Remote{ID: "2"})})
	ended("a partition elsewhere", routeOrigin{run.routingKey, run.run + 2}, false)
	back()
	ended("a topic that is not known yet", routeOrigin{routingKey{metadata.TopicID(99), 0, 77}, run.run}, false)
	if err := p.b.DeleteTopic(t.Context(), "in"); err != nil {
		t.Fatal(err)
	}
	ended("a deleted topic", run, true)
}
