package cluster

import (
	"strings"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/api"
)

func TestStatusHasTheStartOfTheBrokerThatWasAsked(t *testing.T) {
	began := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	h := Health{Server: "http://a:8640", cluster: &api.Cluster{Brokers: []api.Broker{{HTTP: "http://a:8640", StartedAt: began}, {HTTP: "http://b:8640"}}}}
	for _, b := range h.cluster.Brokers {
		h.addBroker(b)
	}
	if !h.StartedAt.Equal(began) {
		t.Errorf("it began at %v", h.StartedAt)
	}
}

func TestACauseCannotForgeALineOfStatus(t *testing.T) {
	var out strings.Builder
	if err := showProblems(&out, []problem{{What: "derivation", Name: "d", Error: "a\nProblems     none", Remedy: "Resume it."}}); err != nil {
		t.Fatal(err)
	}
	if got := out.String(); !strings.Contains(got, `a\nProblems`) || !strings.Contains(got, "Resume it.") {
		t.Error(got)
	}
}
