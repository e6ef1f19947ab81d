package produce_test

import (
	"slices"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/recordtest"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

func TestEqualBatchesGetDifferentRandomBytes(t *testing.T) {
	b := brokertest.Start(t, broker.Options{})
	brokertest.GiveOutIDs(t, b)
	brokertest.MakeTopic(t, b, "t", 1)
	stage := brokertest.Push(t, b, "probe", wasmtest.Probe())
	stage.OnError = api.OnErrorDrop
	brokertest.SetPipeline(t, b, "t", stage)
	// The trap makes the broker bisect each batch.
	records := recordtest.At(time.Now().UnixMilli(), recordtest.Values("u", "u", "t", "u"))
	for i := range int32(6) {
		batch := record.Batch(recordtest.Build(t, record.BuilderOptions{}, records...))
		if i < 3 {
			batch.SetProducer(record.Producer{ID: 1, BaseSequence: 4 * i})
		}
		if _, err := b.ProduceBatches(t.Context(), "t", 0, batch); err != nil {
			t.Fatal(err)
		}
	}
	if got := slices.Compact(brokertest.ReadAll(t, b, "t", 1)); len(got) != 18 {
		t.Errorf("18 records have %d different values", len(got))
	}
}
