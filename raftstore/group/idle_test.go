package group

import (
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

// idleTiming has a short Commit, so that a request for the commit index is held nearly all the time.
var idleTiming = Timing{
	Heartbeat: 4 * time.Second, Election: 4 * time.Second, Lease: 4 * time.Second, Commit: 10 * time.Millisecond, Idle: 2 * time.Second,
}

// beatWire records when heartbeats are sent.
type beatWire struct {
	wire
	mu    sync.Mutex
	beats []time.Time
}

func (w *beatWire) AppendEntries(id raft.ServerID, to raft.ServerAddress, args *raft.AppendEntriesRequest, answer *raft.AppendEntriesResponse) error {
	if args.PrevLogEntry == 0 && len(args.Entries) == 0 {
		w.mu.Lock()
		w.beats = append(w.beats, time.Now())
		w.mu.Unlock()
	}
	return w.wire.AppendEntries(id, to, args, answer)
}

// take returns the heartbeats since the previous call.
func (w *beatWire) take() []time.Time {
	synctest.Wait()
	w.mu.Lock()
	defer w.mu.Unlock()
	beats := w.beats
	w.beats = nil
	return beats
}

// startIdle returns an idle leader, its only follower and the leader's transport.
func startIdle(t *testing.T, pipelined bool) (leader, follower *Group, w *beatWire) {
	t.Helper()
	_, a := raft.NewInmemTransport("a")
	_, b := raft.NewInmemTransport("b")
	a.Connect("b", b)
	w = &beatWire{wire: wire{a, pipelined}}
	leader = startInMemory(t, Options{Transport: w, Log: raft.NewInmemStore(), Timing: idleTiming})
	follower = startInMemory(t, Options{Transport: wire{b, pipelined}, Log: raft.NewInmemStore(), Timing: idleTiming, Join: true})
	mustDo(t, leader.WaitLeader(t.Context()))
	mustDo(t, leader.raft.AddVoter("b", "b", 0, 0).Error())
	<-time.After(3 * idleTiming.Idle)
	w.take()
	return leader, follower, w
}

func TestIdleLeadersSendHeartbeatsTogether(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		leader, _, first := startIdle(t, true)
		_, _, second := startIdle(t, true)
		first.take()
		term := leader.raft.CurrentTerm()
		const intervals = 30
		<-time.After(intervals * idleTiming.Idle)
		beats, others := first.take(), second.take()
		if len(beats) != intervals || !slices.EqualFunc(beats, others, time.Time.Equal) {
			t.Fatalf("want %d heartbeats of both groups at the same times, got\n%v\n%v", intervals, beats, others)
		}
		if !leader.peers.leads() || leader.raft.CurrentTerm() != term {
			t.Error("the idle leader lost its leadership")
		}
	})
}

func TestActivityReleasesHeldRequests(t *testing.T) {
	for name, act := range map[string]func(*Group) error{
		"write":   func(g *Group) error { return g.raft.Apply([]byte("x"), 0).Error() },
		"confirm": func(g *Group) error { return g.Confirm() },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				leader, _, _ := startIdle(t, true)
				for range 10 {
					<-time.After(2*idleTiming.Idle + 170*time.Millisecond)
					began := time.Now()
					mustDo(t, act(leader))
					// Without a delay in the network, Confirm may need the heartbeat after the first.
					if took, limit := time.Since(began), idleTiming.Heartbeat/5; took > limit || name == "write" && took > 0 {
						t.Fatalf("it took %v in an idle group", took)
					}
				}
			})
		})
	}
}

func TestIdleGroupDetectsALostConnection(t *testing.T) {
	for phase := time.Duration(0); phase < idleTiming.Idle; phase += 300 * time.Millisecond {
		synctest.Test(t, func(t *testing.T) {
			leader, follower, w := startIdle(t, false)
			<-time.After(phase)
			w.DisconnectAll()
			<-time.After(idleTiming.Lease + 20*time.Millisecond)
			if leader.peers.leads() {
				t.Errorf("phase %v: the leader has outlasted its lease", phase)
			}
			<-time.After(2 * idleTiming.Heartbeat)
			if _, id := follower.raft.LeaderWithID(); id != "" {
				t.Errorf("phase %v: the follower still follows %s", phase, id)
			}
		})
	}
}

func TestHeartbeatIsNotHeldForASilentFollower(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, _, w := startIdle(t, true)
		w.DisconnectAll()
		<-time.After(time.Until(lastTick(idleTiming.Idle, time.Now()).Add(idleTiming.Idle)))
		w.take()
		<-time.After(idleTiming.Idle / 2)
		if len(w.take()) == 0 {
			t.Error("a failed heartbeat was not repeated before the next tick")
		}
	})
}
