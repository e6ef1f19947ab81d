package group

import (
	"sync/atomic"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/raftstore/internal/recycle"
)

// AppendEntriesPipeline implements raft.Transport.
func (p *peers) AppendEntriesPipeline(id raft.ServerID, to raft.ServerAddress) (raft.AppendPipeline, error) {
	pipeline, err := p.Transport.AppendEntriesPipeline(id, to)
	if err != nil {
		return nil, err
	}
	gated := &peerPipeline{AppendPipeline: pipeline, to: id, peers: p, answers: make(chan raft.AppendFuture), closed: make(chan struct{})}
	p.work.Go(gated.passAnswers)
	return gated, nil
}

// peerPipeline is the pipeline to a follower as raft gets it.
type peerPipeline struct {
	raft.AppendPipeline
	to      raft.ServerID
	peers   *peers
	answers chan raft.AppendFuture // see passAnswers
	closed  chan struct{}
	lacking atomic.Bool // the follower has refused entries because it lacks earlier ones
	refused atomic.Bool // a request has failed, so Raft reads no further answers
}

// Consumer implements raft.AppendPipeline.
func (p *peerPipeline) Consumer() <-chan raft.AppendFuture { return p.answers }

// Close implements raft.AppendPipeline. Raft calls it once.
func (p *peerPipeline) Close() error {
	if close(p.closed); p.lacking.Load() {
		p.peers.replicateNow()
	}
	return p.AppendPipeline.Close()
}

// replicateNow has a leader send to its followers without waiting for Timing.Commit. Only a new entry makes Raft do that.
func (p *peers) replicateNow() {
	if p.leads() {
		Prod(p.raft.Load())
	}
}

// Prod has a leader store and send an entry that changes nothing. It does not wait. A short timeout would not do instead of
// the goroutine: if it expires while the caller is descheduled, Raft may drop the entry although its queue has room.
func Prod(r *raft.Raft) { go r.Barrier(0) }

// AppendEntries implements raft.AppendPipeline.
//
// Raft sends one request for each new proposal, and else one in Timing.Commit: a follower that has fallen behind an idle leader
// would get maxRaftEntries every few seconds. So what follows a full request is sent too. Raft goes on behind what is left in
// the request.
func (p *peerPipeline) AppendEntries(args *raft.AppendEntriesRequest, answer *raft.AppendEntriesResponse) (raft.AppendFuture, error) {
	p.peers.holdIfIdle(p.to, args)
	for {
		future, err := p.send(args, answer)
		if err != nil || len(args.Entries) < maxRaftEntries || p.refused.Load() || !p.peers.advance(args) {
			return future, err
		}
		answer = new(raft.AppendEntriesResponse)
	}
}

// advance makes a request one for the entries behind its own, and reports whether there are any that its leader may send.
func (p *peers) advance(args *raft.AppendEntriesRequest) bool {
	r, last := p.raft.Load(), args.Entries[len(args.Entries)-1]
	committed, end := r.CommitIndex(), min(r.LastIndex(), lastIndex(args)+maxRaftEntries)
	var entries []*raft.Log
	for index := lastIndex(args) + 1; index <= end; index++ {
		e := new(raft.Log)
		if getHead(p.payloads.log, index, e) != nil {
			return false // raft meets the error itself
		}
		entries = append(entries, e)
	}
	if len(entries) == 0 || p.outdated(args.Term) {
		return false
	}
	args.PrevLogEntry, args.PrevLogTerm, args.Entries, args.LeaderCommitIndex = last.Index, last.Term, entries, committed
	return true
}

// send sends a request in pieces, which are copies if it has entries.
func (p *peerPipeline) send(args *raft.AppendEntriesRequest, answer *raft.AppendEntriesResponse) (raft.AppendFuture, error) {
	for {
		first, rest, err := p.peers.next(p.to, args)
		if err != nil {
			return nil, err
		}
		p.peers.stall.wait()
		p.peers.sending(p.to, first.AppendEntriesRequest)
		future, err := p.sendPiece(first, answer)
		if rest == nil || err != nil {
			return future, err
		}
		args, answer = rest, new(raft.AppendEntriesResponse) // raft reads every answer with its request
	}
}

// bufferedPipeline is a pipeline that releases the memory of entries when it no longer needs it.
type bufferedPipeline interface {
	AppendBuffered(*raft.AppendEntriesRequest, *raft.AppendEntriesResponse, recycle.Buffers) (raft.AppendFuture, error)
}

func (p *peerPipeline) sendPiece(one piece, answer *raft.AppendEntriesResponse) (raft.AppendFuture, error) {
	if buffered, ok := p.AppendPipeline.(bufferedPipeline); ok {
		return buffered.AppendBuffered(one.AppendEntriesRequest, answer, one.buffers)
	}
	return p.AppendPipeline.AppendEntries(one.AppendEntriesRequest, answer)
}

// passAnswers hands a follower's answers to raft, in order, each when the leader has synced the entries that it is about.
func (p *peerPipeline) passAnswers() {
	for {
		select {
		case f := <-p.AppendPipeline.Consumer():
			if p.refused.Load() {
				continue // a transport may block the sender while answers are unread
			}
			p.refused.Store(!f.Response().Success || f.Response().Term > f.Request().Term)
			if args, answer := f.Request(), f.Response(); answer.Success {
				p.peers.accepted(p.to, args.Term, f.Start())
			} else if answer.Term <= args.Term && answer.LastLog < args.PrevLogEntry {
				p.lacking.Store(true)
			}
			if p.peers.synced.await(lastIndex(f.Request())) != nil {
				return // the group has failed
			}
			select {
			case p.answers <- f:
			case <-p.closed:
				return
			}
		case <-p.closed:
			return
		}
	}
}
