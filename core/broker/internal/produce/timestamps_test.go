package produce_test

import (
	"math"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/recordtest"
)

// TestTimestampBounds: what lies too far from the clock is refused, in batches and in records that come one by one, and
// nothing of the request is written.
func TestTimestampBounds(t *testing.T) {
	b := brokertest.Start(t, broker.Options{})
	brokertest.MakeTopic(t, b, "default", 1)
	config := map[string]string{"message.timestamp.before.max.ms": "60000", "message.timestamp.after.max.ms": "9223372036854775807"}
	if _, err := b.CreateTopic(t.Context(), api.TopicSpec{Name: "recent", Config: config}); err != nil {
		t.Fatal(err)
	}
	now := time.Now().UnixMilli()
	for _, tt := range []struct {
		Topic string
		ms    int64
		taken bool
	}{
		{"default", now + 2*time.Hour.Milliseconds(), false}, {"default", now * 1000, false}, {"default", math.MaxInt64, false},
		{"default", now + 30*time.Minute.Milliseconds(), true}, {"default", 0, true}, {"default", -1, true}, {"default", math.MinInt64, true},
		{"recent", now - time.Hour.Milliseconds(), false}, {"recent", 0, false}, {"recent", now, true}, {"recent", -1, true}, {"recent", math.MaxInt64, true},
	} {
		records := recordtest.At(now, recordtest.Values("a", "b"))
		records[1].Timestamp = tt.ms
		_, batches := b.ProduceBatches(t.Context(), tt.Topic, 0, recordtest.Build(t, record.BuilderOptions{}, records...))
		_, single := b.ProduceRecords(t.Context(), tt.Topic, []broker.InputRecord{{Record: records[0]}, {Record: records[1]}})
		for _, err := range []error{batches, single} {
			if tt.taken && err != nil || !tt.taken && !errcode.Is(err, errcode.InvalidTimestamp) {
				t.Errorf("%s, timestamp %d: %v", tt.Topic, tt.ms, err)
			}
		}
	}
	for topicName, want := range map[string]int{"default": 16, "recent": 12} {
		if got, err := brokertest.FetchOne(t, b, topicName, 0); err != nil || len(got) != want {
			t.Errorf("%s holds %d records, %v; want %d", topicName, len(got), err, want)
		}
	}
}

// TestProducersOfOtherClusters: a copied batch does not pass for one of this cluster's producers, and hides none of
// theirs.
func TestProducersOfOtherClusters(t *testing.T) {
	one, other := brokertest.Start(t, broker.Options{}), brokertest.Start(t, broker.Options{})
	brokertest.MakeTopic(t, one, "t", 1)
	brokertest.MakeTopic(t, other, "t", 1)
	ids := map[int64]bool{}
	for _, b := range []*brokertest.Broker{one, other} {
		id, err := b.AllocateProducerID(t.Context())
		if err != nil || ids[id] || id >= 1<<53 {
			t.Fatalf("producer id %d, %v", id, err)
		}
		ids[id] = true
		if _, err := b.ProduceBatches(t.Context(), "t", 0, recordtest.Build(t, recordtest.Sequence(id, 0, 0), recordtest.Values("own")...)); err != nil {
			t.Fatal(err)
		}
	}
	for id := range ids {
		copied := recordtest.Build(t, recordtest.Sequence(id, 0, 1), recordtest.Values("copied")...)
		taken := 0
		for _, b := range []*brokertest.Broker{one, other} {
			_, err := b.ProduceBatches(t.Context(), "t", 0, append(record.Batch(nil), copied...))
			if err == nil {
				taken++
			} else if !errcode.Is(err, errcode.UnknownProducerID) {
				t.Error(err)
			}
		}
		if taken != 1 {
			t.Errorf("%d clusters take producer %d for theirs", taken, id)
		}
		copied.ClearProducer()
		for range 2 {
			if result, err := one.ProduceBatches(t.Context(), "t", 0, append(record.Batch(nil), copied...)); err != nil || result.Partitions[0].Duplicate {
				t.Errorf("without its producer: %+v, %v", result, err)
			}
		}
	}
}
