package admin_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

// One source batch becomes more than a pipeline run may hold, and no producer can send a smaller one.
func TestLargeFanOutLosesNothing(t *testing.T) {
	const records, copies = 1500, 400
	s := newSandbox(t, brokertest.Start(t, broker.Options{}), "in", "out")
	var values []string
	for i := range records {
		values = append(values, fmt.Sprint(i))
	}
	s.produce(t.Context(), "in", values...)
	stages := []api.Stage{
		brokertest.Push(t, s.Broker, "copies", wasmtest.Copies(copies)), brokertest.Push(t, s.Broker, "keep", wasmtest.Identity()),
	}
	firstOnly := slices.Clone(stages)
	firstOnly[0].OnError, firstOnly[1].OnError = api.OnErrorDrop, api.OnErrorDrop // a view cannot return the copies
	s.view("view", "in", firstOnly...)
	brokertest.WantValues(t, s.fetch(t.Context(), "view", 0), values...)
	if got := s.fetch(t.Context(), "view", records-1); !slices.Contains(got, values[records-1]) {
		t.Errorf("a fetch of the last record returns %d others", len(got))
	}
	if testing.Short() {
		return
	}
	s.derive("in", "out", stages...)
	got := brokertest.ReadN(t, s.Broker, "out", 0, records*copies)
	for i, value := range got {
		if value != values[i/copies] {
			t.Fatalf("record %d is %q", i, value)
		}
	}
}

func TestFanOutOfOneRecordIsBoundedByBytes(t *testing.T) {
	s := newSandbox(t, brokertest.Start(t, broker.Options{}), "in")
	brokertest.SetPipeline(t, s.Broker, "in", brokertest.Push(t, s.Broker, "copies", wasmtest.Copies(400)))
	// 400 copies of the second value stay below 34 MiB, but not with the cost of their actions.
	result := s.produce(t.Context(), "in", "small", strings.Repeat("x", 34<<20/400-10))
	if result.Partitions[0].Count != 400 || len(result.Rejected) != 1 || result.Rejected[0].Index != 1 {
		t.Errorf("result %+v", result)
	}
}
