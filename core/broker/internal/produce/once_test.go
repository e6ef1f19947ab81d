package produce_test

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

// inputs are records of the present time, without keys or with those that are given before a colon.
func inputs(values ...string) []broker.InputRecord {
	var out []broker.InputRecord
	for _, v := range values {
		out = append(out, broker.InputRecord{Partition: broker.AnyPartition, Record: record.Record{
			Key: []byte(v[:1]), Value: []byte(v), Timestamp: time.Now().UnixMilli(),
		}})
	}
	return out
}

// TestKeysAreWrittenOnce: through attempts at the same time, restarts, and a pipeline that routes and drops.
func TestKeysAreWrittenOnce(t *testing.T) {
	dir := t.TempDir()
	b := brokertest.OpenDir(t, dir)
	brokertest.MakeTopic(t, b, "t", 4)
	brokertest.MakeTopic(t, b, wasmtest.CommandTopic, 2)
	if _, _, err := b.SetPipeline(t.Context(), "t", api.PipelineSpec{Stages: []api.Stage{brokertest.Commands(t, b)}}, nil); err != nil {
		t.Fatal(err)
	}
	records := inputs("k1", "l2", "m3", "x4", "d5", "r6")
	var attempts sync.WaitGroup
	for range 4 {
		attempts.Go(func() {
			if _, err := b.ProduceOnce(t.Context(), "t", "one", records); err != nil {
				t.Error(err)
			}
		})
	}
	attempts.Wait()
	brokertest.CloseBroker(t, b)
	b = brokertest.OpenDir(t, dir)
	result, err := b.ProduceOnce(t.Context(), "t", "one", inputs("k1", "l2", "m3", "x4", "d5", "r6")) // with later timestamps
	if err != nil || len(result.Dropped) != 1 || len(result.Rejected) != 1 || len(result.Routed) != 1 {
		t.Errorf("the repetition is answered with %+v, %v", result, err)
	}
	brokertest.WantValues(t, brokertest.ReadAll(t, b, "t", 4), "k1", "l2", "m3")
	brokertest.WantValues(t, brokertest.ReadAll(t, b, wasmtest.CommandTopic, 2), "x4")

	_, err = b.ProduceOnce(t.Context(), "t", "one", inputs("k1", "l2", "m3", "x4", "d5", "r7"))
	brokertest.WantError(t, err, errcode.IdempotencyKeyReused)
	if _, err = b.ProduceOnce(t.Context(), "t", "two", records); err != nil {
		t.Error(err)
	}
	brokertest.WantValues(t, brokertest.ReadAll(t, b, "t", 4), "k1", "k1", "l2", "l2", "m3", "m3")
}

