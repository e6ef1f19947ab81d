package admin_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/wasm/abi"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

// TestDerivationStaysPaused: a derivation that is paused stays so through a restart, keeps its place, and says how far it is
// behind. A replay derives once more.
func TestDerivationStaysPaused(t *testing.T) {
	dir := t.TempDir()
	b := brokertest.OpenWith(t, broker.Options{DataDir: dir})
	brokertest.MakeTopic(t, b, "source", 1)
	brokertest.MakeTopic(t, b, "derived", 1)
	spec := api.DerivationSpec{Topic: "source", Output: "derived", Stages: []api.Stage{brokertest.Commands(t, b)}}
	if _, _, err := b.PutDerivation(t.Context(), "d", spec, nil); err != nil {
		t.Fatal(err)
	}
	brokertest.Produce(t, b, "source", 0, "k0")
	brokertest.WantValues(t, brokertest.ReadN(t, b, "derived", 0, 1), "k0")
	alter := func(change api.DerivationChange) *api.Derivation {
		t.Helper()
		d, err := b.AlterDerivation(t.Context(), "d", change, nil)
		if err != nil {
			t.Fatal(err)
		}
		return d
	}
	yes, no := true, false
	if d := alter(api.DerivationChange{Paused: &yes}); !d.Paused {
		t.Errorf("paused, it says %+v", d)
	}
	brokertest.Produce(t, b, "source", 0, "k1")
	brokertest.CloseBroker(t, b)
	b = brokertest.OpenWith(t, broker.Options{DataDir: dir})
	if err := b.Parts.Derivations.AwaitBegun(t.Context(), "d"); err != nil { // the task has read its position
		t.Fatal(err)
	}
	if d := alter(api.DerivationChange{Paused: &yes}); !d.Paused || len(d.Progress) != 1 || d.Progress[0].NextOffset != 1 || d.Progress[0].Lag != 1 {
		t.Errorf("after a restart, paused: %+v", d)
	}
	brokertest.WantValues(t, brokertest.ReadAll(t, b, "derived", 1), "k0")
	alter(api.DerivationChange{Paused: &no})
	brokertest.WantValues(t, brokertest.ReadN(t, b, "derived", 0, 2), "k0", "k1")
	alter(api.DerivationChange{StartFrom: "1"})
	brokertest.WantValues(t, brokertest.ReadN(t, b, "derived", 0, 3), "k0", "k1", "k1")
}

func TestEndlessDerivationStaysPaused(t *testing.T) {
	o := broker.Options{DataDir: t.TempDir()}
	b := brokertest.OpenWith(t, o)
	brokertest.MakeTopic(t, b, "source", 1)
	brokertest.MakeTopic(t, b, "derived", 1)
	if _, _, err := b.PutModule(t.Context(), "loop", wasmtest.Hostile()["loop"]); err != nil {
		t.Fatal(err)
	}
	put := func(stage api.Stage) {
		t.Helper()
		spec := api.DerivationSpec{Topic: "source", Output: "derived", Stages: []api.Stage{stage}}
		if _, _, err := b.PutDerivation(t.Context(), "d", spec, nil); err != nil {
			t.Fatal(err)
		}
	}
	paused := func() bool {
		d, err := b.Derivation(t.Context(), "d")
		return err == nil && d.Paused && len(d.Progress) == 1 && strings.Contains(d.Progress[0].Error, "loop@1")
	}
	awaitPause := func() {
		for tick := time.Tick(10 * time.Millisecond); !paused(); {
			<-tick
		}
	}
	put(api.Stage{Module: "loop", Limits: api.StageLimits{FuelPerRecord: abi.LeastFuel}})
	values := slices.Repeat([]string{"k"}, 20)
	brokertest.Produce(t, b, "source", 0, values...)
	awaitPause()
	brokertest.CloseBroker(t, b)
	if b = brokertest.OpenWith(t, o); !paused() {
		t.Error("after a restart it is not paused, or does not say why")
	}
	if d, err := b.AlterDerivation(t.Context(), "d", api.DerivationChange{Paused: new(false)}, nil); err != nil {
		t.Fatal(d, err)
	}
	awaitPause()
	put(brokertest.Commands(t, b))
	brokertest.WantValues(t, brokertest.ReadN(t, b, "derived", 0, len(values)), values...)
}
