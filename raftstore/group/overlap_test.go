package group

import (
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

// slowLog is a log whose deferred syncs end when the test says so, and as it says.
type slowLog struct {
	*raft.InmemStore
	syncs   chan error
	hold    *atomic.Pointer[chan struct{}] // StoreLogs waits until what this points to is closed; may be nil
	ungated bool                           // broken on purpose: it owes no sync, so nothing waits for one
}

func (l slowLog) StoreUnsynced(entries []*raft.Log) (bool, error) {
	return !l.ungated, l.InmemStore.StoreLogs(entries)
}

func (l slowLog) StoreLogs(entries []*raft.Log) error {
	if l.hold != nil && l.hold.Load() != nil {
		<-*l.hold.Load()
	}
	return l.InmemStore.StoreLogs(entries)
}

func (l slowLog) Sync() error {
	if last, err := l.LastIndex(); last <= 1 { // the group is founded
		return err
	}
	return <-l.syncs
}

// wire connects servers in memory, with pipelines or without.
type wire struct {
	*raft.InmemTransport
	pipelined bool
}

func (wire) Campaign() error { return nil }

func (w wire) AppendEntriesPipeline(id raft.ServerID, to raft.ServerAddress) (raft.AppendPipeline, error) {
	if !w.pipelined {
		return nil, raft.ErrPipelineReplicationNotSupported
	}
	return w.InmemTransport.AppendEntriesPipeline(id, to)
}

// startInMemory starts a server with the transport and the log of o.
func startInMemory(t *testing.T, o Options) *Group {
	t.Helper()
	o.Name, o.ID = "g", raft.ServerID(o.Transport.LocalAddr())
	o.Stable, o.Snapshots, o.FSM = raft.NewInmemStore(), raft.NewInmemSnapshotStore(), &raft.MockFSM{}
	g, err := Start(o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { g.Close() })
	return g
}

// startMajority starts two servers of three, so that no entry is on a majority of the disks before it is on the leader's.
func startMajority(t *testing.T, log slowLog, pipelined bool) (leader, follower *Group) {
	t.Helper()
	_, a := raft.NewInmemTransport("a")
	_, b := raft.NewInmemTransport("b")
	a.Connect("b", b)
	b.Connect("a", a)
	start := func(w *raft.InmemTransport) *Group {
		log.InmemStore = raft.NewInmemStore()
		return startInMemory(t, Options{Founders: []raft.ServerID{"a", "b", "c"}, Transport: wire{w, pipelined}, Log: log})
	}
	leader, follower = start(a), start(b)
	if err := leader.WaitLeader(t.Context()); err != nil {
		t.Fatal(err)
	}
	synctest.Wait()
	if follower.peers.leads() {
		return follower, leader
	}
	return leader, follower
}

func TestNothingIsCommittedBeforeTheLeadersSync(t *testing.T) {
	for _, c := range []struct {
		name          string
		ungated       bool
		outcome       error // of the sync
		before, after bool  // whether the entry is committed
	}{
		{name: "sync succeeds", after: true},
		{name: "sync fails", outcome: errors.New("I/O error")},
		{name: "without the gate", ungated: true, before: true, after: true},
	} {
		for _, pipelined := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s, pipelined %t", c.name, pipelined), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					log := slowLog{syncs: make(chan error, 1), ungated: c.ungated}
					leader, follower := startMajority(t, log, pipelined)
					index := leader.raft.LastIndex() + 1
					leader.raft.Apply([]byte("x"), 0)
					synctest.Wait()
					if follower.raft.LastIndex() != index {
						t.Error("the entry is not replicated while the leader syncs")
					}
					before := leader.raft.CommitIndex() == index
					log.syncs <- c.outcome
					synctest.Wait()
					if after := leader.raft.CommitIndex() == index; before != c.before || after != c.after {
						t.Errorf("committed before the sync: %t, after it: %t", before, after)
					}
					if err := leader.peers.failed(); !errors.Is(err, c.outcome) || leader.peers.leads() != (err == nil) {
						t.Errorf("the group's failure: %v; it leads: %t", err, leader.peers.leads())
					}
				})
			})
		}
	}
}

func TestLeaderWhoseSyncHangsIsNotElectedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := slowLog{syncs: make(chan error)}
		defer close(log.syncs)
		leader, follower := startMajority(t, log, true)
		leader.raft.Apply([]byte("x"), 0)
		synctest.Wait()
		// So that it is not the first to stand.
		patient := follower.raft.ReloadableConfig()
		patient.HeartbeatTimeout, patient.ElectionTimeout = time.Hour, time.Hour
		mustDo(t, follower.raft.ReloadConfig(patient))
		<-time.After(time.Minute)
		if err := leader.Campaign(); leader.peers.leads() || !errors.Is(err, errStalled) {
			t.Errorf("it leads: %t; its candidacy: %v", leader.peers.leads(), err)
		}
	})
}

// The only voter commits without an acknowledgement, so no gate could hold its entries back.
func TestOnlyVoterDefersNoSync(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := slowLog{syncs: make(chan error)}
		close(log.syncs)
		leader, follower := startMajority(t, log, true)
		err := errors.Join(
			leader.raft.RemoveServer("c", 0, 0).Error(),
			leader.raft.DemoteVoter(raft.ServerID(follower.peers.sender.ID), 0, 0).Error(),
			leader.raft.Apply([]byte("x"), 0).Error())
		if err != nil || leader.peers.synced.newest.Load() != nil {
			t.Errorf("error %v, deferred sync %v", err, leader.peers.synced.newest.Load())
		}
	})
}
