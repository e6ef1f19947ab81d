package replica

import (
	"errors"
	"fmt"
	"math/rand"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
	"github.com/wasmill/wasmill/raftstore/log"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

// TestSecondServerComesAndGoes under load: a server that was alone takes another one in, and goes on alone after it.
func TestSecondServerComesAndGoes(t *testing.T) {
	ms := &members{t: t, network: replicatest.New("a", "b"), timing: replicatest.Patient}
	a := ms.prepare("a")
	ms.add(a)
	if err := a.r.WaitReady(t.Context()); err != nil {
		t.Fatal(err)
	}
	acknowledged, stop := ms.load(a)
	for round := range 3 {
		b := ms.prepare("b")
		b.join = true
		ms.add(b)
		if err := a.r.SetMembers(t.Context(), []raft.ServerID{"a", "b"}); err != nil {
			t.Fatal(err)
		}
		if err := a.r.StopRaft(); !errors.Is(err, ErrNotAlone) {
			t.Errorf("with another server: %v", err)
		}
		wait(t, "b has something", func() bool { return b.machine.text() != "" })
		if err := a.r.SetMembers(t.Context(), []raft.ServerID{"a"}); err != nil {
			t.Fatal(err)
		}
		ms.stop(b)
		if ids := a.r.Members(); len(ids) != 1 || a.r.raft.Load() != nil {
			t.Errorf("round %d: its group is %v, and Raft runs: %v", round, ids, a.r.raft.Load() != nil)
		}
	}
	stop()
	ms.expectOnce(acknowledged)
	before := a.machine.text()
	ms.stop(a)
	ms.startAgain(a)
	if err := a.r.WaitReady(t.Context()); err != nil {
		t.Fatal(err)
	}
	if a.machine.text() != before {
		t.Errorf("a restart has changed the state")
	}
}

// load has writers send commands to a member until stop is called, which waits for their answers. What they were
// answered for is in the map then.
func (ms *members) load(m *member) (acknowledged map[string]bool, stop func()) {
	var mu sync.Mutex
	acknowledged = map[string]bool{}
	end := make(chan struct{})
	var writers sync.WaitGroup
	for w := range 4 {
		writers.Go(func() {
			for i := 0; ; i++ {
				select {
				case <-end:
					return
				default:
				}
				command := fmt.Sprint(w, "-", i)
				_, err := m.r.Execute(ms.t.Context(), Proposal{Op: "append", Extensions: []byte(command)})
				if err == nil {
					mu.Lock()
					acknowledged[command] = true
					mu.Unlock()
				} else if !errcode.From(err).Retriable() {
					ms.t.Errorf("%s: %v", command, err)
					return
				}
			}
		})
	}
	return acknowledged, func() { close(end); writers.Wait() }
}

// replacing has a replica carry out commands, and replaces its orderer between them, until something fails. It returns
// the commands that were acknowledged.
func replacing(t *testing.T, p *Replica) (acknowledged []string, err error) {
	for round, replace := range []func() error{p.StartRaft, p.StopRaft, p.Snapshot} {
		for i := range 3 {
			if err := p.WaitReady(t.Context()); err != nil {
				return acknowledged, err
			}
			command := fmt.Sprint(round, "-", i)
			if _, err := p.Execute(t.Context(), Proposal{Op: "append", Extensions: []byte(command)}); err != nil {
				return acknowledged, err
			}
			acknowledged = append(acknowledged, command)
		}
		if err := replace(); err != nil {
			return acknowledged, err
		}
	}
	return acknowledged, nil
}

// lostWhileReplacing lets the power go at each operation of the disk in turn, and returns what was acknowledged and is
// gone afterwards.
func lostWhileReplacing(t *testing.T, flush log.FlushMode) (lost []string) {
	t.Helper()
	for k := uint64(1); ; k++ {
		disk := vfs.NewMem()
		faulty := vfs.NewFaulty(disk, nil)
		r := newRig(t, faulty)
		r.raft, r.flush = false, flush
		p := r.open()
		faulty.SetHook(vfs.FailFrom(faulty.Ops()+k, vfs.ErrKilled))
		acknowledged, ended := replacing(t, p)
		for _, rng := range []*rand.Rand{nil, rand.New(rand.NewSource(int64(k)))} {
			left := newRig(t, disk.CrashClone(rng))
			left.stable = r.stable
			again := left.open()
			execute(t, again, "after")
			have := strings.Split(left.machine.text(), ",")
			left.close(again)
			for _, command := range acknowledged {
				if !slices.Contains(have, command) {
					lost = append(lost, fmt.Sprintf("%s at operation %d", command, k))
				}
			}
		}
		_ = errors.Join(p.Close(), r.log.Close()) // the disk may be gone
		if ended == nil {
			return lost
		}
	}
}

// TestCrashWhileTheOrdererIsReplaced: whatever the moment, what was acknowledged is there afterwards, and the group goes
// on, with Raft or without. Answers before the entries are durable are found out.
func TestCrashWhileTheOrdererIsReplaced(t *testing.T) {
	if lost := lostWhileReplacing(t, log.FlushFsync); len(lost) > 0 {
		t.Errorf("lost: %s", strings.Join(lost, ", "))
	}
	if lost := lostWhileReplacing(t, log.FlushRelaxed); len(lost) == 0 {
		t.Error("nothing is lost without syncs: this test proves nothing")
	}
}
