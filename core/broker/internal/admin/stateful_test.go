package admin_test

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/broker/internal/shape"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
	"github.com/wasmill/wasmill/plugins"
)

func TestStateStaysWithItsStage(t *testing.T) {
	s := newSandbox(t, brokertest.Start(t, broker.Options{}), "in", "out")
	wasm, err := plugins.Module("unique")
	s.check(err)
	brokertest.Push(t, s.Broker, "unique", wasm)
	by := func(field string) api.Stage {
		return api.Stage{Module: "unique", Config: json.RawMessage(`{"by":"value.` + field + `","within":"1d"}`)}
	}
	var output []string
	// expect produces records and waits for the given ones among them. The last record must be kept.
	expect := func(records string, kept ...int) {
		t.Helper()
		values := strings.Fields(records)
		s.produce(t.Context(), "in", values...)
		for _, n := range kept {
			output = append(output, values[n])
		}
		brokertest.WantValues(t, brokertest.ReadN(t, s.Broker, "out", 0, len(output)), output...)
	}
	// As an older broker would create it, without ids:
	_, err = s.Parts.Changes.Serve(t.Context(), metadata.PutDerivation{
		Name: "out", Topic: "in", Output: "out", Stages: shape.StoredStages([]api.Stage{by("a"), by("b")}), Retire: true,
	}, "")
	s.check(err)
	expect(`{"a":1,"b":2}`, 0)
	s.derive("in", "out", by("b"), by("a"))
	expect(`{"a":1} {"b":2} {"a":2} {"b":1}`, 2, 3)
	s.derive("in", "out", by("b"))
	s.derive("in", "out", by("c"), by("b"))
	expect(`{"b":2} {"c":1} {"c":3} {"c":4}`, 1, 2, 3)

	for id, entries := range map[string]int{"unique": 3, "unique#2": 2} {
		replicatest.Await(t, "the state of "+id+" is checkpointed", func() bool {
			state, err := broker.StateOf(s.Broker.Broker).Read(t.Context(), "out", api.StateQuery{Stage: id})
			return err == nil && state.Stage == id && len(state.Partitions[0].Entries) == entries
		})
	}
	_, err = broker.StateOf(s.Broker.Broker).Read(t.Context(), "out", api.StateQuery{})
	brokertest.WantError(t, err, errcode.InvalidRequest)
}
