package cluster

import (
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/api"
)

// impairedCluster has lost brokers 1 and 2, and the disk of broker 6 is full.
func impairedCluster(moves ...api.Move) *api.Cluster {
	return &api.Cluster{Leader: "3", Leaderless: 1, Moves: moves, Brokers: []api.Broker{
		{ID: "1", State: api.BrokerUnreachable, Draining: true},
		{ID: "2", State: api.BrokerUnreachable},
		{ID: "3", State: api.BrokerServing, Lagging: []api.LaggingReplica{{Topic: "led", Broker: "1"}}},
		{ID: "4", State: api.BrokerServing},
		{ID: "5", State: api.BrokerServing},
		{ID: "6", State: api.BrokerServing, DiskProblem: api.DiskFull},
	}}
}

func move(topic, from, to string) api.Move {
	return api.Move{Topic: topic, From: strings.Split(from, ""), To: strings.Split(to, "")}
}

func TestObstaclesNameTopicsAndRemedies(t *testing.T) {
	for name, test := range map[string]struct {
		move api.Move
		want []string // nil for no obstacle
	}{
		"two of three are lost":    {move("invoices", "123", "423"), []string{"invoices have no majority without brokers 1, 2", "wasmill recover", "delete these"}},
		"one of two is lost":       {move("pair", "13", "43"), []string{"pair have no majority without broker 1,"}},
		"an internal topic":        {move("__transactions", "123", "423"), []string{"__transactions", "wasmill recover", "cannot be deleted"}},
		"the target is lost":       {move("orders", "134", "234"), []string{"orders", "broker 2, which cannot be reached", "drain broker 2"}},
		"the target is full":       {move("orders", "134", "634"), []string{"orders", "broker 6, whose disk is full"}},
		"one of three is lost":     {move("orders", "134", "534"), nil},
		"a former target was lost": {move("led", "1342", "534"), nil},
	} {
		got := obstacles(impairedCluster(test.move))
		if len(got) != min(len(test.want), 1) {
			t.Errorf("%s: %q", name, got)
			continue
		}
		for _, want := range test.want {
			if !strings.Contains(got[0], want) {
				t.Errorf("%s: no %q in %q", name, want, got[0])
			}
		}
	}
}

func TestStalledDrainSaysWhatRemains(t *testing.T) {
	unled := impairedCluster()
	unled.Leader = "2"
	for want, c := range map[string]*api.Cluster{
		"Replicas of a, b are not moving": impairedCluster(move("b", "134", "534"), move("a", "134", "534"), move("c", "345", "346")),
		"add a broker":                    impairedCluster(),
		"metadata leader":                 unled,
	} {
		if got := stalledDrain(c, c.Brokers[0]); !strings.Contains(got, want) {
			t.Errorf("no %q in %q", want, got)
		}
	}
}
