package share_test

import (
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/server/kafkaapi/internal/kafkatest"
)

func TestOnlyTheFirstRecordExceedsTheByteLimit(t *testing.T) {
	f := start(t, kafkatest.Options{}, 1)
	f.CreateTopic("more", 1)
	large := strings.Repeat("x", 6000)
	for _, topic := range []string{"jobs", "more"} {
		f.send(topic, 0, large, large, large, large)
	}
	m := f.join("ann", "jobs", "more")
	for _, step := range []struct{ maxBytes, records int }{{10_000, 1}, {1, 1}, {15_000, 2}, {10_000, 1}, {20_000, 3}} {
		q := m.request(9, patience/2)
		q.MaxBytes = int32(step.maxBytes)
		got := strings.ReplaceAll(f.describe(m.ask(q)), large, "")
		if len(strings.Fields(got)) != step.records || strings.Count(got, "#1") != step.records {
			t.Fatalf("%d bytes: fetched %q, want %d first deliveries", step.maxBytes, got, step.records)
		}
	}
}
