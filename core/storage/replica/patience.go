package replica

import (
	"errors"
	"sync/atomic"
	"time"

	"github.com/wasmill/wasmill/raftstore/group"
)

// A leader keeps its place as long as a majority answers it. That a majority also stores what it sends, Raft does not ask:
// with full disks there nothing is committed any more, and whoever waits for an entry would wait until there is room. So a
// leader gives up its place when an entry has waited for long: then everybody gets an answer. It may be elected again, but
// is not ready, and takes no proposals, before something is committed.

// Heartbeat timeouts that an entry may wait, and that Close does.
const (
	patience      = 10
	closePatience = 2
)

// errNoMajority makes Raft step down.
var errNoMajority = errors.New("a majority of the group has stopped storing entries")

// await waits for something that depends on what was proposed to Raft under a leadership, which ends if nothing is
// committed for long meanwhile.
func (r *Replica) await(l Leadership, outcome func() error) error {
	var known atomic.Bool
	defer known.Store(true)
	defer r.watch(l, &known).Stop()
	return outcome()
}

func (r *Replica) watch(l Leadership, known *atomic.Bool) *time.Timer {
	applied := r.applied.Load()
	return time.AfterFunc(patience*r.options.Timing.Heartbeat, func() {
		switch {
		case known.Load():
		case r.applied.Load() != applied:
			r.watch(l, known)
		default:
			r.stepDown(l)
		}
	})
}

// stepDown ends a leadership of Raft's. The log refuses what Raft stores next, and this call proposes something: see
// storeGate.
func (r *Replica) stepDown(l Leadership) {
	r.mu.Lock()
	defer r.mu.Unlock()
	running, ok := r.newest.(raftOrderer)
	if now := condition(r.condition.Load()); !ok || now.leadership() != l || now.state() == Follower {
		return
	}
	r.logger.Warn("stepping down as leader: a majority has stopped storing entries")
	r.ended.Store(uint64(l))
	group.Prod(running.Raft())
}

// isOver reports whether the present leadership is to end.
func (r *Replica) isOver() bool {
	now := condition(r.condition.Load())
	return now.state() != Follower && now.leadership() > 0 && uint64(now.leadership()) == r.ended.Load()
}
