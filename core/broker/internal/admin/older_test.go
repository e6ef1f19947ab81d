package admin_test

import (
	"testing"

	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/internal/security/auth"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

// Fuel comes back only through the call that older brokers do not know.
func TestForwardingWaitsForTheAgreedVersion(t *testing.T) {
	c := brokertest.StartCluster(t, 2)
	c.MakeTopic(t, "t", 1)
	for _, b := range c.Brokers {
		set := metadata.SetPipeline{Topic: "t", Stages: []metadata.Stage{{Module: brokertest.Commands(t, b).Module}}}
		if _, err := b.Parts.Changes.Serve(t.Context(), set, ""); err != nil { // Broker.SetPipeline would raise the version
			t.Fatal(err)
		}
	}
	meter := new(auth.FuelMeter)
	ctx := auth.WithMeter(auth.WithPrincipal(t.Context(), "User:alice"), meter)
	if _, err := c.Brokers[1].ProduceBatches(ctx, "t", 0, brokertest.Batch(t, "a")); err != nil || meter.Take() != 0 {
		t.Errorf("the request failed or used the new call: %v", err)
	}
}

func TestPrincipalImportNeedsAllBrokersUpgraded(t *testing.T) {
	b := brokertest.Start(t, broker.Options{})
	older := metadata.RegisterBroker{ID: "1", Incarnation: "a", Peer: "127.0.0.1:1", HTTP: "http://127.0.0.1:1", Knows: 6}
	if _, err := b.Parts.Meta.Propose(t.Context(), older); err != nil {
		t.Fatal(err)
	}
	_, _, err := b.PutModule(t.Context(), "probe", wasmtest.Probe())
	brokertest.WantError(t, err, errcode.UnsupportedVersion)
	brokertest.Commands(t, b)
}

func TestStatefulModulesNeedAllBrokersUpgraded(t *testing.T) {
	b := brokertest.Start(t, broker.Options{})
	older := metadata.RegisterBroker{ID: "1", Incarnation: "a", Peer: "127.0.0.1:1", HTTP: "http://127.0.0.1:1", Knows: 8}
	if _, err := b.Parts.Meta.Propose(t.Context(), older); err != nil {
		t.Fatal(err)
	}
	stateful := wasmtest.With(wasmtest.Parts{Imports: [][4]string{{"wasmill_v1", "state_time", "", wasmtest.I64}}})
	_, _, err := b.PutModule(t.Context(), "stateful", stateful)
	brokertest.WantError(t, err, errcode.UnsupportedVersion)
}
