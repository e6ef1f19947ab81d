package group

import (
	"context"
	"time"

	"github.com/hashicorp/raft"
)

// A voter that has lost its log copies it at the catch-up rate, as a learner does, with two exceptions:
//
//   - The limit is lifted while the other voters cannot commit without it.
//   - The limit covers only the entries that existed when the loss was noticed. The voter therefore catches up even if
//     the log grows faster than the rate.

// rebuildKey, followed by a server's id, holds the last entry that the server copies at the catch-up rate. It is stored
// so that the limit survives a restart of the leader.
const rebuildKey = "Rebuild/"

// recheckEvery is how often a wait for the rate checks whether commits have come to depend on the voter.
const recheckEvery = 100 * time.Millisecond

// noteLostLog starts to limit the copy of a voter that has no log.
func (p *peers) noteLostLog(id raft.ServerID) {
	r := p.raft.Load()
	if p.limit == nil || r == nil || p.learns(id) || !p.enter() {
		return
	}
	end := logEnd{index: r.LastIndex()}
	p.mu.Lock()
	p.followerLocked(id).rebuildEnd = &end.index
	p.mu.Unlock()
	go func() {
		defer p.work.Done()
		_ = p.stable.Set([]byte(rebuildKey+id), end.encode()) // without it, a restart only lifts the limit
	}()
}

// rebuildEnd returns the last entry that a voter copies at the catch-up rate, or 0.
func (p *peers) rebuildEnd(id raft.ServerID) uint64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	f := p.followerLocked(id)
	if f.rebuildEnd == nil {
		end, _ := storedEnd(p.stable, rebuildKey+string(id)) // from memory; an error only lifts the limit
		f.rebuildEnd = &end.index
	}
	return *f.rebuildEnd
}

// throttle waits until size more bytes may be sent to a server whose log reaches up to the index last.
func (p *peers) throttle(to raft.ServerID, last uint64, size int) error {
	switch {
	case p.limit == nil:
		return nil
	case p.learns(to):
		return p.limit(p.ctx, size)
	case last >= p.rebuildEnd(to) || !p.commitsWithout(to):
		return nil
	}
	ctx, cancel := context.WithCancel(p.ctx)
	defer cancel()
	var err error
	waited := make(chan struct{})
	go func() {
		defer close(waited)
		err = p.limit(ctx, size)
	}()
	recheck := time.NewTicker(recheckEvery)
	defer recheck.Stop()
	for p.commitsWithout(to) {
		select {
		case <-waited:
			return err
		case <-recheck.C:
		}
	}
	cancel()
	<-waited
	return p.ctx.Err()
}

// commitsWithout reports whether a majority of the voters keeps up with this leader without counting one of them.
func (p *peers) commitsWithout(id raft.ServerID) bool {
	r := p.raft.Load()
	if r == nil {
		return false
	}
	servers, newest, now := r.GetConfiguration().Configuration().Servers, p.newest.Load(), time.Now()
	p.mu.Lock()
	defer p.mu.Unlock()
	voters, current := 0, 0
	for _, s := range servers {
		if s.Suffrage != raft.Voter {
			continue
		}
		voters++
		if s.ID == raft.ServerID(p.sender.ID) || s.ID != id && p.followerLocked(s.ID).keepsUp(newest, now, p.heartbeat) {
			current++
		}
	}
	return current > voters/2
}

// keepsUp reports whether a follower responds within the heartbeat timeout, and stores entries within half of it.
// A follower that has not responded in this term has that time from the start of the term.
func (f *follower) keepsUp(newest uint64, now time.Time, heartbeat time.Duration) bool {
	return (f.accepted.IsZero() || now.Sub(f.accepted) < heartbeat) && f.reach.behind(newest, now) < heartbeat/2
}
