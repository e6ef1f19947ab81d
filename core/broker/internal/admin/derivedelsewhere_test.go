package admin_test

import (
	"testing"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/metadata"
)

// TestDerivationFromSeveralBrokers: each partition of the source is derived by the broker that leads it, and any broker
// knows how far all of them are, and what their stages did.
func TestDerivationFromSeveralBrokers(t *testing.T) {
	c := brokertest.StartCluster(t, 2)
	c.MakeTopic(t, "source", 2)
	c.MakeTopic(t, "derived", 2)
	c.Each(t, func(b *brokertest.Broker) error {
		b.Parts.Fresh.Others = func() []raft.ServerID { return map[raft.ServerID][]raft.ServerID{"1": {"2"}, "2": {"1"}}[b.Parts.ID] }
		stages := brokertest.PushCommands(t, b)
		stages[0].OnError = api.OnErrorDrop
		_, _, err := b.PutDerivation(t.Context(), "d", api.DerivationSpec{
			Topic: "source", Output: "derived", StartFrom: metadata.StartLatest, Stages: stages,
		}, nil)
		return err
	})
	for number := range int32(2) {
		brokertest.Put(t, c.Brokers[0], "source", number, "k", "trap")
	}
	for i, b := range c.Brokers {
		for {
			d, err := b.Derivation(t.Context(), "d")
			if err != nil || len(d.Progress) != 2 || d.Progress[0].Error+d.Progress[1].Error != "" {
				t.Fatalf("broker %d: %+v, %v", i+1, d, err)
			}
			if d.Progress[0].NextOffset == 2 && d.Progress[1].NextOffset == 2 {
				// Each broker replaces three instances: for the batch, for the record on a used instance, and on a new one.
				if len(d.Stats) != 1 || d.Stats[0].Records != 4 || d.Stats[0].Kept != 2 || d.Stats[0].Replaced != 6 {
					t.Errorf("broker %d: the stage did %+v, want 4 records", i+1, d.Stats)
				}
				break
			}
		}
	}
}
