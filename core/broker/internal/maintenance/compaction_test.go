package maintenance_test

import (
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/recordtest"
	"github.com/wasmill/wasmill/raftstore/log"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

// TestCompactedTopic: maintenance compacts a topic that asks for it, and no other; its readers, and those of a view, come to the
// end from wherever they begin, and know the last values.
func TestCompactedTopic(t *testing.T) {
	told := brokertest.Compactions{Done: make(chan log.Compacted, 1)}
	b := brokertest.Start(t, broker.Options{MaintainEvery: 10 * time.Millisecond, Observer: told})
	for name, policy := range map[string]string{"table": "compact", "history": "delete"} {
		config := map[string]string{"cleanup.policy": policy, "segment.bytes": "65536", "min.compaction.lag.ms": "0"}
		if _, err := b.CreateTopic(t.Context(), api.TopicSpec{Name: name, Config: config}); err != nil {
			t.Fatal(err)
		}
	}
	m, _, err := b.PutModule(t.Context(), "identity", wasmtest.Identity())
	if err != nil {
		t.Fatal(err)
	}
	view := api.ViewSpec{Topic: "table", Stages: []api.Stage{{Module: "identity", Version: m.Version}}, HiddenRows: api.HiddenRowsOmit}
	if _, _, err := b.PutView(t.Context(), "seen", view, nil); err != nil {
		t.Fatal(err)
	}
	want, written := map[string]string{}, 0
	for removed := int64(0); removed == 0; {
		for range 50 {
			key, value := fmt.Sprint(written%5), fmt.Sprint(written)+strings.Repeat("x", 2<<10)
			for _, topic := range []string{"table", "history"} {
				data := recordtest.Build(t, record.BuilderOptions{}, recordtest.At(time.Now().UnixMilli(), recordtest.Pairs(key+"="+value))...)
				if _, err := b.ProduceBatches(t.Context(), topic, 0, data); err != nil {
					t.Fatal(err)
				}
			}
			want[key] = value
			written++
		}
		select {
		case done := <-told.Done:
			removed = done.Records
		default:
		}
	}
	for _, name := range []string{"table", "seen", "history"} {
		for from := range int64(3) {
			got, n := lastValues(t, b, name, from)
			if !maps.Equal(got, want) {
				t.Errorf("%s, read from %d on, has other last values, those of %d keys", name, from, len(got))
			}
			if compacted := name != "history"; compacted != (n < written-int(from)) {
				t.Errorf("%s has %d of %d records", name, n, written)
			}
		}
	}
}

// lastValues reads a partition to its end.
func lastValues(t *testing.T, b *brokertest.Broker, topic string, offset int64) (last map[string]string, records int) {
	t.Helper()
	last = map[string]string{}
	for {
		resp, err := b.Fetch(t.Context(), broker.FetchRequest{Partitions: []broker.FetchPartition{{Topic: topic, Offset: offset}}})
		if err != nil || resp.Partitions[0].Err != nil {
			t.Fatal(err, resp.Partitions[0].Err)
		}
		p := resp.Partitions[0]
		for _, r := range recordtest.Read(t, p.Batches) {
			last[string(r.Key)] = string(r.Value)
			records++
		}
		resp.Release()
		if p.NextOffset >= p.HighWatermark {
			return last, records
		}
		if p.NextOffset <= offset {
			t.Fatalf("%s: the fetch at %d ends at %d", topic, offset, p.NextOffset)
		}
		offset = p.NextOffset
	}
}
