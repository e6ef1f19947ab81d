package transport

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/raftstore/peer"
)

// Group is the transport of one Raft group. The address of a server is its id. Safe for concurrent use.
type Group struct {
	network  *Network
	name     string
	calls    chan raft.RPC // to raft
	arrivals arrivals

	acknowledged func(from raft.ServerID, args *raft.AppendEntriesRequest)

	ctx context.Context // ends with Close
	end context.CancelCauseFunc

	mu      sync.Mutex     // covers that nothing is added to waiting after ctx has ended
	waiting sync.WaitGroup // those who wait for raft's answers
}

// maxWaiting is how many calls may wait for raft. Each leader sends a few at a time, and there are few candidates.
const maxWaiting = 64

// Consumer returns the channel from which raft takes calls. From now on there are some.
func (g *Group) Consumer() <-chan raft.RPC {
	g.network.add(g)
	return g.calls
}

// LocalAddr is the id of this broker.
func (g *Group) LocalAddr() raft.ServerAddress { return raft.ServerAddress(g.network.node.ID()) }

// EncodePeer returns the id of a server, which is its address.
func (g *Group) EncodePeer(id raft.ServerID, _ raft.ServerAddress) []byte { return []byte(id) }

// DecodePeer is the inverse of EncodePeer.
func (g *Group) DecodePeer(b []byte) raft.ServerAddress { return raft.ServerAddress(b) }

// SetHeartbeatHandler does nothing: heartbeats come through Consumer as all else does. Raft's handler would answer them beside
// its main goroutine. A server that stands for election in term 6 could then go back to term 5, of which a heartbeat comes at
// that moment, after it has voted in term 6.
func (g *Group) SetHeartbeatHandler(func(raft.RPC)) {}

// OnAcknowledged says who is told of requests on pipelines that have succeeded. It is called before there are any.
func (g *Group) OnAcknowledged(f func(from raft.ServerID, args *raft.AppendEntriesRequest)) {
	g.acknowledged = f
}

// Close ends every call of the group, also those that raft waits for. It is idempotent.
func (g *Group) Close() error {
	g.network.remove(g)
	g.mu.Lock()
	g.end(ErrClosed)
	g.mu.Unlock()
	g.waiting.Wait()
	return nil
}

// failure says which call of the group has failed.
func (g *Group) failure(call string, to raft.ServerID, err error) error {
	return fmt.Errorf("%s from %s to %s in group %s: %w", call, g.network.node.ID(), to, g.name, err)
}

// call makes a call and waits for its answer.
func (g *Group) call(to raft.ServerID, lane peer.Lane, call *peer.Call) ([]byte, error) {
	ctx, cancel := context.WithTimeout(g.ctx, callTimeout)
	defer cancel()
	conn, err := g.network.node.Connect(ctx, to, lane)
	if err != nil {
		return nil, err
	}
	return conn.Call(ctx, call)
}

const (
	shortestPause = 10 * time.Millisecond
	longestPause  = 500 * time.Millisecond
	// outagePatience is how long raft's calls wait for a server that cannot be reached.
	outagePatience = 10 * time.Minute
)

// Await returns when another call to a server makes sense, after so many that have failed in a row. The error is that
// none does: the group is closed, or the server is gone for good.
func (g *Group) Await(to raft.ServerID, failures int) error { return g.await(g.ctx, to, failures) }

func (g *Group) await(ctx context.Context, to raft.ServerID, failures int) error {
	ctx, cancel := context.WithTimeout(ctx, outagePatience)
	defer cancel()
	if err := g.network.node.Await(ctx, to); err != nil {
		return err
	}
	select {
	case <-time.After(min(shortestPause<<min(failures, 10), longestPause)):
		return nil
	case <-ctx.Done():
		return ErrClosed
	}
}

var errAnswer = errors.New("the response cannot be read")

// ask makes a call that says yes or no.
func (g *Group) ask(call string, to raft.ServerID, service uint8, payload []byte) (verdict, error) {
	b, err := g.call(to, peer.Control, &peer.Call{Service: service, Payload: [][]byte{payload}})
	if err != nil {
		return verdict{}, g.failure(call, to, err)
	}
	v, err := decodeVerdict(b)
	if err != nil {
		return verdict{}, g.failure(call, to, errors.Join(errAnswer, err))
	}
	return v, nil
}

// RequestVote implements raft.Transport. It asks again while the other server has not got the question: of a new group each
// opens its replica at its own pace, and a candidate asks once in an election, which takes seconds.
func (g *Group) RequestVote(to raft.ServerID, _ raft.ServerAddress, args *raft.RequestVoteRequest, resp *raft.RequestVoteResponse) error {
	question := vote{
		protocol: uint8(args.ProtocolVersion), term: args.Term,
		lastIndex: args.LastLogIndex, lastTerm: args.LastLogTerm, transfer: args.LeadershipTransfer, name: string(args.ID),
	}.encode(g.name)
	ctx, cancel := context.WithTimeout(g.ctx, callTimeout)
	defer cancel()
	for failures := 0; ; failures++ {
		v, err := g.ask("request vote", to, serviceVote, question)
		if errors.Is(err, peer.ErrUnreachable) && g.await(ctx, to, failures) == nil {
			continue
		}
		resp.Term, resp.Granted = v.term, v.yes
		return err
	}
}

// RequestPreVote implements raft.WithPreVote.
func (g *Group) RequestPreVote(to raft.ServerID, _ raft.ServerAddress, args *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse) error {
	v, err := g.ask("request pre-vote", to, servicePreVote, vote{
		protocol: uint8(args.ProtocolVersion), term: args.Term, lastIndex: args.LastLogIndex, lastTerm: args.LastLogTerm, name: string(args.ID),
	}.encode(g.name))
	resp.Term, resp.Granted = v.term, v.yes
	return err
}

// TimeoutNow implements raft.Transport.
func (g *Group) TimeoutNow(to raft.ServerID, _ raft.ServerAddress, args *raft.TimeoutNowRequest, _ *raft.TimeoutNowResponse) error {
	_, err := g.ask("timeout now", to, serviceTimeoutNow, append(appendBytes16(nil, []byte(g.name)), uint8(args.ProtocolVersion)))
	return err
}

// Campaign makes this server a candidate at once, also of a group that it follows: for when its leader is known to be
// gone. It returns before the election.
func (g *Group) Campaign() error {
	return g.tellRaft(&raft.TimeoutNowRequest{RPCHeader: g.ownHeader()})
}

// Concede makes a candidate in a term a follower in the next. Raft is asked for its vote in that one, which it refuses, as the
// request names an empty log.
func (g *Group) Concede(term uint64) error {
	return g.tellRaft(&raft.RequestVoteRequest{RPCHeader: g.ownHeader(), Term: term + 1, LeadershipTransfer: true})
}

func (g *Group) ownHeader() raft.RPCHeader {
	return header(uint8(raft.ProtocolVersionMax), g.network.node.ID())
}

// tellRaft makes a call to this server's own raft, whose answer nobody reads.
func (g *Group) tellRaft(request any) error {
	if err := g.toRaft(raft.RPC{Command: request, RespChan: make(chan raft.RPCResponse, 1)}); err != nil {
		return fmt.Errorf("campaign as %s in group %s: %w", g.network.node.ID(), g.name, err)
	}
	return nil
}

// toRaft hands a call to raft, without waiting.
func (g *Group) toRaft(rpc raft.RPC) error {
	select {
	case g.calls <- rpc:
		return nil
	default:
		return ErrBusy
	}
}
