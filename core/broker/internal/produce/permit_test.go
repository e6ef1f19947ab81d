package produce_test

import (
	"testing"

	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/broker/internal/produce"
	"github.com/wasmill/wasmill/core/errcode"
)

// TestRequestInFlightStoresNothingAfterAChange: a request that stalls from before a change until after its confirmation
// stores nothing.
func TestRequestInFlightStoresNothingAfterAChange(t *testing.T) {
	if testing.Short() {
		t.Skip("slow; make test-full runs it")
	}
	t.Parallel()
	b := brokertest.Start(t, broker.Options{})
	b.Parts.Leaders.Wait = 0
	brokertest.MakeTopic(t, b, "in", 1)
	r, err := b.Parts.Writer.Open("in")
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	batches, err := r.Check(t.Context(), 0, brokertest.Batch(t, "drop"))
	if err != nil {
		t.Fatal(err)
	}
	parts, err := r.Distribute(t.Context(), 0, batches)
	if err != nil {
		t.Fatal(err)
	}
	brokertest.SetPipeline(t, b, "in", brokertest.Commands(t, b))
	_, err = r.Produce(t.Context(), parts, produce.Size{})
	brokertest.WantError(t, err, errcode.NotLeaderOrFollower)
	brokertest.Produce(t, b, "in", 0, "drop", "keep")
	brokertest.Await(t, b, "in", 0, "keep")
}
