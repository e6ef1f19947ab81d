package group

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// Raft sends each heartbeat, and each repetition of the commit index, after a random wait. On an idle broker, every such
// request wakes two processes, which costs far more than the request. An idle leader therefore holds requests without
// entries until the next tick of a clock that all groups of the process share.
//
// For Raft, this is only a delay in the network, so safety does not depend on it. No timeout changes, and a follower's
// requests are at most Timing.Idle apart.

// commitTicks is the number of ticks for the commit index in Timing.Idle. A restarted follower waits for that index.
const commitTicks = 5

// tickOrigin is the first tick of every interval.
var tickOrigin = time.Now()

// lastTick returns the latest tick of an interval that is not after now.
func lastTick(interval time.Duration, now time.Time) time.Time {
	past := now.Sub(tickOrigin) % interval
	if past < 0 { // under a simulated clock
		past += interval
	}
	return now.Add(-past)
}

// activity tracks whether a group is idle. Safe for concurrent use.
type activity struct {
	idleAfter time.Duration // Timing.Idle

	mu      sync.Mutex    // covers the fields below; a leaf
	last    time.Time     // of the latest activity
	resumed chan struct{} // closed at the next activity; nil if nobody has asked for it
	ticked  time.Time     // see firstAt
}

// note records activity, and releases the requests that are held.
func (a *activity) note() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.last = time.Now()
	if a.resumed != nil {
		close(a.resumed)
		a.resumed = nil
	}
}

// idle returns a channel that is closed at the next activity, or nil if the group is not idle.
func (a *activity) idle(now time.Time) <-chan struct{} {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.idleAfter == 0 || now.Sub(a.last) < a.idleAfter {
		return nil
	}
	if a.resumed == nil {
		a.resumed = make(chan struct{})
	}
	return a.resumed
}

// firstAt reports whether this is the first call for a tick.
func (a *activity) firstAt(tick time.Time) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	first := !tick.Equal(a.ticked)
	a.ticked = tick
	return first
}

// holdIfIdle delays a request without entries until its next tick, or until the group becomes active. A heartbeat is
// held only if the follower has accepted a request that was sent since the last tick.
func (p *peers) holdIfIdle(to raft.ServerID, args *raft.AppendEntriesRequest) {
	if len(args.Entries) > 0 {
		return
	}
	now := time.Now()
	resumed := p.activity.idle(now)
	if resumed == nil {
		return
	}
	interval := p.activity.idleAfter
	if args.PrevLogEntry > 0 {
		interval /= commitTicks
	} else if p.lastAccepted(to).Before(lastTick(interval, now)) {
		return
	}
	next := lastTick(interval, now).Add(interval)
	tick := time.NewTimer(time.Until(next))
	defer tick.Stop()
	select {
	case <-tick.C:
		// VerifyLeader makes Raft return with its next heartbeats at once, instead of waking the process for each.
		if args.PrevLogEntry == 0 && p.activity.firstAt(next) {
			p.raft.Load().VerifyLeader()
		}
	case <-resumed:
	case <-p.ctx.Done():
	}
}

// lastAccepted returns when the newest request was sent that a follower has accepted in this term.
func (p *peers) lastAccepted(by raft.ServerID) time.Time {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.followerLocked(by).accepted
}
