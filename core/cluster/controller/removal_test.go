package controller

import (
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
)

// TestStoppedBrokerIsRemoved, whichever it is of three: the two that are left need no vote of it, at any moment.
func TestStoppedBrokerIsRemoved(t *testing.T) {
	for _, id := range []raft.ServerID{"1", "2", "3"} {
		t.Run(string(id), func(t *testing.T) {
			bs := newBrokers(t, 3)
			bs.stop(id)
			bs.leader().propose(metadata.RemoveBroker{ID: string(id)})
			bs.awaitVoters(1, 2)
			if members := bs.leader().Members(); slices.Contains(members, string(id)) {
				t.Errorf("broker %s is removed, and the members are %q", id, members)
			}
			bs.leader().propose(metadata.AllocateProducerIDs{Count: 1})
		})
	}
}

// TestBrokersAreRemovedTogether, and nobody reaches them from the moment on at which the image has them no longer.
func TestBrokersAreRemovedTogether(t *testing.T) {
	bs := newBrokers(t, 3)
	for _, id := range []string{"2", "3"} {
		bs.leader().propose(metadata.RemoveBroker{ID: id})
		bs.network.Cut(raft.ServerID(id))
	}
	replicatest.Await(t, "a group of one", func() bool { return len(bs.broker("1").Members()) == 1 })
	bs.broker("1").propose(metadata.AllocateProducerIDs{Count: 1})
}

// A follower can apply a command before the leader does. What a client has seen there holds for its next request.
func TestNoDecisionRestsOnTheLaggingImageOfTheLeader(t *testing.T) {
	for name, request := range map[string]func(leader *fixture) error{
		"a removal": func(leader *fixture) error {
			_, err := leader.Propose(t.Context(), metadata.RemoveBroker{ID: "4"})
			return err
		},
		"a refresh": func(leader *fixture) error {
			err := leader.Refresh(t.Context())
			if err == nil && leader.Image().Topic("t") != nil {
				t.Error("the refreshed image has the deleted topic")
			}
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			bs := newBrokers(t, 4)
			leader, other := bs.leader(), bs.broker("4")
			other.propose(metadata.CreateTopic{Name: "t", Partitions: 1, Replication: 1, Replicas: [][]string{{"4"}}})
			if err := leader.Refresh(t.Context()); err != nil {
				t.Fatal(err)
			}
			var deletion sync.WaitGroup
			defer deletion.Wait()
			leader.machine.mu.Lock() // it cannot publish another image
			deletion.Go(func() { _, _ = leader.Propose(t.Context(), metadata.DeleteTopic{Name: "t"}) })
			replicatest.Await(t, "a follower applies the deletion", func() bool { return other.Image().Topic("t") == nil })
			time.AfterFunc(100*time.Millisecond, leader.machine.mu.Unlock) // after a request that does not wait has failed
			if err := request(leader); err != nil {
				t.Error(err)
			}
		})
	}
}