// TestKeysAndAddedPartitions: records that would go elsewhere now are not written a second time.
func TestKeysAndAddedPartitions(t *testing.T) {
	b := brokertest.OpenDir(t, t.TempDir())
	brokertest.MakeTopic(t, b, "t", 1)
	for i := range 20 {
		if _, err := b.ProduceOnce(t.Context(), "t", fmt.Sprint(i), inputs(fmt.Sprint(string(rune('a'+i)), i))); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := b.AlterTopic(t.Context(), "t", api.TopicChange{Partitions: 5}); err != nil {
		t.Fatal(err)
	}
	refused := 0
	for i := range 20 {
		_, err := b.ProduceOnce(t.Context(), "t", fmt.Sprint(i), inputs(fmt.Sprint(string(rune('a'+i)), i)))
		if err != nil {
			brokertest.WantError(t, err, errcode.IdempotencyKeyReused)
			refused++
		}
	}
	if got := brokertest.ReadAll(t, b, "t", 5); len(got) != 20 || refused == 0 || refused == 20 {
		t.Errorf("%d records after 20 repetitions, of which %d were refused", len(got), refused)
	}
}

// TestLargeKeyedRequest: a request that becomes many batches is repeated batch by batch.
func TestLargeKeyedRequest(t *testing.T) {
	b := brokertest.OpenDir(t, t.TempDir())
	if _, err := b.CreateTopic(t.Context(), api.TopicSpec{Name: "t", Config: map[string]string{"max.message.bytes": "1024"}}); err != nil {
		t.Fatal(err)
	}
	var values []string
	for i := range 1000 {
		values = append(values, fmt.Sprintf("value %04d", i))
	}
	for range 2 {
		result, err := b.ProduceOnce(t.Context(), "t", "one", inputs(values...))
		if err != nil || len(result.Partitions) < 10 {
			t.Fatalf("%d batches, %v", len(result.Partitions), err)
		}
	}
	brokertest.WantValues(t, brokertest.ReadAll(t, b, "t", 1), values...)
}

// TestKeysAndOtherBatches: records that would come in other batches now, as the limit of a batch has changed, are not
// written a second time, although the first batch is the same.
func TestKeysAndOtherBatches(t *testing.T) {
	b := brokertest.OpenDir(t, t.TempDir())
	if _, err := b.CreateTopic(t.Context(), api.TopicSpec{Name: "t", Config: map[string]string{"max.message.bytes": "2000"}}); err != nil {
		t.Fatal(err)
	}
	request := func(key int) []broker.InputRecord {
		return inputs(fmt.Sprintf("a%01300d", key), fmt.Sprintf("b%0750d", key), fmt.Sprintf("c%0750d", key))
	}
	const keys = 10
	for key := range keys {
		if _, err := b.ProduceOnce(t.Context(), "t", fmt.Sprint(key), request(key)); err != nil {
			t.Fatal(err)
		}
	}
	less := "1500"
	if _, err := b.AlterTopic(t.Context(), "t", api.TopicChange{Config: map[string]*string{"max.message.bytes": &less}}); err != nil {
		t.Fatal(err)
	}
	for key := range keys {
		_, err := b.ProduceOnce(t.Context(), "t", fmt.Sprint(key), request(key))
		brokertest.WantError(t, err, errcode.IdempotencyKeyReused)
	}
	if got := brokertest.ReadAll(t, b, "t", 1); len(got) != 3*keys {
		t.Errorf("%d records of %d", len(got), 3*keys)
	}
}

// TestKeysAndLaterTimestamps: records without a timestamp get that of the attempt, and must come in the same batches
// however far that is from the timestamps which others have of their own.
func TestKeysAndLaterTimestamps(t *testing.T) {
	b := brokertest.OpenDir(t, t.TempDir())
	if _, err := b.CreateTopic(t.Context(), api.TopicSpec{Name: "t", Config: map[string]string{"max.message.bytes": "1024"}}); err != nil {
		t.Fatal(err)
	}
	begin := time.Now().Add(-time.Hour)
	const records = 300
	for attempt := range 3 {
		request := inputs(slices.Repeat([]string{"value"}, records)...)
		for i := range request {
			request[i].Timestamp = begin.UnixMilli()
			if i%2 == 1 {
				request[i].Timestamp += int64(attempt) * 1000
			}
		}
		if _, err := b.ProduceOnce(t.Context(), "t", "one", request); err != nil {
			t.Errorf("attempt %d: %v", attempt, err)
		}
	}
	if got := brokertest.ReadAll(t, b, "t", 1); len(got) != records {
		t.Errorf("%d records of %d", len(got), records)
	}
}

// TestOneKeyForTwoRequests: of two requests with other records that come at the same time under one key, one is written.
func TestOneKeyForTwoRequests(t *testing.T) {
	b := brokertest.OpenDir(t, t.TempDir())
	if _, err := b.CreateTopic(t.Context(), api.TopicSpec{Name: "t"}); err != nil {
		t.Fatal(err)
	}
	const keys = 50
	for key := range keys {
		outcomes := make(chan error, 2)
		for _, value := range []string{"one", "other"} {
			go func() {
				_, err := b.ProduceOnce(t.Context(), "t", fmt.Sprint(key), inputs(value))
				outcomes <- err
			}()
		}
		first, second := <-outcomes, <-outcomes
		if first == nil {
			first, second = second, first
		}
		if second != nil {
			t.Errorf("none is written: %v, %v", first, second)
		}
		brokertest.WantError(t, first, errcode.IdempotencyKeyReused)
	}
	if got := brokertest.ReadAll(t, b, "t", 1); len(got) != keys {
		t.Errorf("%d records are written of %d", len(got), keys)
	}
}
