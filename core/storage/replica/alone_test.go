package replica

import (
	"errors"
	"testing"
	"time"

	"github.com/wasmill/wasmill/raftstore/group"
	"github.com/wasmill/wasmill/raftstore/transport"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

// silent is the transport of a replica that is never elected.
type silent struct{ group.Transport }

func (silent) Campaign() error { return nil }

// TestOnlyVoterNeedsNoElection: the state of a group's only voter is complete when it has started. Its entries change
// nothing when they come once more.
func TestOnlyVoterNeedsNoElection(t *testing.T) {
	r := newRig(t, vfs.NewMem())
	r.alone, r.raft = true, true
	p := r.open()
	execute(t, p, "a")
	if err := p.Snapshot(); err != nil {
		t.Fatal(err)
	}
	execute(t, p, "b")
	execute(t, p, "c")
	restart := func() *Replica {
		t.Helper()
		if err := errors.Join(p.Discard(), r.log.Close()); err != nil {
			t.Fatal(err)
		}
		r.machine = &listing{}
		p, err := r.start()
		if err != nil {
			t.Fatal(err)
		}
		return p
	}
	connect := r.connect
	r.connect = func(string) group.Transport { return silent{transport.NewLocal("1")} }
	r.timing = group.Timing{Heartbeat: time.Hour, Election: time.Hour, Lease: time.Hour}
	for range 2 { // what it takes at its end must not be a snapshot that lacks something
		p = restart()
		if got := r.machine.text(); got != "a,b,c" || !p.Complete() || p.State() != Follower {
			t.Errorf("without an election it has %q, complete %v, and is %s", got, p.Complete(), p.State())
		}
		if err := p.Snapshot(); err != nil {
			t.Error(err)
		}
	}
	r.connect, r.timing = connect, group.Timing{}
	p = restart()
	defer r.close(p)
	if err := p.WaitReady(t.Context()); err != nil {
		t.Fatal(err)
	}
	if n := execute(t, p, "d"); n != 4 || r.machine.text() != "a,b,c,d" || r.machine.passed != 2 {
		t.Errorf("when it leads it has %q, %d entries passed", r.machine.text(), r.machine.passed)
	}
}

// TestOneOfSeveralNeedsTheOthers: only a leader knows what is committed.
func TestOneOfSeveralNeedsTheOthers(t *testing.T) {
	simulate(t, func(t *testing.T) {
		ms := startThree(t)
		m := ms.follower()
		m.alone = true
		ms.stop(m)
		ms.startAgain(m)
		if m.r.Complete() {
			t.Error("one of three voters takes its log for committed")
		}
	})
}
