package sinks_test

import (
	"encoding/json"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record/hopcount"
	"github.com/wasmill/wasmill/wasm/javascript"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

// returning returns a sink that writes to the original of the linked topic orders.
func (w *world) returning() api.SinkSpec {
	_, spec := w.remote(kfake.SeedTopics(1, "orders"))
	w.link(spec.Kafka.Connection)
	w.topic("aside", 1, nil)
	_, _, err := w.PutModule(w.admin, "commands", wasmtest.Commands(0))
	w.check(err)
	spec.Kafka.Topic = "orders"
	return spec
}

func (w *world) derive(topic, output string, stage api.Stage) error {
	stage.Module = "commands"
	_, _, err := w.PutDerivation(w.admin, topic, api.DerivationSpec{Topic: topic, Output: output, Stages: []api.Stage{stage}}, nil)
	return err
}

func TestEveryResourceThatClosesACycleIsRefused(t *testing.T) {
	w := start(t)
	spec := w.returning()
	w.view("seen", "in", 1)
	spec.Topic = "seen"
	w.put(spec)
	const refusal = "would close a cycle through sink"
	w.wantError(w.derive("orders", "in", api.Stage{}), errcode.InvalidPipeline, refusal)
	w.wantError(w.derive("orders", "aside", api.Stage{Routes: []string{"in"}}), errcode.InvalidPipeline, refusal)
	w.wantError(w.derive("orders", "aside", api.Stage{Config: json.RawMessage(`{"to":"in"}`)}), errcode.InvalidPipeline, refusal)
	w.wantError(w.derive("orders", "aside", api.Stage{OnError: api.OnErrorDeadLetter, DeadLetterTopic: "in"}), errcode.InvalidPipeline, refusal)
	w.check(w.derive("orders", "aside", api.Stage{Config: json.RawMessage(`{"to":"in"}`), Routes: []string{}}))
	w.wantError(w.derive("aside", "in", api.Stage{}), errcode.InvalidPipeline, refusal)

	letters := []api.Stage{{Module: "commands", OnError: api.OnErrorDeadLetter, DeadLetterTopic: "in"}}
	_, _, err := w.SetPipeline(w.admin, "aside", api.PipelineSpec{Stages: letters, AllWrites: new(true)}, nil)
	w.wantError(err, errcode.InvalidPipeline, refusal)
}

func TestASinkToAnotherClusterClosesNoCycle(t *testing.T) {
	w := start(t)
	w.returning()
	_, spec := w.remote(kfake.SeedTopics(1, "orders"), kfake.ClusterID("elsewhere"))
	spec.Kafka.Topic = "orders"
	w.put(spec)
	w.check(w.derive("orders", "in", api.Stage{}))
	w.produce("in", "k=1")
	w.awaitCounts(api.SinkCounts{Delivered: 1})
}

func TestASinkHaltsWhenAModuleClosesACycle(t *testing.T) {
	w := start(t)
	spec := w.returning()
	w.topic(wasmtest.CommandTopic, 1, nil)
	spec.Topic = wasmtest.CommandTopic
	w.put(spec)
	w.check(w.derive("orders", "aside", api.Stage{}))
	w.produce(wasmtest.CommandTopic, "k=x") // the module routes this value
	w.awaitState(api.ConnectorHalted, "would circle forever")
}

// The count after the limit is that of a dead letter, which an alert must still be able to deliver.
func TestAnHTTPSinkCountsHops(t *testing.T) {
	w := start(t)
	records := inputs("k=new", "k=last", "k=circles", "k=letter", "k=again")
	for i, hops := range []int{0, hopcount.Max - 1, hopcount.Max, hopcount.Max + 1, 2 * hopcount.Max} {
		hopcount.Sinks.Set(&records[i].Record, hops)
	}
	w.write("in", records)
	spec := w.spec()
	spec.DeadLetterTopic = "dead"
	w.put(spec)
	w.awaitCounts(api.SinkCounts{Delivered: 3, DeadLettered: 2})
	var counts []string
	for _, r := range w.requests() {
		counts = append(counts, r.body+" "+r.Header.Get(hopcount.HTTPHeader))
	}
	for _, letter := range w.records("dead") {
		counts = append(counts, string(letter.Value)+" "+headerOf(letter, string(hopcount.Sinks)))
	}
	wantValues(t, counts, "new 1", "last 16", "letter 18", "circles 17", "again 33")
}

func TestModulesCannotDropTheCountOfHops(t *testing.T) {
	w := start(t)
	wasm, err := javascript.Module("strip.js", []byte(`export function transform(record, out) { out.emit({headers: []}); }`))
	w.check(err)
	_, _, err = w.PutModule(w.admin, "strip", wasm)
	w.check(err)
	strip := []api.Stage{{Module: "strip"}}
	w.topic("first", 1, nil)
	_, _, err = w.SetPipeline(w.admin, "first", api.PipelineSpec{Stages: strip}, nil)
	w.check(err)
	_, _, err = w.PutDerivation(w.admin, "in", api.DerivationSpec{Topic: "first", Output: "in", Stages: strip}, nil)
	w.check(err)
	_, _, err = w.PutView(w.admin, "stripped", api.ViewSpec{Topic: "in", Stages: strip}, nil)
	w.check(err)
	records := inputs("k=returned")
	hopcount.Sinks.Set(&records[0].Record, 3)
	w.write("first", records)
	spec := w.spec()
	spec.Topic = "stripped"
	w.put(spec)
	wantValues(t, []string{w.awaitRequests(1)[0].Header.Get(hopcount.HTTPHeader), headerOf(w.records("stripped")[0], string(hopcount.Sinks))}, "4", "3")
}
