package admin_test

import (
	"testing"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

// TestPipelineFiguresOfSeveralBrokers: any broker says what a write pipeline did at all of them, and what came of comparing its
// candidate. One that does not answer is left out.
func TestPipelineFiguresOfSeveralBrokers(t *testing.T) {
	c := brokertest.StartCluster(t, 2)
	c.MakeTopic(t, "orders", 2)
	c.Each(t, func(b *brokertest.Broker) error {
		b.Parts.Fresh.Others = func() []raft.ServerID {
			return map[raft.ServerID][]raft.ServerID{"1": {"2"}, "2": {"1", "3"}}[b.Parts.ID]
		}
		if _, _, err := b.PutModule(t.Context(), "second", wasmtest.Commands(1)); err != nil {
			return err
		}
		_, _, err := b.SetPipeline(t.Context(), "orders", api.PipelineSpec{
			Stages: brokertest.PushCommands(t, b), Candidate: &api.CandidateSpec{Stages: []api.Stage{{Module: "second"}}},
		}, nil)
		return err
	})
	for _, b := range c.Brokers {
		for at := b.Parts.Catalog.Table().Topics.Get("orders"); ; {
			if s := at.Write.Current().Rollout().Status(); s.Stats != nil {
				break // the candidate is loaded
			}
		}
	}
	for number := range int32(2) {
		brokertest.Put(t, c.Brokers[0], "orders", number, "kk", "kd", "xk")
	}
	for i, b := range c.Brokers {
		for {
			p, err := b.Pipeline(t.Context(), "orders")
			if err != nil {
				t.Fatal(err)
			}
			found := p.Candidate.Comparison
			if found.Compared < 6 {
				continue
			}
			if found.Compared != 6 || found.Differing != 4 || len(found.Samples) != 4 || found.Skipped != 0 {
				t.Errorf("broker %d: %+v", i+1, found)
			}
			if p.Stats[0].Records != 6 || p.Candidate.Stats[0].Records != 6 || p.Failures[0].Records != 2 {
				t.Errorf("broker %d: %+v, %+v", i+1, p, p.Candidate)
			}
			break
		}
	}
}
