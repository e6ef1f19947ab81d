package group

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
)

// No time passes here, so nothing is sent because of a timer.
func TestFollowerCatchesUpWithAnIdleLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := slowLog{syncs: make(chan error), hold: new(atomic.Pointer[chan struct{}])}
		close(log.syncs)
		leader, follower := startMajority(t, log, true)
		disk := make(chan struct{})
		log.hold.Store(&disk)
		for range 3 * maxRaftEntries {
			leader.raft.Apply([]byte("x"), 0)
			synctest.Wait()
		}
		close(disk)
		synctest.Wait()
		if has, all := follower.raft.LastIndex(), leader.raft.LastIndex(); has != all || leader.raft.CommitIndex() != all {
			t.Errorf("the follower has %d entries of %d; %d are committed", has, all, leader.raft.CommitIndex())
		}
	})
}
