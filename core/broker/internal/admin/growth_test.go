package admin_test

import (
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
	"github.com/wasmill/wasmill/plugins"
)

// TestGrowthBoundaryIsExact adds partitions under load. Each record must be where the partition count of its side of the
// boundaries puts it.
func TestGrowthBoundaryIsExact(t *testing.T) {
	for name, entry := range map[string]string{"producer": "grown", "derivation": "in"} {
		t.Run(name, func(t *testing.T) {
			const batch, partitions = 32, 12
			s := newSandbox(t, brokertest.Start(t, broker.Options{}), "in", "grown")
			s.Parts.Deployments.Limits.Lease, s.Parts.Deployments.Limits.TopicHold = time.Hour, time.Minute // for a slow machine
			wasm, err := plugins.Module("rekey")
			s.check(err)
			rekey := brokertest.Push(t, s.Broker, "rekey", wasm)
			rekey.Config = []byte(`{"fields":["k"]}`)
			s.derive("in", "grown", rekey)
			value := func(n int) string { return fmt.Sprintf(`{"k":"%d"}`, n) }
			var records []broker.InputRecord
			for n := range batch {
				records = append(records, broker.InputRecord{Partition: -1, Record: record.Record{Key: fmt.Append(nil, n), Value: []byte(value(n))}})
			}
			var sent atomic.Int64
			var stopped atomic.Bool
			var producers sync.WaitGroup
			stop := func() { stopped.Store(true); producers.Wait() }
			defer stop()
			for range 2 {
				producers.Go(func() {
					for !stopped.Load() {
						if _, err := s.ProduceRecords(t.Context(), entry, records); err == nil {
							sent.Add(batch)
						}
					}
				})
			}
			for count := int32(2); count <= partitions; count++ {
				before := sent.Load()
				replicatest.Await(t, "more records", func() bool { return sent.Load() > before })
				_, err := s.AlterTopic(t.Context(), "grown", api.TopicChange{Partitions: count})
				s.check(err)
			}
			stop()
			topic := s.Parts.Meta.Image().Topic("grown")
			if len(topic.Growth) != partitions-1 {
				t.Fatalf("the topic has %d of %d boundaries", len(topic.Growth), partitions-1)
			}
			for number := range int32(partitions) {
				end, err := s.ResolveOffset(t.Context(), "grown", number, broker.OffsetSpec{At: broker.OffsetLatest})
				s.check(err)
				for offset, got := range brokertest.ReadN(t, s.Broker, "grown", number, int(end)) {
					count, key := topic.PartitionsAt(number, int64(offset)), got[len(`{"k":"`):len(got)-2]
					if record.PartitionForKey([]byte(key), count) != number {
						t.Fatalf("key %s at offset %d of partition %d was not placed for %d partitions", key, offset, number, count)
					}
				}
			}
		})
	}
}

// A partition without a leader gets its boundary before its next record, here a derived one.
func TestGrowthWithoutALeaderGetsItsBoundaryLater(t *testing.T) {
	s := newSandbox(t, brokertest.Start(t, broker.Options{}), "in", "grown")
	brokertest.Put(t, s.Broker, "grown", 0, "old")
	_, err := s.Parts.Changes.Serve(t.Context(), metadata.AlterTopic{Name: "grown", Partitions: 2, Ends: []int64{metadata.UnknownEnd}}, "grown")
	s.check(err)
	if topic := s.Parts.Meta.Image().Topic("grown"); !topic.AwaitsEnd(0) || topic.Held != "" {
		t.Fatalf("%+v", topic)
	}
	brokertest.Put(t, s.Broker, "in", 0, "new")
	s.derive("in", "grown", api.Stage{Module: "pass"})
	brokertest.ReadN(t, s.Broker, "grown", 0, 2)
	if topic := s.Parts.Meta.Image().Topic("grown"); topic.Growth[0].Boundary(0) != 1 {
		t.Errorf("%+v", topic)
	}
}
