package produce_test

import (
	"fmt"
	"sync/atomic"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/storage/partition"
	"github.com/wasmill/wasmill/core/stream/derive"
	"github.com/wasmill/wasmill/raftstore/peer"
)

// TestDeletedDerivationsLeaveNoPositions: partitions forget the positions of a derivation that was deleted, at both
// ends, and those of no other.
func TestDeletedDerivationsLeaveNoPositions(t *testing.T) {
	b := brokertest.Start(t, broker.Options{})
	stages := brokertest.PushCommands(t, b)
	brokertest.MakeTopic(t, b, "source", 1)
	brokertest.MakeTopic(t, b, "derived", 1)
	brokertest.MakeTopic(t, b, "other", 1)
	origins := map[string]string{}
	for name, output := range map[string]string{"gone": "derived", "kept": "other"} {
		spec := api.DerivationSpec{Topic: "source", Output: output, Stages: stages}
		if _, _, err := b.PutDerivation(t.Context(), name, spec, nil); err != nil {
			t.Fatal(err)
		}
		origins[name] = fmt.Sprintf("derivation/%d/0", b.Parts.Meta.Image().Derivation(name).ID)
	}
	brokertest.Put(t, b, "source", 0, "k")
	brokertest.Await(t, b, "derived", 0, "k")
	brokertest.Await(t, b, "other", 0, "k")
	known := func(topicName, name string) bool {
		t.Helper()
		topic, err := b.Parts.Writer.Topic(topicName)
		if err != nil {
			t.Fatal(err)
		}
		d, err := b.Parts.Writer.Find(topic, 0)
		if err != nil {
			t.Fatal(err)
		}
		_, ok, err := d.Position(t.Context(), origins[name])
		if err != nil {
			t.Fatal(err)
		}
		return ok
	}
	b.Parts.Maintenance.Partitions(true)
	if !known("derived", "gone") || !known("other", "kept") {
		t.Fatal("a position is forgotten although its derivation runs")
	}
	if err := b.DeleteDerivation(t.Context(), "gone", nil); err != nil {
		t.Fatal(err)
	}
	if !known("source", "gone") {
		t.Fatal("the derivation saved no position when it ended: this test proves nothing")
	}
	b.Parts.Maintenance.Partitions(true)
	if known("source", "gone") || known("derived", "gone") {
		t.Error("a position of the deleted derivation is remembered")
	}
	if !known("other", "kept") {
		t.Error("the position of another derivation is forgotten")
	}
	// Neither what runs nor what is only not running has ended.
	b.Parts.Manager.Close()
	if b.Parts.Manager.Runs(b.Parts.Meta.Image().Derivation("kept").ID) || b.Parts.Origins.Ended(origins["kept"]) {
		t.Error("a derivation that is not deleted and does not run has ended")
	}
	if !b.Parts.Origins.Ended(origins["gone"]) || b.Parts.Origins.Ended("derivation/99/0") || b.Parts.Origins.Ended("another/1/0/1") {
		t.Error("a deleted derivation has not ended, or one that is not known yet has, or what is none")
	}
	deleted := &metadata.Derivation{ID: 1, Name: "slow to end", Topic: "source", Output: "derived"}
	if origins["gone"] != "derivation/1/0" {
		deleted.ID = 2
	}
	b.Parts.Manager.Reconcile(t.Context(), []derive.Spec{{Derivation: deleted}})
	if b.Parts.Origins.Ended(origins["gone"]) {
		t.Error("a derivation has ended whose tasks run")
	}
}

// TestPositionsOutlastTheLastTask: a partition forgets the positions of a deleted derivation only when every broker serves
// its deletion: until then a task of another one may go on from them.
func TestPositionsOutlastTheLastTask(t *testing.T) {
	if testing.Short() {
		t.Skip("slow; make test-full runs it")
	}
	c := brokertest.StartCluster(t, 2)
	var cut atomic.Bool
	c.Lose = func(raft.ServerID, bool) error {
		if cut.Load() {
			return peer.ErrUnreachable
		}
		return nil
	}
	b := c.Brokers[0]
	b.Parts.Fresh.Others = func() []raft.ServerID { return []raft.ServerID{"2"} }
	c.MakeTopic(t, "source", 2)
	c.MakeTopic(t, "derived", 2)
	c.Each(t, func(b *brokertest.Broker) error {
		_, _, err := b.PutDerivation(t.Context(), "d", api.DerivationSpec{Topic: "source", Output: "derived", Stages: brokertest.PushCommands(t, b)}, nil)
		return err
	})
	// What broker 2 derives from partition 1 goes to partition 0 as well, which broker 1 leads.
	origin := fmt.Sprintf("derivation/%d/1", b.Parts.Meta.Image().Derivation("d").ID)
	derived := c.Opened["1derived0"]
	if _, err := derived.Append(t.Context(), partition.Append{Positions: []partition.Position{partition.OffsetPosition(origin, 7)}}); err != nil {
		t.Fatal(err)
	}
	known := func() bool {
		t.Helper()
		b.Parts.Maintenance.Partitions(true)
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
	if err := c.Brokers[1].DeleteDerivation(t.Context(), "d", nil); err != nil {
		t.Fatal(err)
	}
	if known() {
		t.Error("a position is remembered that no broker needs")
	}
}
