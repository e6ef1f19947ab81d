package broker

import (
	"testing"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/metadata"
)

// TestDerivationFromSeveralBrokers: each partition of the source is derived by the broker that leads it, and any broker
// knows how far all of them are, and what their stages did.
func TestDerivationFromSeveralBrokers(t *testing.T) {
	c := startCluster(t, 2)
	c.makeTopic(t, "source", 2)
	c.makeTopic(t, "derived", 2)
	c.each(t, func(b *Broker) error {
		b.fresh.Others = func() []raft.ServerID { return map[raft.ServerID][]raft.ServerID{"1": {"2"}, "2": {"1"}}[b.id] }
		_, _, err := b.PutDerivation(t.Context(), "d", api.DerivationSpec{
			Topic: "source", Output: "derived", StartFrom: metadata.StartLatest, Stages: pushCommands(t, b),
		}, nil)
		return err
	})
	for number := range int32(2) {
		put(t, c.brokers[0], "source", number, "k")
	}
	for i, b := range c.brokers {
		for {
			d, err := b.Derivation(t.Context(), "d")
			if err != nil || len(d.Progress) != 2 || d.Progress[0].Error+d.Progress[1].Error != "" {
				t.Fatalf("broker %d: %+v, %v", i+1, d, err)
			}
			if d.Progress[0].NextOffset == 1 && d.Progress[1].NextOffset == 1 {
				if len(d.Stats) != 1 || d.Stats[0].Records != 2 || d.Stats[0].Kept != 2 {
					t.Errorf("broker %d: the stage did %+v, want 2 records", i+1, d.Stats)
				}
				break
			}
		}
	}
}
