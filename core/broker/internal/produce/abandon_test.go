package produce_test

import (
	"testing"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record/recordtest"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

func (r *router) deleteTopic(name string) {
	r.t.Helper()
	if err := r.b.DeleteTopic(r.t.Context(), name); err != nil {
		r.t.Fatal(err)
	}
}

func TestPipelineWithoutTheDeletedRouteFinishesTheBatch(t *testing.T) {
	r := startRouter(t)
	brokertest.MakeTopic(t, r.b, other, 1)
	brokertest.Push(t, r.b, "byte1", wasmtest.Commands(1))
	brokertest.MakeTopic(t, r.b, "kb", 1)
	// Both versions route kx to other. Only the first routes xkb.
	brokertest.SetPipeline(t, r.b, "in", api.Stage{Module: "byte1"}, api.Stage{Module: "router"})
	values := []string{"kx", "kk", "xkb"}
	r.sendWithout("kb", 0, 0, values...)
	r.expect(other, "kx")
	r.deleteTopic("kb")
	brokertest.SetPipeline(t, r.b, "in", api.Stage{Module: "byte1"})
	r.mustSend(0, 0, values...)
	r.mustSend(0, 0, values...)
	r.mustSend(0, 3, "kx2")
	r.expect("in", "kk", "xkb")
	r.expect(other, "kx", "kx2")
}

func TestBatchWithADeletedDestinationFails(t *testing.T) {
	values := []string{"xa", "own", "xb"}
	for name, test := range map[string]struct {
		removesPipeline bool // finishing without it would store xa twice
		epoch           int16
	}{
		"the client reuses the sequences": {},
		"the client raises its epoch":     {epoch: 1},
		"without a pipeline":              {removesPipeline: true},
	} {
		t.Run(name, func(t *testing.T) {
			r := startRouter(t)
			r.sendWithout("b", 0, 0, values...)
			r.deleteTopic("b")
			if test.removesPipeline {
				if err := r.b.DeletePipeline(t.Context(), "in", nil); err != nil {
					t.Fatal(err)
				}
			}
			brokertest.WantCode(t, "the first retry", r.send(0, 0, values...), errcode.RequestTimedOut)
			r.b.Parts.Writer.EndStalls()
			brokertest.WantCode(t, "the last retry", r.send(0, 0, values...), errcode.RoutingChanged)
			r.restart()
			brokertest.MakeTopic(t, r.b, "b", 1)
			brokertest.SetPipeline(t, r.b, "in", api.Stage{Module: "router"})
			brokertest.WantCode(t, "after a lost response", r.send(0, 0, values...), errcode.RoutingChanged)
			r.mustSend(test.epoch, 0, "xa", "later")
			r.expect("in", "later")
			r.expect("a", "xa", "xa")
			r.expect("b")
		})
	}
}

// An HTTP producer is blocked only by the pipeline of a destination; it gets a verdict for a deleted one.
func TestHTTPBatchThatWasRoutedInPart(t *testing.T) {
	start := func(t *testing.T) (*router, func(epoch int16, values ...string) (rejected int, err error)) {
		r := startRouter(t)
		brokertest.MakeTopic(t, r.b, "r", 1)
		send := func(epoch int16, values ...string) (int, error) {
			batch := recordtest.Build(t, recordtest.Sequence(77, epoch, 0), recordtest.Values(values...)...)
			result, err := r.b.ProduceBatches(t.Context(), "in", 0, batch)
			if err != nil {
				return 0, err
			}
			return len(result.Rejected), nil
		}
		defer r.without("r")()
		_, err := send(0, "xa", "own", "xr")
		brokertest.WantCode(t, "the first attempt", err, errcode.NotLeaderOrFollower)
		return r, send
	}
	t.Run("deleted", func(t *testing.T) {
		r, send := start(t)
		r.deleteTopic("r")
		if rejected, err := send(0, "xa", "own", "xr"); rejected != 1 || err != nil {
			t.Errorf("%d records are rejected, %v", rejected, err)
		}
		r.expect("in", "own")
		r.expect("a", "xa")
	})
	t.Run("rejecting", func(t *testing.T) {
		r, send := start(t)
		brokertest.Push(t, r.b, "byte1", wasmtest.Commands(1))
		setForAll(t, r.b, "r", byByte(1, ""))
		for _, want := range []errcode.Code{errcode.RequestTimedOut, errcode.RoutingChanged, errcode.RoutingChanged} {
			_, err := send(0, "xa", "own", "xr")
			brokertest.WantCode(t, "a retry", err, want)
			r.b.Parts.Writer.EndStalls()
		}
		if _, err := send(1, "xa", "later"); err != nil {
			t.Fatal(err)
		}
		r.expect("in", "later")
		r.expect("a", "xa", "xa")
	})
}
