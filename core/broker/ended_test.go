package broker

import (
	"fmt"
	"sync/atomic"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/derive"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/partition"
	"github.com/wasmill/wasmill/raftstore/peer"
)

// TestDeletedDerivationsLeaveNoPositions: partitions forget the positions of a derivation that was deleted, at both
// ends, and those of no other.
func TestDeletedDerivationsLeaveNoPositions(t *testing.T) {
	b := start(t, Options{})
	stages := pushCommands(t, b)
	makeTopic(t, b, "source", 1)
	makeTopic(t, b, "derived", 1)
	makeTopic(t, b, "other", 1)
	origins := map[string]string{}
	for name, output := range map[string]string{"gone": "derived", "kept": "other"} {
		spec := api.DerivationSpec{Topic: "source", Output: output, Stages: stages}
		if _, _, err := b.PutDerivation(t.Context(), name, spec, nil); err != nil {
			t.Fatal(err)
		}
		origins[name] = fmt.Sprintf("derivation/%d/0", b.meta.Image().Derivation(name).ID)
	}
	put(t, b, "source", 0, "k")
	await(t, b, "derived", 0, "k")
	await(t, b, "other", 0, "k")
	known := func(topicName, name string) bool {
		t.Helper()
		topic, err := b.writer.Topic(topicName)
		if err != nil {
			t.Fatal(err)
		}
		d, err := b.writer.Find(topic, 0)
		if err != nil {
			t.Fatal(err)
		}
		_, ok, err := d.Position(t.Context(), origins[name])
		if err != nil {
			t.Fatal(err)
		}
		return ok
	}
	b.maintenance.Partitions(true)
	if !known("derived", "gone") || !known("other", "kept") {
		t.Fatal("a position is forgotten although its derivation runs")
	}
	if err := b.DeleteDerivation(t.Context(), "gone", nil); err != nil {
		t.Fatal(err)
	}
	if !known("source", "gone") {
		t.Fatal("the derivation saved no position when it ended: this test proves nothing")
	}
	b.maintenance.Partitions(true)
	if known("source", "gone") || known("derived", "gone") {
		t.Error("a position of the deleted derivation is remembered")
	}
	if !known("other", "kept") {
		t.Error("the position of another derivation is forgotten")
	}
	// Neither what runs nor what is only not running has ended.
	b.manager.Close()
	if b.manager.Runs(b.meta.Image().Derivation("kept").ID) || b.origins.Ended(origins["kept"]) {
		t.Error("a derivation that is not deleted and does not run has ended")
	}
	if !b.origins.Ended(origins["gone"]) || b.origins.Ended("derivation/99/0") || b.origins.Ended("another/1/0/1") {
		t.Error("a deleted derivation has not ended, or one that is not known yet has, or what is none")
	}
	deleted := &metadata.Derivation{ID: 1, Name: "slow to end", Topic: "source", Output: "derived"}
	if origins["gone"] != "derivation/1/0" {
		deleted.ID = 2
	}
	b.manager.Reconcile(t.Context(), []derive.Spec{{Derivation: deleted}})
	if b.origins.Ended(origins["gone"]) {
		t.Error("a derivation has ended whose tasks run")
	}
}

// TestPositionsOutlastTheLastTask: a partition forgets the positions of a deleted derivation only when every broker serves
// its deletion: until then a task of another one may go on from them.
func TestPositionsOutlastTheLastTask(t *testing.T) {
	c := startCluster(t, 2)
	var cut atomic.Bool
	c.lose = func(raft.ServerID, bool) error {
		if cut.Load() {
			return peer.ErrUnreachable
		}
		return nil
	}
	b := c.brokers[0]
	b.fresh.Others = func() []raft.ServerID { return []raft.ServerID{"2"} }
	c.makeTopic(t, "source", 2)
	c.makeTopic(t, "derived", 2)
	c.each(t, func(b *Broker) error {
		_, _, err := b.PutDerivation(t.Context(), "d", api.DerivationSpec{Topic: "source", Output: "derived", Stages: pushCommands(t, b)}, nil)
		return err
	})
	// What broker 2 derives from partition 1 goes to partition 0 as well, which broker 1 leads.
	origin := fmt.Sprintf("derivation/%d/1", b.meta.Image().Derivation("d").ID)
	derived := c.opened["1derived0"]
	if _, err := derived.Append(t.Context(), partition.Append{Positions: []partition.Position{partition.OffsetPosition(origin, 7)}}); err != nil {
		t.Fatal(err)
	}
	known := func() bool {
		t.Helper()
		b.maintenance.Partitions(true)
		_, ok, err := derived.Position(t.Context(), origin)
		if err != nil {
			t.Fatal(err)
		}
		return ok
	}
	cut.Store(true)
	if err := b.DeleteDerivation(t.Context(), "d", nil); err != nil {
		t.Fatal(err)
	}
	if !known() {
		t.Fatal("a position is forgotten although another broker may run the derivation")
	}
	cut.Store(false)
	if err := c.brokers[1].DeleteDerivation(t.Context(), "d", nil); err != nil {
		t.Fatal(err)
	}
	if known() {
		t.Error("a position is remembered that no broker needs")
	}
}
