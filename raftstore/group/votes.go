package group

import (
	"errors"
	"slices"
	"time"

	"github.com/hashicorp/raft"
)

// Raft's paper has a server vote for whoever has as much as it, whether its own configuration has the candidate or not. This
// raft refuses candidates that do not vote by the configuration that the server has, which may be an old one. A group can
// be without a leader for ever then:
//
//	a                              b                                  c
//	is cut off; knows {a, c}       becomes a voter, and the leader    -
//	-                              removes c: {a, b}                  learns that, and stands no more
//	-                              is started again                   -
//	lacks entries that c has       needs the vote of a, which         -
//	                               does not know it
//
// So a request for a vote names no candidate, as those of old versions do, whose servers pass the check. A request for a
// pre-vote must name one: it is repeated in the name of others that the server may know as voters. All that the checks
// were for is that a server which was removed does not disturb the others, and those vote for nobody while they have a
// leader.

var errNoVoter = errors.New("this server is not a voter in its own configuration")

// checkCandidacy returns an error if this server must not ask for votes. Raft stands on a TimeoutNow request even if the
// server has lost its vote since the request was sent, and the other servers would elect it.
func (p *peers) checkCandidacy() error {
	<-p.started
	if !slices.ContainsFunc(p.raft.Load().GetConfiguration().Configuration().Servers, func(s raft.Server) bool {
		return s.ID == raft.ServerID(p.sender.ID) && s.Suffrage == raft.Voter
	}) {
		return errNoVoter
	}
	if !p.mayStand() { // its election would fail, but would use up the others' votes and restart their timers
		return errWithheld
	}
	return nil
}

// RequestVote implements raft.Transport.
func (p *peers) RequestVote(id raft.ServerID, to raft.ServerAddress, args *raft.RequestVoteRequest, answer *raft.RequestVoteResponse) error {
	if err := p.checkCandidacy(); err != nil {
		return err
	}
	unnamed := *args
	unnamed.ID = nil
	asked := time.Now()
	err := p.Transport.RequestVote(id, to, &unnamed, answer)
	if err == nil && answer.Granted {
		p.pace.granted(asked)
	}
	return err
}

// RequestPreVote implements raft.WithPreVote.
func (p *peers) RequestPreVote(id raft.ServerID, to raft.ServerAddress, args *raft.RequestPreVoteRequest, answer *raft.RequestPreVoteResponse) error {
	if p.stall.lasts() { // a server whose deferred sync hangs has the longest log, and would be elected again
		return errStalled
	}
	if err := p.checkCandidacy(); err != nil {
		return err
	}
	err := p.Transport.RequestPreVote(id, to, args, answer)
	for _, s := range p.raft.Load().GetConfiguration().Configuration().Servers {
		if err != nil || answer.Granted || answer.Term > args.Term {
			break
		}
		if string(s.ID) == string(args.ID) {
			continue
		}
		renamed := *args
		renamed.ID = []byte(s.ID)
		*answer = raft.RequestPreVoteResponse{}
		err = p.Transport.RequestPreVote(id, to, &renamed, answer)
	}
	return err
}
