package launch

import (
	"testing"

	"github.com/wasmill/wasmill/core/api"
)

// A requirement that Check ignored would weaken the waits of all suites without failing a test.
func TestHealthChecksOnlyItsRequirements(t *testing.T) {
	for name, test := range map[string]struct {
		want  Health
		fault func(*api.Cluster)
	}{
		"not serving":      {Health{}, func(c *api.Cluster) { c.Brokers[0].State = "" }},
		"leaderless":       {Health{}, func(c *api.Cluster) { c.Leaderless = 1 }},
		"missing broker":   {Health{Brokers: 1}, func(c *api.Cluster) { c.Brokers = nil }},
		"extra partition":  {Health{Partitions: 1}, func(c *api.Cluster) { c.Partitions = 2 }},
		"under-replicated": {Health{InSync: true}, func(c *api.Cluster) { c.Brokers[0].Behind = 1 }},
		"catching up":      {Health{CaughtUp: true}, func(c *api.Cluster) { c.Brokers[0].CatchingUp = 1 }},
		"failing":          {Health{NoFailures: true}, func(c *api.Cluster) { c.Brokers[0].Failing = 1 }},
		"moving":           {Health{NoMoves: true}, func(c *api.Cluster) { c.Moves = make([]api.Move, 1) }},
		"learner":          {Health{NoLearners: true}, func(c *api.Cluster) { c.Brokers[0].Metadata = api.MetadataLearner }},
	} {
		c := &api.Cluster{Partitions: 1, Brokers: []api.Broker{{State: api.BrokerServing}}}
		if err := test.want.Check(c); err != nil {
			t.Errorf("%s: before the fault: %v", name, err)
		}
		test.fault(c)
		if test.want.Check(c) == nil {
			t.Errorf("%s: the fault is accepted", name)
		}
		if err := (Health{}).Check(c); err != nil && test.want != (Health{}) {
			t.Errorf("%s: without the requirement: %v", name, err)
		}
	}
}
