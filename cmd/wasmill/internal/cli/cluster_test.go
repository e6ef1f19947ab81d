package cli

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/wasmill/wasmill/core/api"
)

// TestDrainOutwaitsARestart replays what a cluster reports while the draining broker is down, has just started with old metadata,
// and is drained. The command says what it waits for, and ends at the last of these.
func TestDrainOutwaitsARestart(t *testing.T) {
	t.Parallel()
	reports := []api.Cluster{
		{
			Brokers: []api.Broker{{ID: "2", State: api.BrokerUnreachable, Draining: true, Partitions: 1}},
			Moves:   []api.Move{{Topic: "orders", From: []string{"2"}, To: []string{"1"}}},
		},
		{Brokers: []api.Broker{{ID: "2", State: api.BrokerServing}}},
		{Brokers: []api.Broker{{ID: "2", State: api.BrokerServing, Draining: true}}},
	}
	var asked atomic.Int32
	replay := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var answer any = reports[0].Brokers[0]
		if r.URL.Path == "/v1/cluster" {
			answer = reports[asked.Add(1)-1]
		}
		_ = json.NewEncoder(w).Encode(answer)
	}))
	defer replay.Close()
	r := at(t, replay.URL, "", "cluster", "drain", "2")
	if r.code != 0 || asked.Load() != 3 || !strings.Contains(r.err, "orders have no majority without broker 2") {
		t.Errorf("after %d reports: %+v", asked.Load(), r)
	}
}

func TestRepairOfASoundBroker(t *testing.T) {
	if out := must(t, "", "cluster", "repair"); !strings.Contains(out, "verified, 0 rebuilt") {
		t.Error(out)
	}
}
