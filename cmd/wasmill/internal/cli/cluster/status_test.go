package cluster

import (
	"strings"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/api"
)

// TestStatusOfAClusterThatLacksBrokers: a broker that is gone is a problem, and so is what the others cannot do without it.
func TestStatusOfAClusterThatLacksBrokers(t *testing.T) {
	began := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	h := Health{Server: "http://a:8640"}
	h.examineBrokers(&api.Cluster{ClusterID: "c", Leaderless: 2, Brokers: []api.Broker{
		{ID: "1", HTTP: "http://a:8640", State: api.BrokerServing, StartedAt: began, Behind: 3, Failing: 1},
		{ID: "2", HTTP: "http://b:8640", State: api.BrokerUnreachable},
	}})
	var said strings.Builder
	for _, p := range h.Problems {
		said.WriteString(p.What + " " + p.Name + ": " + p.Error + "\n")
	}
	for _, want := range []string{"broker 2: it cannot be reached at http://b:8640", "1 replica damaged", "voting", "2 partitions without a leader", "3 partitions with fewer replicas"} {
		if !strings.Contains(said.String(), want) {
			t.Errorf("no %q in\n%s", want, said.String())
		}
	}
	if !h.StartedAt.Equal(began) {
		t.Errorf("the broker that was asked began at %v", h.StartedAt)
	}
}

func TestStatusOfDerivations(t *testing.T) {
	const reason = "paused: partition 1: a\nProblems     none"
	h := &Health{}
	h.examineDerivation(api.Derivation{Name: "manual", Paused: true, Progress: []api.DerivationProgress{{Lag: 5}}})
	h.examineDerivation(api.Derivation{Name: "old-loss", Account: &api.Account{Discarded: api.RecordOutcome{Records: 3}}})
	h.examineDerivation(api.Derivation{Name: "lossy", Account: &api.Account{Problem: "3 records were discarded"}})
	h.examineDerivation(api.Derivation{
		Name: "halted", Paused: true, PauseReason: reason,
		Progress: []api.DerivationProgress{{Partition: 0, Error: reason}, {Partition: 1, Error: reason}},
	})
	if len(h.Problems) != 2 || h.Problems[0].Name != "lossy" || h.Problems[1].Name != "halted" {
		t.Fatalf("got %+v, want one problem each for lossy and halted", h.Problems)
	}
	var out strings.Builder
	if err := (commands{}).showHealth(&out, h); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"3 records were discarded", "wasmill derive get lossy", `a\nProblems`, "wasmill derive resume halted"} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("no %q in\n%s", want, &out)
		}
	}
}
