package replica

import (
	"fmt"
	"math/rand"
	"net"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/record/recordtest"
	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
	"github.com/wasmill/wasmill/raftstore/group"
	"github.com/wasmill/wasmill/raftstore/log"
	"github.com/wasmill/wasmill/raftstore/peer"
	"github.com/wasmill/wasmill/raftstore/peer/peertest"
	"github.com/wasmill/wasmill/raftstore/transport"
)

// brokers connects members by real connections, which can be broken.
type brokers struct {
	t         *testing.T
	between   *peertest.Network
	addresses sync.Map // by raft.ServerID
}

// start starts a broker, which is closed after what uses it.
func (b *brokers) start(id raft.ServerID, all ...raft.ServerID) func(string) group.Transport {
	b.t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		b.t.Fatal(err)
	}
	b.addresses.Store(id, b.between.Listen(b.t, "", l.Addr().String()))
	node, err := peer.Start(peer.Options{
		ID: id, Cluster: func() string { return "test" }, Listener: l,
		Address: func(id raft.ServerID) (string, error) {
			address, ok := b.addresses.Load(id)
			if !ok {
				return "", net.UnknownNetworkError(id)
			}
			return address.(string), nil
		},
	})
	if err != nil {
		b.t.Fatal(err)
	}
	b.t.Cleanup(func() { node.Close() })
	node.SetPeers(all)
	network := transport.NewNetwork(node)
	return func(name string) group.Transport { return network.Group(name) }
}

// startBrokers starts three members on brokers of their own. prepare is called for each before.
func startBrokers(t *testing.T, prepare func(*member)) (*members, *brokers) {
	t.Helper()
	ids := []raft.ServerID{"a", "b", "c"}
	timing := group.Timing{Heartbeat: time.Second, Election: time.Second, Lease: time.Second, Commit: time.Second}
	ms, b := &members{t: t, network: replicatest.New(ids...), segment: segmentBytes, timing: timing}, &brokers{t: t, between: peertest.New(t)}
	for _, id := range ids {
		m := ms.prepare(id)
		m.founders, m.connect = ids, b.start(id, "a", "b", "c", "d")
		prepare(m)
		ms.add(m)
	}
	ms.begin()
	return ms, b
}

// TestReplicasOutlastConnections: while three members are written to, all connections break again and again. Nothing that was
// acknowledged is lost, and the group goes on.
func TestReplicasOutlastConnections(t *testing.T) {
	t.Parallel()
	ms, b := startBrokers(t, func(*member) {})
	acknowledged, stop := ms.load(ms.leader())
	for range 20 {
		ms.write(3)
		b.between.Cut()
	}
	stop()
	ms.expectOnce(acknowledged)
	if len(acknowledged) == 0 {
		t.Error("nothing was acknowledged")
	}

	// Another one joins, and gets all records that are left, by a snapshot first.
	leader := ms.trim()
	d := ms.prepare("d")
	d.join, d.connect = true, b.start("d", "a", "b", "c", "d")
	ms.add(d)
	ms.setMembers([]raft.ServerID{leader.id, "d"})
	ms.write(3)
	ms.expectEqual(ms.leader(), d)
}

// TestReusedMemoryReplicatesTheSameBytes: brokers reuse the memory of large entries. A slow follower and repeated calls still
// need an entry after the leader has applied it. All batches have one size, because a log would refuse part of another batch.
func TestReusedMemoryReplicatesTheSameBytes(t *testing.T) {
	t.Parallel()
	ms, b := startBrokers(t, func(*member) {})
	for round := range 12 {
		slow := ms.all[round%len(ms.all)].id
		b.between.Set("", slow, peertest.Fault{HoldCalls: round%2 == 0, HoldAnswers: round%2 == 1})
		var writers sync.WaitGroup
		for w := range 4 {
			writers.Go(func() {
				for i := range 5 {
					n := (round*4+w)*5 + i
					p := Proposal{Op: "append", Data: recordtest.Opaque(1, 1, 20_000, byte(n)), Extensions: fmt.Append(nil, n)}
					for _, m := range ms.all {
						_, _ = m.r.Execute(t.Context(), p) // only the leader accepts it
					}
				}
			})
		}
		writers.Wait()
		b.between.Cut()
		b.between.Heal()
		ms.write(1)
		for _, m := range ms.all { // the next round then begins with open pipelines
			ms.expectEqual(ms.leader(), m)
		}
	}
}

// TestStalledLeaderIsReplaced: Raft's heartbeats do not wait for the disk. Those of a leader that cannot store anything
// must end, and so must the answers of such followers.
func TestStalledLeaderIsReplaced(t *testing.T) {
	if testing.Short() {
		t.Skip("slow; make test-full runs it")
	}
	t.Parallel()
	var mu sync.Mutex
	stalled := map[raft.ServerID]chan struct{}{}
	stall := func(ids ...raft.ServerID) (end func()) {
		answers := make(chan struct{})
		mu.Lock()
		defer mu.Unlock()
		for _, id := range ids {
			stalled[id] = answers
		}
		return func() {
			mu.Lock()
			defer mu.Unlock()
			clear(stalled)
			close(answers)
		}
	}
	ms, _ := startBrokers(t, func(m *member) {
		m.store = func(l *log.Log, entries []*raft.Log) error {
			mu.Lock()
			disk := stalled[m.id]
			mu.Unlock()
			if disk != nil {
				<-disk
			}
			return l.StoreLogs(entries)
		}
	})
	propose := func(m *member, command string) {
		go m.r.Execute(t.Context(), Proposal{Op: "append", Extensions: []byte(command)})
	}

	old := ms.leader()
	end := stall(old.id)
	propose(old, "stalled")
	wait(t, "another leader", func() bool {
		return slices.ContainsFunc(ms.all, func(m *member) bool { return m != old && m.r.State() == Ready })
	})
	end()
	wait(t, "the old leader follows", func() bool { return old.r.State() == Follower })

	leader := ms.leader()
	var others []raft.ServerID
	for _, m := range ms.all {
		if m != leader {
			others = append(others, m.id)
		}
	}
	end = stall(others...)
	propose(leader, "for nobody")
	wait(t, "a leader without followers steps down", func() bool { return leader.r.State() != Ready })
	end()
	ms.write(1)
	for _, m := range ms.all {
		ms.expectEqual(ms.leader(), m)
	}
}

// TestReplicasOutlastTheNetwork: what brokers say to each other is held up, late, or lost, for one or for all of them, in one
// direction or in both, while members are written to. The group goes on whenever it can, and loses nothing.
func TestReplicasOutlastTheNetwork(t *testing.T) {
	seed := *firstSchedule
	rng := rand.New(rand.NewSource(seed))
	ms, b := startBrokers(t, func(*member) {})
	acknowledged, stop := ms.load(ms.leader())
	for _, fault := range []peertest.Fault{
		{Broken: true}, {HoldCalls: true}, {HoldAnswers: true}, {HoldCalls: true, HoldAnswers: true}, {Delay: 20 * time.Millisecond},
	} {
		id, ways := ms.all[rng.Intn(len(ms.all))].id, 1+rng.Intn(3)
		if ways != 1 {
			b.between.Set(id, "", fault)
		}
		if ways != 2 {
			b.between.Set("", id, fault)
		}
		ms.write(3)
		b.between.Heal()
		ms.write(1)
	}
	stop()
	ms.expectOnce(acknowledged)
	for _, m := range ms.all {
		ms.expectEqual(ms.leader(), m)
	}
}
