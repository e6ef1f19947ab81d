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
// Raft's VerifyLeader only serves to send heartbeats at once. Its verdict counts learners, and answers that were already under way,
// and never comes if it needs a server that is removed meanwhile.
func (g *Group) Confirm() error {
	since, term := time.Now(), g.raft.CurrentTerm()
	g.peers.activity.note()
	g.raft.VerifyLeader()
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
