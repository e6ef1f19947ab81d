package group

import (
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

const (
	firstStand = 5 * time.Millisecond
	standFor   = 10 // times, of which each waits twice as long as the one before
)

// Stand has this server stand for election as soon as a majority would vote for it, without the timeout that raft waits
// for before the first election. The others need not run yet: for some seconds they are asked again and again, and from
// then on it is raft's business alone. It does nothing once a leader is known. It does not wait.
func (g *Group) Stand() {
	if !g.peers.enter() {
		return
	}
	go func() {
		defer g.peers.work.Done()
		for pause, n := firstStand, 0; n < standFor; pause, n = 2*pause, n+1 {
			if _, leader := g.raft.LeaderWithID(); leader != "" {
				return
			}
			if g.wouldWin() {
				_ = g.peers.Campaign() // else raft stands by itself, later
				return
			}
			select {
			case <-time.After(pause):
			case <-g.ending:
				return
			}
		}
	}()
}

// conceding is a Transport that can end this server's candidacy.
type conceding interface {
	// Concede makes a candidate in a term a follower in the next, before any later call of Campaign takes effect.
	Concede(term uint64) error
}

// Campaign makes this server stand for election at once, for when the leader is known to be gone or there never was one. The
// others vote although they may still follow that leader. It returns before the election, and does nothing at a leader or a
// server without a vote, or while a slow disk delays an election that may still succeed.
//
// Raft ignores this of a candidate, which after a split vote would wait for its election timeout: it concedes first.
func (g *Group) Campaign() error {
	term, state := g.raft.CurrentTerm(), g.raft.State()
	if state == raft.Leader || g.peers.checkCandidacy() != nil {
		return nil
	}
	if g.peers.stall.lasts() {
		return errStalled
	}
	if g.peers.pace.electing() {
		return nil
	}
	if t, ok := g.peers.Transport.(conceding); ok && state == raft.Candidate {
		if err := t.Concede(term); err != nil {
			return err
		}
	}
	return g.peers.Campaign()
}

// wouldWin asks the other voters whether they would vote for this server.
func (g *Group) wouldWin() bool {
	last := g.raft.LastIndex()
	var entry raft.Log
	if err := g.peers.payloads.log.GetLog(last, &entry); err != nil {
		return false // all entries are in a snapshot, or gone meanwhile
	}
	request := raft.RequestPreVoteRequest{
		RPCHeader: g.peers.sender, Term: g.raft.CurrentTerm() + 1, LastLogIndex: last, LastLogTerm: entry.Term,
	}
	voters, votes := 0, atomic.Int64{}
	answers := make(chan struct{})
	for _, s := range g.raft.GetConfiguration().Configuration().Servers {
		if s.Suffrage != raft.Voter {
			continue
		}
		voters++
		go func() {
			defer func() { answers <- struct{}{} }()
			var answer raft.RequestPreVoteResponse
			if s.ID == raft.ServerID(g.peers.sender.ID) ||
				g.peers.RequestPreVote(s.ID, s.Address, &request, &answer) == nil && answer.Granted {
				votes.Add(1)
			}
		}()
	}
	for range voters {
		<-answers
	}
	return int(votes.Load()) > voters/2
}
