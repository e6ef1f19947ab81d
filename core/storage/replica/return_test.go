package replica

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
	"github.com/wasmill/wasmill/raftstore/group"
	"github.com/wasmill/wasmill/raftstore/log"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

// returnEmpty has a and b commit a record, and c miss it. Then a is away, and b returns without its log, after leave. It
// reports whether c and b lead without the record.
func returnEmpty(t *testing.T, leave func(b *member)) bool {
	ms := startThree(t)
	a := ms.leader()
	others := slices.DeleteFunc(slices.Clone(ms.all), func(m *member) bool { return m == a })
	b, c := others[0], others[1]
	ms.write(3)
	ms.expectEqual(a, c)
	ms.network.Cut(c.id)
	ms.write(1)
	ms.expectEqual(a, b)
	want := a.machine.text()
	ms.network.Cut(a.id)
	ms.stop(b)
	leave(b)
	b.fs, b.join = vfs.NewMem(), true
	ms.startAgain(b)
	ms.network.Heal(c.id)
	ms.network.Cut(a.id)
	term := func(m *member) uint64 { return m.r.raft.Load().CurrentTerm() }
	before := max(term(b), term(c))
	wait(t, "elections", func() bool { return c.r.State() == Ready || term(b) > before+2 })
	if c.r.State() == Ready {
		return true
	}
	ms.network.Heal(a.id)
	wait(t, "a leader", func() bool { return a.r.State() == Ready })
	ms.write(1)
	for _, m := range []*member{b, c} {
		ms.expectEqual(a, m)
		if !strings.HasPrefix(m.machine.text(), want) {
			t.Errorf("%s has %s, and lacks of %s", m.id, m.machine.text(), want)
		}
	}
	ms.network.Cut(a.id)
	ms.write(1) // b votes again
	ms.network.Heal(a.id)
	return false
}

// TestReturningReplicaDoesNotVote before it has what it had: others count on that. It is found out what happens if it
// does not know.
func TestReturningReplicaDoesNotVote(t *testing.T) {
	if testing.Short() {
		t.Skip("slow; make test-full runs it")
	}
	for name, leave := range map[string]func(t *testing.T, b *member){
		"in order": func(t *testing.T, b *member) {
			last, term := b.lastEntry()
			if err := group.MarkLost(b.stable, last, term); err != nil {
				t.Fatal(err)
			}
		},
		"damaged": func(t *testing.T, b *member) {
			if err := group.MarkLostAt(b.stable); err != nil {
				t.Fatal(err)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t *testing.T) {
				if returnEmpty(t, func(b *member) { leave(t, b) }) {
					t.Error("a record is lost that was acknowledged")
				}
			})
		})
	}
	simulate(t, func(t *testing.T) {
		if !returnEmpty(t, func(b *member) { b.stable = raft.NewInmemStore() }) {
			t.Error("nothing is lost when nothing is noted: this test proves nothing")
		}
	})
}

// lastEntry is that of a stopped member's log.
func (m *member) lastEntry() (index, term uint64) {
	m.t.Helper()
	l, _, err := m.openStores(func(error) {})
	if err != nil {
		m.t.Fatal(err)
	}
	defer l.Close()
	var entry raft.Log
	last, err := l.LastIndex()
	if err == nil {
		err = l.GetLog(last, &entry)
	}
	if err != nil {
		m.t.Fatal(err)
	}
	return last, entry.Term
}

func TestIdleLeaderFillsAReplacementAtOnce(t *testing.T) {
	simulate(t, func(t *testing.T) {
		timing := replicatest.Patient
		timing.Commit = time.Minute
		ms := &members{t: t, network: replicatest.New("a", "b", "c"), segment: segmentBytes, timing: timing}
		a, _, c := ms.found("a"), ms.found("b"), ms.found("c")
		ms.elect(a)
		ms.begin()
		ms.write(3)
		ms.expectEqual(a, c)
		ms.stop(c)
		c.fs, c.stable, c.join = vfs.NewMem(), raft.NewInmemStore(), true
		ms.startAgain(c)
		began := time.Now()
		if _, err := StandingOf(a.r, c.id); err != nil {
			t.Fatal(err)
		}
		if ms.expectEqual(a, c); time.Since(began) >= timing.Commit {
			t.Errorf("the replacement has waited for %v", time.Since(began))
		}
	})
}

// TestReturningFounderDoesNotLeadAlone restarts a replica that has copied back only the part of the log in which it was
// the group's only server.
func TestReturningFounderDoesNotLeadAlone(t *testing.T) {
	simulate(t, func(t *testing.T) {
		s := newSchedule(t, 1, log.FlushFsync)
		defer s.close()
		a, b := s.servers[0], s.servers[1]
		s.all = []*member{a}
		s.members.write(3)
		beginning := s.disks[a].CrashClone(s.rng)
		s.settle("b")
		s.leave()
		s.all = []*member{b}
		s.members.write(3)

		a.close(a.r)
		a.alone = true
		s.boot(a, beginning)
		if a.r.IsAlone() || a.r.Complete() || a.r.State() != Follower {
			t.Fatalf("the replica is %s; alone: %v, complete: %v", a.r.State(), a.r.IsAlone(), a.r.Complete())
		}
		want := b.machine.text()
		s.settle("a")
		if got := a.machine.text(); got != want {
			t.Errorf("after the move back it has %s; want %s", got, want)
		}
	})
}
