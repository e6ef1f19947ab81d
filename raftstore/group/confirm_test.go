package group

import (
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

// slowWire takes half a second for each answer, and loses the requests that are sent to b while it is cut.
type slowWire struct {
	wire
	cut *atomic.Bool
}

func (w slowWire) AppendEntries(id raft.ServerID, to raft.ServerAddress, args *raft.AppendEntriesRequest, answer *raft.AppendEntriesResponse) error {
	if id == "b" && w.cut.Load() {
		return errors.New("cut off")
	}
	defer func() { <-time.After(500 * time.Millisecond) }()
	return w.wire.AppendEntries(id, to, args, answer)
}

// startConfirming starts a leader with the voter b and the learner c.
func startConfirming(t *testing.T, cut *atomic.Bool) *Group {
	t.Helper()
	_, a := raft.NewInmemTransport("a")
	leader := startInMemory(t, Options{Transport: slowWire{wire{a, false}, cut}, Log: raft.NewInmemStore()})
	for _, id := range []raft.ServerAddress{"b", "c"} {
		_, w := raft.NewInmemTransport(id)
		a.Connect(id, w)
		startInMemory(t, Options{Transport: wire{w, false}, Log: raft.NewInmemStore(), Join: true})
	}
	mustDo(t, leader.WaitLeader(t.Context()))
	mustDo(t, leader.raft.AddVoter("b", "b", 0, 0).Error())
	mustDo(t, leader.raft.AddNonvoter("c", "c", 0, 0).Error())
	<-time.After(time.Minute)
	return leader
}

// Raft's own verdict is the broken variant: it confirms a leader that no voter can hear any more.
func TestConfirmNeedsNewAnswersOfVoters(t *testing.T) {
	for _, learner := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			var cut atomic.Bool
			leader := startConfirming(t, &cut)
			if !learner {
				mustDo(t, leader.raft.RemoveServer("c", 0, 0).Error())
			}
			mustDo(t, leader.Confirm())
			leader.raft.VerifyLeader() // so that an answer is under way
			<-time.After(time.Millisecond)
			cut.Store(true)
			broken := leader.raft.VerifyLeader()
			if err := leader.Confirm(); !errors.Is(err, raft.ErrNotLeader) {
				t.Errorf("with a learner: %t; a leader without a majority: %v", learner, err)
			}
			if err := broken.Error(); err != nil {
				t.Errorf("with a learner: %t; raft notices it too, so the test shows nothing: %v", learner, err)
			}
		})
	}
}

// The last other voter is removed while Confirm waits for it. No answer comes any more, and the lease never ends.
func TestConfirmEndsWhenTheLeaderIsLeftAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var cut atomic.Bool
		leader := startConfirming(t, &cut)
		mustDo(t, leader.raft.RemoveServer("c", 0, 0).Error())
		cut.Store(true)
		confirmed := make(chan error, 1)
		go func() { confirmed <- leader.Confirm() }()
		<-time.After(501 * time.Millisecond) // the answers that were under way have come
		mustDo(t, leader.raft.RemoveServer("b", 0, 0).Error())
		select {
		case err := <-confirmed:
			mustDo(t, err)
		case <-time.After(time.Minute):
			t.Error("Confirm still waits")
		}
	})
}

// With Raft's VerifyLeader for each call, the answer that is under way would overfill a queue that nobody reads any more.
func TestCloseWhileManyWaitForAConfirmation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		leader := startConfirming(t, new(atomic.Bool))
		var calls sync.WaitGroup
		for range 200 {
			calls.Go(func() {
				if err := leader.Confirm(); !errors.Is(err, raft.ErrNotLeader) {
					t.Errorf("a leader that is closed before any answer: %v", err)
				}
			})
		}
		synctest.Wait()
		mustDo(t, leader.Close())
		calls.Wait()
	})
}

// laterTerm answers heartbeats as a server of a later term, once that is set. Its own leader cannot be heard.
type laterTerm struct {
	wire
	set *atomic.Bool
}

func (w laterTerm) AppendEntries(id raft.ServerID, to raft.ServerAddress, args *raft.AppendEntriesRequest, answer *raft.AppendEntriesResponse) error {
	if w.set.Load() {
		*answer = raft.AppendEntriesResponse{Term: args.Term + 1}
		return nil
	}
	return w.wire.AppendEntries(id, to, args, answer)
}

func TestConfirmEndsAtOnceInALaterTerm(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var deposed atomic.Bool
		_, a := raft.NewInmemTransport("a")
		_, b := raft.NewInmemTransport("b")
		a.Connect("b", b)
		leader := startInMemory(t, Options{Transport: laterTerm{wire{a, false}, &deposed}, Log: raft.NewInmemStore()})
		startInMemory(t, Options{Transport: wire{b, false}, Log: raft.NewInmemStore(), Join: true})
		mustDo(t, leader.WaitLeader(t.Context()))
		mustDo(t, leader.raft.AddVoter("b", "b", 0, 0).Error())
		<-time.After(time.Minute)
		deposed.Store(true)
		began := time.Now()
		if err := leader.Confirm(); !errors.Is(err, raft.ErrNotLeader) || time.Since(began) > 0 {
			t.Errorf("after %v: %v", time.Since(began), err)
		}
	})
}
