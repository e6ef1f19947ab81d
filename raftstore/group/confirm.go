package group

import (
	"time"

	"github.com/hashicorp/raft"
)

// recountEvery is how often Confirm counts again without an answer: raft does not tell when a voter is removed.
const recountEvery = 100 * time.Millisecond

// Confirm returns nil when a majority of the voters has accepted this server as its leader in requests that were sent after the
// call: no later leader had been elected at the call (Ongaro, Consensus: Bridging Theory and Practice, section 6.4). Else it
// returns an error of raft, at the latest when the lease has ended.
//
// Raft's VerifyLeader would not do. Its verdict counts learners, and answers that were already under way, and never comes if it needs
// a server that is removed meanwhile. More than 64 open calls can also block Raft's shutdown forever.
func (g *Group) Confirm() error {
	since, term := time.Now(), g.raft.CurrentTerm()
	g.peers.activity.note()
	g.peers.beatNow(g.raft.GetConfiguration().Configuration(), term)
	for {
		changed := g.nextChange()
		confirmed, answered := g.peers.confirmed(g.raft.GetConfiguration().Configuration(), since)
		if !g.peers.leads() || g.raft.CurrentTerm() != term {
			return raft.ErrNotLeader
		}
		if confirmed {
			return nil
		}
		select {
		case <-answered:
		case <-changed:
		case <-time.After(recountEvery):
		}
	}
}

// beatNow sends a heartbeat to each other voter, if this server has led in a term. Each has at most one under way, and one due.
func (p *peers) beatNow(config raft.Configuration, term uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed || term != p.term || !p.leads() {
		return
	}
	for _, s := range config.Servers {
		if s.Suffrage != raft.Voter || s.ID == raft.ServerID(p.sender.ID) {
			continue
		}
		f := p.followerLocked(s.ID)
		if f.beatDue = true; !f.beating {
			f.beating = true
			p.work.Go(func() { p.beat(s) })
		}
	}
}

// beat sends the heartbeats that are due for a server.
func (p *peers) beat(s raft.Server) {
	for term, due := p.takeBeat(s.ID); due; term, due = p.takeBeat(s.ID) {
		var answer raft.AppendEntriesResponse
		err := p.AppendEntries(s.ID, s.Address, &raft.AppendEntriesRequest{RPCHeader: p.sender, Term: term}, &answer)
		if err == nil && answer.Term > term {
			p.replicateNow() // Raft then learns of that term too, and steps down
		}
	}
}

// takeBeat returns the term for a heartbeat that is due. If none is, the caller must end.
func (p *peers) takeBeat(to raft.ServerID) (term uint64, due bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	f := p.followerLocked(to)
	f.beating, f.beatDue = f.beatDue && p.leads(), false
	return p.term, f.beating
}

// confirmed reports whether this server and those that accepted a request sent after since are a majority of the voters. If not,
// the channel is closed at the next answer.
func (p *peers) confirmed(config raft.Configuration, since time.Time) (bool, <-chan struct{}) {
	p.mu.Lock()
	defer p.mu.Unlock()
	voters, accepting := 0, 0
	for _, s := range config.Servers {
		if s.Suffrage != raft.Voter {
			continue
		}
		voters++
		if s.ID == raft.ServerID(p.sender.ID) || p.followerLocked(s.ID).accepted.After(since) {
			accepting++
		}
	}
	if accepting > voters/2 {
		return true, nil
	}
	if p.answered == nil {
		p.answered = make(chan struct{})
	}
	return false, p.answered
}

// accepted notes that a request of a term has succeeded, which was sent no earlier than at a time.
func (p *peers) accepted(by raft.ServerID, term uint64, sent time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if f := p.followerLocked(by); term == p.term && sent.After(f.accepted) {
		f.accepted = sent
	}
	if p.answered != nil {
		close(p.answered)
		p.answered = nil
	}
}
