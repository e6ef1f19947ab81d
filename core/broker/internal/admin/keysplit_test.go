package admin_test

import (
	"context"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record"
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
