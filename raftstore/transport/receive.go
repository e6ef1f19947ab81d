package transport

import (
	"fmt"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/raftstore/peer"
)

// serve hands a call to raft and sends what raft answers. After an error the request is not answered.
func (g *Group) serve(r *peer.Request, rpc raft.RPC, encode func(answer any) []byte) error {
	answers := make(chan raft.RPCResponse, 1)
	rpc.RespChan = answers
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.ctx.Err() != nil {
		return ErrClosed
	}
	last := g.arrivals.add(rpc.Command, r.Buffer)
	if err := g.toRaft(rpc); err != nil {
		g.arrivals.take(last)
		return err
	}
	g.waiting.Go(func() {
		defer g.arrivals.take(last)
		select {
		case a := <-answers:
			if a.Error != nil {
				r.Fail(fmt.Errorf("group %s: %w", g.name, a.Error))
				return
			}
			r.Answer(encode(a.Response))
		case <-g.ctx.Done(): // raft may have done it, but does not answer any more
			r.Fail(fmt.Errorf("group %s: %w", g.name, ErrClosed))
		}
	})
	return nil
}

func (g *Group) receiveAppend(r *peer.Request, m *reader) error {
	args, err := decodeAppend(m, r.From)
	if err != nil {
		return err
	}
	return g.serve(r, raft.RPC{Command: args}, func(answer any) []byte {
		return encodeAppendAnswer(nil, answer.(*raft.AppendEntriesResponse))
	})
}

func (g *Group) receiveVote(r *peer.Request, m *reader) error {
	v, err := decodeVote(m)
	if err != nil {
		return err
	}
	args := &raft.RequestVoteRequest{
		RPCHeader: v.header(r.From), Term: v.term,
		LastLogIndex: v.lastIndex, LastLogTerm: v.lastTerm, LeadershipTransfer: v.transfer,
	}
	return g.serve(r, raft.RPC{Command: args}, func(answer any) []byte {
		a := answer.(*raft.RequestVoteResponse)
		return verdict{a.Term, a.Granted}.encode()
	})
}

func (g *Group) receivePreVote(r *peer.Request, m *reader) error {
	v, err := decodeVote(m)
	if err != nil {
		return err
	}
	args := &raft.RequestPreVoteRequest{
		RPCHeader: v.header(r.From), Term: v.term, LastLogIndex: v.lastIndex, LastLogTerm: v.lastTerm,
	}
	return g.serve(r, raft.RPC{Command: args}, func(answer any) []byte {
		a := answer.(*raft.RequestPreVoteResponse)
		return verdict{a.Term, a.Granted}.encode()
	})
}

func (g *Group) receiveTimeoutNow(r *peer.Request, m *reader) error {
	args := &raft.TimeoutNowRequest{RPCHeader: header(m.uint8(), r.From)}
	if err := m.end(); err != nil {
		return err
	}
	return g.serve(r, raft.RPC{Command: args}, func(any) []byte { return verdict{yes: true}.encode() })
}
