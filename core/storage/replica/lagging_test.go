package replica

import (
	"slices"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
)

// TestLaggingVoterVotesForWhomItDoesNotKnow: a server was cut off while the others were replaced. Its vote is needed, and
// it has never heard of who asks for it.
func TestLaggingVoterVotesForWhomItDoesNotKnow(t *testing.T) {
	simulate(t, func(t *testing.T) {
		ms := startThree(t)
		a := ms.leader()
		others := slices.DeleteFunc(slices.Clone(ms.all), func(m *member) bool { return m == a })
		b, c := others[0], others[1]
		ms.write(3)
		ms.expectEqual(a, c)
		ms.network.Cut(c.id)
		d := ms.join("d")
		ms.setMembers([]raft.ServerID{a.id, c.id, "d"})
		ms.write(3)
		ms.stop(a)
		ms.stop(b)
		ms.network.Heal(c.id)
		ms.write(1)
		ms.expectEqual(d, c)
	})
}

// A request to stand for election can arrive after the replica has copied a configuration in which it does not vote.
func TestLearnerIsNotElected(t *testing.T) {
	simulate(t, func(t *testing.T) {
		ms := &members{t: t, network: replicatest.New("a"), timing: replicatest.Timing}
		a := ms.found("a")
		ms.write(1)
		b := ms.join("b")
		ms.setMembers([]raft.ServerID{"a"}, "b")
		ms.expectEqual(a, b)
		term := a.r.raft.Load().CurrentTerm()
		ms.network.Elect(t, "b", func() bool { return a.r.raft.Load().CurrentTerm() > term })
		if ms.write(1); ms.leader() != a {
			t.Fatal("the learner leads")
		}
		ms.setMembers([]raft.ServerID{"b"})
	})
}
