package group

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

// noticeCounter counts the requests that only carry a commit index.
type noticeCounter struct {
	wire
	notices *atomic.Int64
}

func (w noticeCounter) AppendEntries(id raft.ServerID, to raft.ServerAddress, args *raft.AppendEntriesRequest, answer *raft.AppendEntriesResponse) error {
	if len(args.Entries) == 0 && args.LeaderCommitIndex > 0 {
		w.notices.Add(1)
	}
	return w.wire.AppendEntries(id, to, args, answer)
}

func TestABusyLeaderSendsTheCommitIndexWithEntries(t *testing.T) {
	const entries, interval = 20, 30 * time.Millisecond
	for _, c := range []struct {
		busy time.Duration
		size int // of the entries after the second
		want int64
	}{
		{0, 1, entries},
		{200 * time.Millisecond, 1, 2}, // for the first and the last entry
		{200 * time.Millisecond, busyBytes, entries - 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			var notices atomic.Int64
			_, a := raft.NewInmemTransport("a")
			_, b := raft.NewInmemTransport("b")
			a.Connect("b", b)
			b.Connect("a", a)
			start := func(w *raft.InmemTransport) *Group {
				return startInMemory(t, Options{
					Founders: []raft.ServerID{"a", "b"}, Transport: noticeCounter{wire{w, false}, &notices}, Log: raft.NewInmemStore(),
					Timing: Timing{Commit: time.Hour, Busy: c.busy},
				})
			}
			leader, follower := start(a), start(b)
			mustDo(t, leader.WaitLeader(t.Context()))
			if <-time.After(time.Second); follower.peers.leads() {
				leader, follower = follower, leader
			}
			notices.Store(0)
			for i := range entries {
				mustDo(t, leader.raft.Apply(make([]byte, 1+c.size*min(i/2, 1)), 0).Error())
				<-time.After(interval)
			}
			<-time.After(c.busy)
			if got := notices.Load(); got != c.want || follower.raft.CommitIndex() != leader.raft.LastIndex() {
				t.Errorf("%+v: %d notices; the follower has committed %d of %d", c, got,
					follower.raft.CommitIndex(), leader.raft.LastIndex())
			}
		})
	}
}
