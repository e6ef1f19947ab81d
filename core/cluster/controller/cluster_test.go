package controller

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"reflect"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
	"github.com/wasmill/wasmill/raftstore/peer"
	"github.com/wasmill/wasmill/raftstore/stable"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

// brokers are the controllers of a cluster in one process.
type brokers struct {
	t        *testing.T
	dir      string
	network  *replicatest.Network
	patience time.Duration

	mu      sync.Mutex
	running map[raft.ServerID]*fixture
	away    raft.ServerID               // it reaches nobody, and nobody it
	lost    func() (call, answer error) // what becomes of a call between brokers
}

// newBrokers starts broker 1 alone, and has others join it.
func newBrokers(t *testing.T, n int) *brokers {
	t.Helper()
	bs := &brokers{t: t, dir: t.TempDir(), network: replicatest.New("1"), patience: leaderPatience, running: map[raft.ServerID]*fixture{}}
	bs.lose(nil)
	first := bs.start("1")
	if err := first.WaitReady(t.Context()); err != nil {
		t.Fatal(err)
	}
	for id := 1; id <= n && n > 1; id++ {
		if id > 1 {
			bs.start(raft.ServerID(fmt.Sprint(id)))
		}
		first.propose(register(fmt.Sprint(id)))
	}
	voters := map[int]int{1: 1, 2: 1, 3: 3, 4: 3, 5: 5}[n]
	for _, f := range bs.running { // while the leader alone knows of the third voter, the group cannot do without it
		replicatest.Await(t, "all know the voters", func() bool { return len(f.Voters()) == voters && len(f.Members()) == n })
	}
	bs.awaitVoters(voters, n)
	return bs
}

func register(id string) metadata.RegisterBroker {
	return metadata.RegisterBroker{ID: id, Incarnation: "i" + id, Peer: "a:1", HTTP: "a:2", Rack: "r" + id, Knows: metadata.KnownVersion}
}

// start starts a broker, which joins unless it is the first, or goes on.
func (bs *brokers) start(id raft.ServerID) *fixture {
	bs.t.Helper()
	dir := filepath.Join(bs.dir, string(id))
	if err := vfs.OS().MkdirAll(dir); err != nil {
		bs.t.Fatal(err)
	}
	s, err := stable.Open(vfs.OS(), filepath.Join(dir, "stable.db"))
	if err != nil {
		bs.t.Fatal(err)
	}
	o := options(dir, s)
	o.ID, o.Transport, o.Timing, o.Join, o.Forwarder = id, bs.network.Transport(id), replicatest.Timing, id != "1", forwarder{bs, id}
	c, err := Open(o)
	if err != nil {
		bs.t.Fatal(errors.Join(err, s.Close()))
	}
	c.patience = bs.patience
	f := &fixture{Controller: c, t: bs.t, dir: dir, stable: s}
	bs.t.Cleanup(f.close)
	bs.mu.Lock()
	defer bs.mu.Unlock()
	bs.running[id] = f
	return f
}

func (bs *brokers) broker(id raft.ServerID) *fixture {
	bs.mu.Lock()
	defer bs.mu.Unlock()
	return bs.running[id]
}

// stop ends a broker.
func (bs *brokers) stop(id raft.ServerID) {
	f := bs.broker(id)
	bs.mu.Lock()
	delete(bs.running, id)
	bs.mu.Unlock()
	f.close()
}

// forwarder is a broker's way to the others.
type forwarder struct {
	*brokers
	from raft.ServerID
}

// Forward implements Forwarder.
func (f forwarder) Forward(ctx context.Context, to raft.ServerID, entry []byte) ([]byte, error) {
	f.mu.Lock()
	leader, away := f.running[to], f.away == to || f.away == f.from
	lostCall, lostAnswer := f.lost()
	f.mu.Unlock()
	if leader == nil || away {
		return nil, peer.ErrUnreachable
	}
	if lostCall != nil {
		return nil, lostCall
	}
	answer, err := leader.Serve(ctx, entry)
	return answer, errors.Join(err, lostAnswer)
}

// leader is a broker that leads.
func (bs *brokers) leader() (leader *fixture) {
	bs.t.Helper()
	replicatest.Await(bs.t, "a leader", func() bool {
		bs.mu.Lock()
		defer bs.mu.Unlock()
		for id, f := range bs.running {
			if f.Leader() == id && f.replica.Confirm("test") == nil {
				leader = f
			}
		}
		return leader != nil
	})
	return leader
}

// awaitVoters waits until so many brokers vote, of so many that the group has.
func (bs *brokers) awaitVoters(voters, members int) {
	bs.t.Helper()
	replicatest.Await(bs.t, fmt.Sprint(voters, " voters of ", members), func() bool {
		leader := bs.leader()
		return len(leader.Voters()) == voters && len(leader.Members()) == members
	})
}

// TestAnyBrokerTakesCommands: and shows what they did when it answers, also what refused them.
func TestAnyBrokerTakesCommands(t *testing.T) {
	bs := newBrokers(t, 4)
	want := metadata.NewImage()
	for n, command := range worldCommands() {
		f := bs.broker(raft.ServerID(fmt.Sprint(n%4 + 1)))
		next, expected, err := metadata.Apply(want, metadata.Entry{At: noon, Command: command})
		if err != nil {
			t.Fatal(err)
		}
		want = next
		got := f.propose(command)
		if f.Image().Version() < got.Version {
			t.Errorf("%#v: its broker has version %d, the result is of %d", command, f.Image().Version(), got.Version)
		}
		if got.Version = expected.Version; !reflect.DeepEqual(got, expected) {
			t.Errorf("%#v: the result is %+v, want %+v", command, got, expected)
		}
	}
	for id, f := range bs.running {
		if _, err := f.Propose(t.Context(), metadata.CreateTopic{Name: "orders"}); !errcode.Is(err, errcode.TopicAlreadyExists) || f.Image().Topic("orders") == nil {
			t.Errorf("broker %s: %v", id, err)
		}
	}
}

