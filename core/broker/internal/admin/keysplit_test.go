package admin_test

import (
	"context"
	"encoding/json"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
)

func TestAFirstRecordStopsTheGrowthOfACompactedTopic(t *testing.T) {
	s := newSandbox(t, brokertest.Start(t, broker.Options{}), "rows")
	s.Parts.Deployments.Limits.Lease, s.Parts.Deployments.Limits.TopicHold = time.Hour, time.Minute // for a slow machine
	_, err := s.AlterTopic(t.Context(), "rows", api.TopicChange{Config: map[string]*string{"cleanup.policy": new("compact")}})
	s.check(err)
	write := func() {
		_, err := s.ProduceRecords(t.Context(), "rows", []broker.InputRecord{{Record: record.Record{Key: []byte("k"), Value: []byte("v")}}})
		s.check(err)
	}
	topics, first := s.Parts.Derivations.Topics, sync.OnceFunc(write)
	grow := topics.Grow
	topics.Grow = func(ctx context.Context, build func(context.Context) (metadata.Command, error)) error {
		return grow(ctx, func(ctx context.Context) (metadata.Command, error) {
			defer first() // after the last check that precedes the hold
			return build(ctx)
		})
	}
	_, err = s.AlterTopic(t.Context(), "rows", api.TopicChange{Partitions: 2})
	if err == nil || !strings.Contains(err.Error(), "is compacted and holds records") {
		t.Errorf("got %v, want a refusal", err)
	}
	if topic := s.Parts.Meta.Image().Topic("rows"); topic.Partitions != 1 || topic.Held != "" {
		t.Errorf("%+v", topic)
	}
	write()
}

// Kafka clients have their own hash functions, so a key can be in any partition of the source.
func TestABacklogCannotSplitTheKeysOfAnEmptyCompactedTopic(t *testing.T) {
	t.Parallel()
	s := newSandbox(t, brokertest.Start(t, broker.Options{}))
	s.Parts.Deployments.Limits.Lease, s.Parts.Deployments.Limits.TopicHold = time.Hour, time.Minute // for a slow machine
	brokertest.MakeTopic(t, s.Broker, "changes", 2)
	_, err := s.CreateTopic(t.Context(), api.TopicSpec{Name: "rows", Partitions: 2, Config: map[string]string{"cleanup.policy": "compact"}})
	s.check(err)
	s.pushPlugin(t, "filter")
	s.derive("changes", "rows", api.Stage{Module: "filter", Config: json.RawMessage(`{"keep":"partition>=0"}`)})
	grow := func(topic string, partitions int32) error {
		_, err := s.AlterTopic(t.Context(), topic, api.TopicChange{Partitions: partitions})
		return err
	}
	write := func(partition int32) {
		row := record.Record{Key: []byte("k"), Value: []byte("v"), Timestamp: time.Now().UnixMilli()}
		_, err := s.ProduceRecords(t.Context(), "changes", []broker.InputRecord{{Record: row, Partition: partition}})
		s.check(err)
	}
	pause := func(paused bool) {
		_, err := s.AlterDerivation(t.Context(), "rows", api.DerivationChange{Paused: &paused}, nil)
		s.check(err)
	}
	pause(true)
	write(0)
	write(1)
	if err := grow("changes", 3); err == nil || !strings.Contains(err.Error(), "give it a partition count") {
		t.Fatalf("got %v, want a refusal", err)
	}

	s.check(grow("rows", 4))
	s.check(grow("changes", 3))
	write(2)
	pause(false)
	var rows, most int64
	replicatest.Await(t, "the rows are derived", func() bool {
		topic, err := s.Topic(t.Context(), "rows")
		s.check(err)
		rows, most = 0, 0
		for _, p := range topic.State {
			rows, most = rows+p.HighWatermark, max(most, p.HighWatermark)
		}
		return rows == 3
	})
	if most != rows {
		t.Errorf("no partition has more than %d of the key's %d records", most, rows)
	}
}
