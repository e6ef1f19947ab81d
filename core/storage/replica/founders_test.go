package replica

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
	"github.com/wasmill/wasmill/raftstore/group"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

// TestFoundersBeginWithOneEntry: whatever the order in which each was told of the others, and whenever it comes.
func TestFoundersBeginWithOneEntry(t *testing.T) {
	simulate(t, func(t *testing.T) {
		ms := &members{t: t, network: replicatest.New("a", "b", "c"), timing: replicatest.Timing}
		ms.found("a")
		if leader := ms.all[0].r.Leader(); leader != "" {
			t.Errorf("%q leads alone", leader)
		}
		b := ms.prepare("b")
		b.founders = []raft.ServerID{"c", "b", "a"}
		ms.add(b)
		ms.begin()
		execute(t, ms.leader().r, "2")
		c := ms.found("c") // comes late
		wait(t, "c has everything", func() bool { return c.machine.text() == "begin,2" })
		leader := ms.leader()
		var first [3]raft.Log
		for i, m := range ms.all {
			if got := m.r.Leader(); got != leader.id {
				t.Errorf("%s takes %q for the leader; it is %s", m.id, got, leader.id)
			}
			if err := m.log.GetLog(1, &first[i]); err != nil {
				t.Fatal(err)
			}
			if first[i].Term != 1 || !slices.Equal(first[i].Data, first[0].Data) || !first[i].AppendedAt.Equal(first[0].AppendedAt) {
				t.Errorf("%s begins with %+v, and a with %+v", m.id, first[i], first[0])
			}
		}
	})
}

// TestFounderKnowsThatItsLogIsGone: it has never voted, but others count on what it has stored.
func TestFounderKnowsThatItsLogIsGone(t *testing.T) {
	ms := startMembers(t, "a", "b")
	c := ms.found("c")
	ms.write(5)
	ms.expectEqual(ms.leader(), c)
	if term, _ := c.stable.GetUint64([]byte("LastVoteTerm")); term > 0 {
		t.Fatal("it has voted: this test proves nothing")
	}
	ms.stop(c)
	c.fs, c.machine = vfs.NewMem(), &listing{}
	if r, err := c.start(); err == nil {
		c.close(r)
		t.Error("it founds the group a second time")
	} else if !errors.Is(err, group.ErrLogLost) {
		t.Errorf("got %v", err)
	}
}

// TestFirstFounderLeadsSoon, and the next voter after a leader that is known to have failed: neither waits for the
// election timeout, which is longer than this test may take.
func TestFirstFounderLeadsSoon(t *testing.T) {
	ms := &members{t: t, network: replicatest.New("a", "b", "c"), timing: group.Timing{
		Heartbeat: time.Hour, Election: time.Hour, Lease: time.Hour, Commit: time.Hour,
	}}
	var all []*member
	for _, id := range []raft.ServerID{"b", "a", "c"} {
		m := ms.prepare(id)
		m.founders = []raft.ServerID{"b", "a", "c"}
		ms.add(m)
		all = append(all, m)
	}
	ms.begin() // and everybody learns soon that it is committed
	if leader := ms.leader(); leader.id != "b" {
		t.Errorf("%s leads", leader.id)
	}
	ms.network.Cut("b")
	c := all[2]
	if err := c.r.Campaign(); err != nil {
		t.Fatal(err)
	}
	if err := c.r.WaitReady(t.Context()); err != nil {
		t.Fatal(err)
	}
	ms.network.Heal("b")
}
