package httpapi

import (
	"bytes"
	"context"
	"encoding/json"
	"net/http"
	"reflect"
	"testing"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
)

// scripted is a broker that returns prepared results.
type scripted struct {
	*broker.Broker
	produced map[string]*broker.ProduceResult // by topic
	fetched  broker.FetchedPartition
	dryRun   *broker.DryRunResult
}

func (s scripted) ProduceRecords(_ context.Context, topic string, _ []broker.InputRecord) (*broker.ProduceResult, error) {
	return s.produced[topic], nil
}

func (s scripted) Fetch(context.Context, broker.FetchRequest) (*broker.FetchResponse, error) {
	return broker.NewFetchResponse([]broker.FetchedPartition{s.fetched}, nil), nil
}

func (s scripted) DryRun(context.Context, string, int, broker.DryRunRequest) (*broker.DryRunResult, error) {
	return s.dryRun, nil
}

// TestHandWrittenAnswersFitTheShapes reads what is encoded by hand into the shapes of core/api, strictly,
// and writes it again from there: both must be the same JSON.
func TestHandWrittenAnswersFitTheShapes(t *testing.T) {
	t.Parallel()
	failure := errcode.New(errcode.DiskFull, "full").With("free", 1)
	produced := &broker.ProduceResult{
		Topic: "orders",
		Partitions: []broker.ProducedPartition{
			{Partition: 1, BaseOffset: 2, Count: 3, Duplicate: true},
			{Partition: 2, BaseOffset: -1, Error: failure},
		},
		Dropped:  []int{4},
		Rejected: []broker.RejectedRecord{{Index: 5, Code: 6, Message: `"no"`, Module: "m@1"}},
		Routed:   []broker.RoutedRecord{{Index: 7, Topic: "other", Partition: 8, Offset: 9}},
	}
	fetched := broker.FetchedPartition{Topic: "orders", Partition: 1, HighWatermark: 4, LogStartOffset: 2, NextOffset: 3}
	dryRun := &broker.DryRunResult{
		Module: "m@1", Elapsed: 5, Fuel: 6, Logs: []api.DryRunLine{{Level: "info", Line: `"said"`}}, LogsOmitted: 7,
		Metrics: map[string]int64{"seen": 8}, MissingTopics: []string{"none"}, Warnings: []string{"odd"},
		Bench: &api.DryRunBench{Records: 1, CPUNS: 2, Fuel: 3, Profile: []byte{4}},
		Verdicts: []broker.DryRunVerdict{
			{Index: 0, Verdict: "rejected", Failed: true, Code: 42, Message: "no key"},
			{Index: 1, Verdict: "kept", Fuel: 9, Elapsed: 10, Outputs: []broker.DryRunOutput{{
				Topic: "orders", Partition: -1, Record: record.Record{
					Timestamp: 7, Key: []byte("k"), Value: []byte{0xff},
					Headers: []record.RecordHeader{{Key: []byte("h"), Value: []byte("v")}},
				},
			}}},
		}}
	b := openBroker(t, broker.Options{})
	ts := serveRoutes(t, Options{}, b, routesThrough(scripted{
		Broker: b, produced: map[string]*broker.ProduceResult{"orders": produced, "empty": {}}, fetched: fetched, dryRun: dryRun,
	}))
	const records = `{"records":[{},{}]}`
	frame := ts.want(http.StatusOK, ts.post("/v1/fetch", mediaJSON,
		`{"partitions":[{"topic":"orders","partition":1,"offset":3}]}`, "Accept", mediaFetch)).body
	var head struct{ Partitions []json.RawMessage }
	if err := json.Unmarshal(frame[4:], &head); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		name  string
		text  []byte
		shape any
	}{
		{"produced", ts.want(http.StatusMultiStatus, ts.post("/v1/topics/orders/records", mediaJSON, records)).body, &api.ProduceResult{}},
		{"nothing produced", ts.want(http.StatusOK, ts.post("/v1/topics/empty/records", mediaJSON, records)).body, &api.ProduceResult{}},
		{"fetched", head.Partitions[0], &api.FetchedHead{}},
		{"dry run", ts.want(http.StatusOK, ts.post("/v1/modules/m/dry-run", mediaJSON, records)).body, &api.DryRunResult{}},
	} {
		dec := json.NewDecoder(bytes.NewReader(c.text))
		dec.DisallowUnknownFields()
		if err := dec.Decode(c.shape); err != nil {
			t.Errorf("%s: %v in %s", c.name, err, c.text)
			continue
		}
		again, err := json.Marshal(c.shape)
		if err != nil || !reflect.DeepEqual(asValue(t, again), asValue(t, c.text)) {
			t.Errorf("%s: %v\nanswer %s\nshape  %s", c.name, err, c.text, again)
		}
	}
}

func asValue(t *testing.T, text []byte) (v any) {
	t.Helper()
	if err := json.Unmarshal(text, &v); err != nil {
		t.Fatal(err)
	}
	return v
}
