package produce_test

import (
	"slices"
	"testing"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record/recordtest"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

// router is an idempotent Kafka producer of the topic "in", whose pipeline routes the value xNAME to the topic NAME.
type router struct {
	t   *testing.T
	dir string
	b   *brokertest.Broker
}

func startRouter(t *testing.T) *router {
	r := &router{t: t, dir: t.TempDir()}
	r.b = brokertest.OpenDir(t, r.dir)
	brokertest.GiveOutIDs(t, r.b)
	brokertest.Push(t, r.b, "router", wasmtest.RouteByValue())
	for _, name := range []string{"in", "a", "b"} {
		brokertest.MakeTopic(t, r.b, name, 1)
	}
	brokertest.SetPipeline(t, r.b, "in", api.Stage{Module: "router"})
	return r
}

func (r *router) restart() {
	brokertest.CloseBroker(r.t, r.b)
	r.b = brokertest.OpenDir(r.t, r.dir)
}

func (r *router) send(epoch int16, sequence int32, values ...string) error {
	batch := recordtest.Build(r.t, recordtest.Sequence(77, epoch, sequence), recordtest.Values(values...)...)
	_, err := broker.NewPartitions(r.b.Broker).Append(r.t.Context(), broker.DirectAppend{Topic: "in", Batch: batch})
	return err
}

func (r *router) mustSend(epoch int16, sequence int32, values ...string) {
	r.t.Helper()
	if err := r.send(epoch, sequence, values...); err != nil {
		r.t.Fatal(err)
	}
}

// without makes a topic unreachable until back is called.
func (r *router) without(topic string) (back func()) {
	return brokertest.Move(r.t, r.b, topic, 0, catalog.Place{Others: catalog.NewOthers(catalog.Remote{ID: "2"})})
}

// sendWithout sends a batch while a topic is unreachable, and expects a retriable error.
func (r *router) sendWithout(topic string, epoch int16, sequence int32, values ...string) {
	r.t.Helper()
	defer r.without(topic)()
	if err := r.send(epoch, sequence, values...); err == nil || !errcode.From(err).Retriable() {
		r.t.Fatalf("without topic %s: %v", topic, err)
	}
}

func (r *router) expect(topic string, want ...string) {
	r.t.Helper()
	if got, err := brokertest.FetchOne(r.t, r.b, topic, 0); err != nil || !slices.Equal(got, want) {
		r.t.Errorf("%s has %q, %v; want %q", topic, got, err, want)
	}
}

func TestBatchIsRoutedOnceAcrossEpochs(t *testing.T) {
	values := []string{"xa", "own", "xb"}
	for name, meanwhile := range map[string]func(*router){
		"at once":         func(*router) {},
		"after a restart": (*router).restart,
		"under another pipeline": func(r *router) {
			brokertest.SetPipeline(r.t, r.b, "in", api.Stage{Module: "router", Config: []byte(`{"version":2}`)})
		},
		"without a pipeline": func(r *router) {
			if err := r.b.DeletePipeline(r.t.Context(), "in", nil); err != nil {
				r.t.Fatal(err)
			}
		},
		"after a failure in an epoch between": func(r *router) { r.sendWithout("b", 1, 0, values...) },
		"after the holder was unreachable":    func(r *router) { r.sendWithout("a", 2, 0, values...) },
	} {
		t.Run(name, func(t *testing.T) {
			r := startRouter(t)
			r.mustSend(0, 0, "first", "xa", "xb")
			r.sendWithout("b", 0, 3, values...)
			r.expect("a", "xa", "xa")
			meanwhile(r)
			r.mustSend(2, 0, values...)
			r.mustSend(2, 0, values...)
			r.mustSend(2, 3, "last")
			r.expect("in", "first", "own", "last")
			r.expect("a", "xa", "xa")
			r.expect("b", "xb", "xb")
		})
	}
}

func TestNewEpochOmitsNoRecord(t *testing.T) {
	r := startRouter(t)
	r.sendWithout("b", 0, 0, "xa", "xb")
	r.mustSend(1, 0, "xa", "other") // the producer has given up the first batch
	r.mustSend(2, 0, "xa", "other") // equal to a batch that is complete
	r.sendWithout("b", 2, 2, "xa", "xb")
	r.mustSend(3, 0, "xa", "xb")
	r.mustSend(4, 0, "xa", "xb") // equal to a batch that a later epoch has completed
	r.expect("a", "xa", "xa", "xa", "xa", "xa")
	r.expect("b", "xb", "xb")
}

func TestNewEpochIgnoresAnUnavailableTopicThatItDoesNotUse(t *testing.T) {
	r := startRouter(t)
	r.sendWithout("b", 0, 0, "xa", "xb")
	defer r.without("b")()
	r.mustSend(1, 0, "xa")
	r.expect("a", "xa", "xa")
}
