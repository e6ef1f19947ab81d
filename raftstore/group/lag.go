package group

import (
	"time"

	"github.com/hashicorp/raft"
)

// Follower is what the leader knows of another server of the group.
type Follower struct {
	ID    raft.ServerID
	Voter bool
	// Last is the index of the last entry that it is known to have, in this leadership.
	Last uint64
	// Behind is for how long it has not had everything that the leader had at some moment; 0 if it has all that there is.
	// While entries come all the time it is how long they take to be acknowledged.
	Behind time.Duration
	// Rate is how many bytes of entries a second it has got lately.
	Rate int64
	// Measured is false while Behind counts from the start of this leadership, so the follower may lag by more.
	Measured bool
}

// reach is how far a follower has come. Raft knows, and tells nobody.
//
// A busy leader always has entries that its followers lack. So it is noted when a follower has reached the entry that was the
// last at an earlier moment: it lags no more than since then.
type reach struct {
	last   uint64    // index of the last entry that it is known to have
	goal   uint64    // the leader's last entry at goalAt
	goalAt time.Time // zero at first
	hadAll time.Time // it has everything that the leader had then
	proven bool      // hadAll follows from an acknowledgement

	bytes int64 // of entries since then
	since time.Time
	rate  int64
}

func newReach() reach {
	now := time.Now()
	return reach{hadAll: now, since: now}
}

// rateOver is the time over which a rate is measured.
const rateOver = time.Second

// note takes in that a follower has the entry with index last, and got so many bytes; newest is the leader's last entry.
func (r *reach) note(last, newest uint64, bytes int, now time.Time) {
	r.last = max(r.last, last)
	if r.last >= r.goal {
		if !r.goalAt.IsZero() {
			r.hadAll, r.proven = r.goalAt, true
		}
		r.goal, r.goalAt = newest, now
	}
	r.bytes += int64(bytes)
	if d := now.Sub(r.since); d >= rateOver {
		r.rate = int64(float64(r.bytes) / d.Seconds())
		r.bytes, r.since = 0, now
	}
}

// behind is Follower.Behind.
func (r *reach) behind(newest uint64, now time.Time) time.Duration {
	if r.last >= newest {
		return 0
	}
	return now.Sub(r.hadAll)
}

// rateNow is Follower.Rate. It sinks while nothing comes.
func (r *reach) rateNow(now time.Time) int64 {
	if d := now.Sub(r.since); d > 2*rateOver {
		return int64(float64(r.bytes) / d.Seconds())
	}
	return r.rate
}

// acknowledging is a Transport that says what was answered on its pipelines.
type acknowledging interface {
	// OnAcknowledged is called before there are any pipelines. The function is called for every request that has succeeded,
	// and must not block.
	OnAcknowledged(func(from raft.ServerID, args *raft.AppendEntriesRequest))
}

// doubt forgets what a follower was known to have. Without a pipeline raft sends only heartbeats, and entries after a failure:
// the follower may be made anew, and have less than before.
func (p *peers) doubt(id raft.ServerID, args *raft.AppendEntriesRequest) {
	if args.PrevLogEntry == 0 && len(args.Entries) == 0 {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.followerLocked(id).reach.last = 0
}

// acknowledged notes what a follower has.
func (p *peers) acknowledged(from raft.ServerID, args *raft.AppendEntriesRequest) {
	bytes := 0
	for _, e := range args.Entries {
		bytes += payloadBytes(e)
	}
	now := time.Now()
	p.mu.Lock()
	defer p.mu.Unlock()
	if args.Term == p.term {
		p.followerLocked(from).reach.note(lastIndex(args), p.newest.Load(), bytes, now)
	}
}

// Followers are the other servers of the group, for the leader.
func (g *Group) Followers() []Follower {
	p, now := g.peers, time.Now()
	servers := g.raft.GetConfiguration().Configuration().Servers
	newest := p.newest.Load()
	p.mu.Lock()
	defer p.mu.Unlock()
	var all []Follower
	for _, s := range servers {
		if s.ID == raft.ServerID(p.sender.ID) {
			continue
		}
		r := &p.followerLocked(s.ID).reach
		all = append(all, Follower{
			ID: s.ID, Voter: s.Suffrage == raft.Voter, Last: r.last, Behind: r.behind(newest, now), Rate: r.rateNow(now),
			Measured: r.proven,
		})
	}
	return all
}