// TestRefreshShowsWhatWasAcknowledged by any broker.
func TestRefreshShowsWhatWasAcknowledged(t *testing.T) {
	bs := newBrokers(t, 3)
	for n := range 30 {
		name := fmt.Sprint("t", n)
		bs.broker(raft.ServerID(fmt.Sprint(n%3 + 1))).propose(metadata.CreateTopic{Name: name})
		other := bs.broker(raft.ServerID(fmt.Sprint((n+1)%3 + 1)))
		if err := other.Refresh(t.Context()); err != nil || other.Image().Topic(name) == nil {
			t.Fatalf("topic %s is not there: %v", name, err)
		}
	}
}

// TestLeaderGoes: commands go on at the others, whether it hands the leadership over or is cut off. Cut off, it takes no
// commands and does not claim to know the newest image.
func TestLeaderGoes(t *testing.T) {
	bs := newBrokers(t, 3)
	first := bs.leader().options.ID
	bs.stop(first)
	for id, f := range bs.running {
		f.propose(metadata.CreateTopic{Name: "after-" + string(id)})
	}
	bs.start(first)
	bs.awaitVoters(3, 3)

	cut := bs.leader()
	cut.patience = 0
	bs.cut(cut.options.ID)
	// It may still take itself for the leader, and heartbeats that were answered before may confirm that, once.
	replicatest.Await(t, "a leader that is cut off refreshes nothing", func() bool {
		return errcode.Is(cut.Refresh(t.Context()), errcode.NotLeaderOrFollower)
	})
	for id, f := range bs.running {
		if f != cut {
			f.propose(metadata.CreateTopic{Name: "cut-" + string(id)})
		}
	}
	if _, err := cut.Propose(t.Context(), metadata.CreateTopic{Name: "lost"}); !errcode.Is(err, errcode.NotLeaderOrFollower) {
		t.Errorf("a command without a leader: %v", err)
	}
	bs.heal(cut.options.ID)
	cut.patience = leaderPatience
	if err := cut.Refresh(t.Context()); err != nil || len(cut.Image().Topics()) != 4 {
		t.Errorf("afterwards it has %d topics, %v", len(cut.Image().Topics()), err)
	}
}

// TestGroupFollowsTheBrokers: those that are drained do not vote, and those that are removed leave.
func TestGroupFollowsTheBrokers(t *testing.T) {
	bs := newBrokers(t, 4)
	leader := bs.leader().options.ID
	any := bs.broker("2")
	any.propose(metadata.DrainBroker{ID: string(leader), Draining: true})
	replicatest.Await(t, "another leader", func() bool { return bs.leader().options.ID != leader })
	bs.awaitVoters(3, 4)
	if leader != "1" {
		any = bs.broker("1")
	}
	any.propose(metadata.RemoveBroker{ID: string(leader)})
	bs.awaitVoters(3, 3)
	if slices.Contains(bs.leader().Members(), string(leader)) {
		t.Errorf("broker %s is removed, and the members are %q", leader, bs.leader().Members())
	}
}

// TestCloseEndsWaiting: a broker that closes does not wait to see what another one has done for it.
func TestCloseEndsWaiting(t *testing.T) {
	bs := newBrokers(t, 3)
	leader := bs.leader()
	follower := bs.broker(map[bool]raft.ServerID{true: "2", false: "1"}[leader.options.ID == "1"])
	bs.network.Cut(follower.options.ID) // only Raft's connections: it gets no entries
	answer := make(chan error)
	go func() {
		_, err := follower.Propose(t.Context(), metadata.CreateTopic{Name: "a"})
		answer <- err
	}()
	replicatest.Await(t, "the topic", func() bool { return leader.Image().Topic("a") != nil })
	follower.close()
	if err := <-answer; !errcode.Is(err, errcode.RequestTimedOut) {
		t.Errorf("got %v", err)
	}
}

func TestRefreshIsRepeatedAfterALostResponse(t *testing.T) {
	bs := newBrokers(t, 3)
	leader := bs.leader().options.ID
	follower := bs.broker(map[bool]raft.ServerID{true: "2", false: "1"}[leader == "1"])
	var calls atomic.Int64
	bs.mu.Lock()
	bs.lost = func() (call, answer error) {
		if calls.Add(1) == 1 {
			return nil, peer.ErrUncertain
		}
		return nil, nil
	}
	bs.mu.Unlock()
	if err := follower.Refresh(t.Context()); err != nil || calls.Load() < 2 {
		t.Errorf("after %d calls: %v", calls.Load(), err)
	}
}

// TestLostAnswer: it is not known whether the command took effect, so that it is not tried again.
func TestLostAnswer(t *testing.T) {
	bs := newBrokers(t, 3)
	leader := bs.leader().options.ID
	follower := bs.broker(map[bool]raft.ServerID{true: "2", false: "1"}[leader == "1"])
	bs.mu.Lock()
	bs.lost = func() (call, answer error) { return nil, peer.ErrUncertain }
	bs.mu.Unlock()
	if _, err := follower.Propose(t.Context(), metadata.CreateTopic{Name: "a"}); !errcode.Is(err, errcode.RequestTimedOut) {
		t.Errorf("got %v", err)
	}
	if _, err := follower.WaitVersion(t.Context(), 4); err != nil || follower.Image().Topic("a") == nil {
		t.Errorf("the command is not carried out: %v", err)
	}
}
