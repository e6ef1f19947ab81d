package cli

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/api"
)

func TestStatusOfASoundBroker(t *testing.T) {
	name := topic(t, "-p", "2")
	must(t, "a\nb\nc\n", "produce", name)
	var h health
	if err := json.Unmarshal([]byte(must(t, "", "status", "--json")), &h); err != nil || h.Records < 3 || h.Topics < 1 || len(h.Problems) != 0 {
		t.Errorf("%+v, %v", h, err)
	}
	if out := must(t, "", "status"); !strings.Contains(out, "Problems     none") {
		t.Errorf("%s", out)
	}
}

func TestTopicListCounts(t *testing.T) {
	name := topic(t, "-p", "2")
	must(t, "a\nb\nc\n", "produce", name)
	for line := range strings.Lines(must(t, "", "topic", "list")) {
		if f := strings.Fields(line); f[0] == name {
			if f[3] != "3" || f[4] == "0" {
				t.Errorf("%s", line)
			}
			return
		}
	}
	t.Errorf("%s is not listed", name)
}

// What can be deleted is, whatever stands before it, and the exit code says that there is a rest.
func TestDeleteGoesOnBehindAFailure(t *testing.T) {
	first, second := topic(t), topic(t)
	r := at(t, server, "", "topic", "delete", "nowhere", first, "neither", second)
	if r.code != ExitPartial || !strings.Contains(r.out, "deleted "+first+", "+second) || !strings.Contains(r.err, "nowhere") || !strings.Contains(r.err, "neither") {
		t.Errorf("%+v", r)
	}
	if r := at(t, server, "", "topic", "delete", first); r.code != ExitNotFound {
		t.Errorf("%+v", r)
	}
}

// TestStatusOfAClusterThatLacksBrokers: a broker that is gone is a problem, and so is what the others cannot do without it.
func TestStatusOfAClusterThatLacksBrokers(t *testing.T) {
	began := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	h := health{Server: "http://a:8640"}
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
