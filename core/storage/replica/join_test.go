package replica

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
	"github.com/wasmill/wasmill/raftstore/group"
	"github.com/wasmill/wasmill/raftstore/snapshot"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

// TestJoining: an empty replica that joins a group founds none, and gets what the others have, and then what
// is written while one of them is away.
func TestJoining(t *testing.T) {
	simulate(t, func(t *testing.T) {
		ms := &members{t: t, network: replicatest.New("a", "b", "c"), timing: replicatest.Timing}
		a, b := ms.found("a"), ms.found("b")
		ms.begin()
		execute(t, ms.leader().r, "2")
		c := ms.prepare("c")
		c.join = true
		ms.add(c)
		wait(t, "c has what was there", func() bool { return c.machine.text() == "begin,2" })
		ms.elect(a)
		ms.network.Cut(b.id)
		if err := a.r.WaitReady(t.Context()); err != nil {
			t.Fatal(err)
		}
		execute(t, a.r, "3")
		wait(t, "c has what is new", func() bool { return c.machine.text() == "begin,2,3" })
		ms.network.Heal(b.id)
		if servers := c.r.raft.Load().GetConfiguration().Configuration().Servers; len(servers) != 3 || servers[0].Suffrage != raft.Voter {
			t.Errorf("its group is %v", servers)
		}
	})
}

// TestJoinedReplicaKnowsThatItsLogIsGone: others count on what it has stored. It must not begin anew as if it had
// never had anything, whether it got entries from the first on or after a snapshot.
func TestJoinedReplicaKnowsThatItsLogIsGone(t *testing.T) {
	for name, trimmed := range map[string]bool{"entries": false, "snapshot": true} {
		t.Run(name, func(t *testing.T) {
			ms := startMembers(t, "a", "b")
			ms.write(5)
			if trimmed {
				ms.trim()
			}
			c := ms.prepare("c")
			c.join = true
			ms.add(c)
			ms.expectEqual(ms.leader(), c)
			ms.stop(c)
			c.machine = &listing{}
			disk := c.fs
			c.fs = vfs.NewMem()
			if r, err := c.start(); err == nil {
				c.close(r)
				t.Error("it begins anew")
			} else if !errors.Is(err, group.ErrLogLost) || !group.IsDamage(err) {
				t.Errorf("got %v", err)
			}
			c.fs = disk
			ms.startAgain(c)
			ms.expectEqual(ms.leader(), c)
		})
	}
}

// plainLog is a log that holds nothing for readers, as that of the metadata.
type plainLog struct{ *raft.InmemStore }

func (plainLog) Sync() error { return nil }

// TestJoiningByAPlainSnapshot: a group whose log holds nothing for readers sends the newest snapshot as it is.
func TestJoiningByAPlainSnapshot(t *testing.T) {
	network := replicatest.New("a", "b", "c")
	machines := map[raft.ServerID]*listing{}
	logs := map[raft.ServerID]plainLog{}
	start := func(id raft.ServerID, join bool) *Replica {
		t.Helper()
		machines[id], logs[id] = &listing{}, plainLog{raft.NewInmemStore()}
		r, err := New(Options{
			Name: "the metadata", Group: "metadata", ID: id, Transport: network.Transport(id), Machine: machines[id],
			Timing: replicatest.Patient, Founders: network.Founders(id), Join: join,
		})
		if err != nil {
			t.Fatal(err)
		}
		snapshots, err := snapshot.Open(vfs.NewMem(), "snapshots", snapshot.Options{Retain: 2})
		if err != nil {
			t.Fatal(err)
		}
		if err := r.Start(Stores{Log: logs[id], Stable: raft.NewInmemStore(), Snapshots: snapshots}); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() {
			if err := r.Close(); err != nil {
				t.Error(err)
			}
		})
		return r
	}
	a, _ := start("a", false), start("b", false)
	network.Elect(t, "a", func() bool { return a.State() == Ready })
	for i := range 20 {
		execute(t, a, fmt.Sprint(i))
	}
	if err := a.Snapshot(); err != nil {
		t.Fatal(err)
	}
	if err := logs["a"].DeleteRange(1, 15); err != nil {
		t.Fatal(err)
	}
	start("c", true)
	execute(t, a, "last")
	wait(t, "c has everything", func() bool { return machines["c"].text() == machines["a"].text() })
	if m := machines["c"]; m.restored != 1 || m.passed != 0 || !strings.HasSuffix(m.text(), "19,last") {
		t.Errorf("%d snapshots restored, %d entries passed, %q", m.restored, m.passed, m.text())
	}
}

// TestLeavingWithoutEntries: a replica whose log has been emptied in favour of a snapshot has something to lose, too. It can come
// back after it has left.
func TestLeavingWithoutEntries(t *testing.T) {
	r := newRig(t, vfs.NewMem())
	p := r.open()
	execute(t, p, "a")
	r.close(p)
	l, s, err := r.openStores(nil)
	if err != nil {
		t.Fatal(err)
	}
	index, term, _ := s.Newest()
	if err := errors.Join(l.Reset(index, term, 0), l.Close()); err != nil {
		t.Fatal(err)
	}
	if p, err = r.start(); err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(p.Leave(), r.log.Close()); err != nil {
		t.Fatal(err)
	}
	r.fs, r.join = vfs.NewMem(), true
	if p, err = r.start(); err != nil {
		t.Fatal("it cannot come back:", err)
	}
	r.close(p)
}
