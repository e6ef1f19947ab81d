package produce_test

import (
	"testing"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/recordtest"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

// TestLimitsAtEveryEntrance: a record is refused alike however it comes, and nothing of its request is written.
func TestLimitsAtEveryEntrance(t *testing.T) {
	b := brokertest.OpenDir(t, t.TempDir())
	brokertest.MakeTopic(t, b, "t", 1)
	brokertest.MakeTopic(t, b, "many", 3)
	for what, r := range map[string]record.Record{
		"headers": {Timestamp: 1, Key: []byte("k"), Headers: make([]record.RecordHeader, 1025)},
		"bytes":   {Timestamp: 1, Key: []byte("k"), Value: make([]byte, 1<<20)},
	} {
		for _, topic := range []string{"t", "many"} {
			records := []broker.InputRecord{{Record: record.Record{Value: []byte("small")}}, {Record: r, Partition: broker.AnyPartition}}
			_, err := b.ProduceRecords(t.Context(), topic, records)
			brokertest.WantError(t, err, errcode.MessageTooLarge)
			_, err = b.ProduceBatches(t.Context(), topic, broker.AnyPartition, recordtest.Build(t, record.BuilderOptions{}, r))
			if !errcode.Is(err, errcode.MessageTooLarge) {
				t.Errorf("too many %s in a batch for %s: %v", what, topic, err)
			}
			if got, next := brokertest.Read(t, b, topic, 0, 0); next != 0 {
				t.Errorf("%q is written", got)
			}
		}
	}
}

// TestLeftOutTakesNoOffset: of records that came one by one, and behind the last one that a plain producer's batch keeps,
// offsets have no holes.
func TestLeftOutTakesNoOffset(t *testing.T) {
	b := brokertest.OpenDir(t, t.TempDir())
	brokertest.MakeTopic(t, b, "t", 1)
	brokertest.MakeTopic(t, b, wasmtest.CommandTopic, 3)
	if _, _, err := b.SetPipeline(t.Context(), "t", api.PipelineSpec{Stages: []api.Stage{brokertest.Commands(t, b)}}, nil); err != nil {
		t.Fatal(err)
	}
	result, err := b.ProduceRecords(t.Context(), "t", inputs("d0", "k1", "r2", "x3", "k4", "d5"))
	if err != nil || len(result.Partitions) != 1 || result.Partitions[0].Count != 2 || !result.Partitions[0].Consecutive {
		t.Fatalf("%+v, %v", result, err)
	}
	if got, next := brokertest.Read(t, b, "t", 0, 0); next != 2 {
		t.Errorf("%q end before %d", got, next)
	}
	result = brokertest.Produce(t, b, "t", 0, "k2", "d", "k4", "r", "d")
	if got, next := brokertest.Read(t, b, "t", 0, 0); next != 5 || result.Partitions[0].BaseOffset != 2 || result.Partitions[0].Consecutive {
		t.Errorf("%q end before %d, %+v", got, next, result.Partitions)
	}
	brokertest.WantValues(t, brokertest.ReadAll(t, b, "t", 1), "k1", "k2", "k4", "k4")
}
