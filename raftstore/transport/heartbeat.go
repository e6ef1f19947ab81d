package transport

import (
	"context"
	"encoding/binary"
	"errors"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/raftstore/peer"
)

// beatSpacing is how long heartbeats to a broker gather after others were sent. One that comes after a pause goes at
// once: a leader that asks whether it still leads waits for the answers.
const beatSpacing = 5 * time.Millisecond

// heartbeats gathers those of all groups to one broker. Each is answered by the group there, after it was asked: that
// the broker is alive says nothing about who leads.
type heartbeats struct {
	network *Network
	to      raft.ServerID

	mu        sync.Mutex // covers the fields below, for a few instructions
	waiting   []*heartbeat
	scheduled bool
	sent      time.Time
}

// heartbeat is one that waits for its answer.
type heartbeat struct {
	group    string
	protocol uint8
	term     uint64
	answer   raft.AppendEntriesResponse
	done     chan error
}

// isHeartbeat reports whether raft means a heartbeat: it has no other sign.
func isHeartbeat(a *raft.AppendEntriesRequest) bool {
	return a.Term > 0 && a.PrevLogEntry == 0 && a.PrevLogTerm == 0 && len(a.Entries) == 0 && a.LeaderCommitIndex == 0
}

// beat sends a heartbeat with those of other groups.
func (g *Group) beat(to raft.ServerID, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	all, _ := g.network.beats.LoadOrStore(to, &heartbeats{network: g.network, to: to})
	b := &heartbeat{group: g.name, protocol: uint8(args.ProtocolVersion), term: args.Term, done: make(chan error, 1)}
	all.(*heartbeats).add(b)
	select {
	case err := <-b.done:
		*resp = b.answer
		return err
	case <-g.ctx.Done():
		return ErrClosed
	}
}

func (h *heartbeats) add(b *heartbeat) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.waiting = append(h.waiting, b)
	if !h.scheduled {
		h.scheduled = true
		time.AfterFunc(max(0, beatSpacing-time.Since(h.sent)), h.send)
	}
}

// send sends what has gathered.
func (h *heartbeats) send() {
	h.mu.Lock()
	all := h.waiting
	h.waiting, h.scheduled, h.sent = nil, false, time.Now()
	h.mu.Unlock()
	var payload []byte
	for _, b := range all {
		payload = append(appendBytes16(payload, []byte(b.group)), b.protocol)
		payload = binary.LittleEndian.AppendUint64(payload, b.term)
	}
	ctx, cancel := context.WithTimeout(context.Background(), callTimeout)
	defer cancel()
	conn, err := h.network.node.Connect(ctx, h.to, peer.Control)
	if err == nil {
		err = conn.Send(ctx, &peer.Call{Service: serviceHeartbeats, Payload: [][]byte{payload}, Done: func(answer []byte, err error) {
			finish(all, answer, err)
		}})
	}
	if err != nil {
		finish(all, nil, err)
	}
}

// errNotAnswered is for a heartbeat that the group on the other broker did not answer.
var errNotAnswered = errors.New("the group is not open on the peer, or its log is unresponsive")

func finish(all []*heartbeat, answer []byte, err error) {
	m := reader{rest: answer}
	for _, b := range all {
		if err == nil {
			answered := m.uint8() == 1
			decodeAppendAnswer(&m, &b.answer)
			if err := m.err; err != nil {
				b.done <- errors.Join(errAnswer, err)
				continue
			}
			if !answered {
				b.done <- errNotAnswered
				continue
			}
		}
		b.done <- err
	}
}

// beatPatience is how long the answers to heartbeats that came together wait for groups that are busy, with a disk perhaps.
const beatPatience = 500 * time.Millisecond

// receiveHeartbeats asks all groups, and then waits for their answers.
func (n *Network) receiveHeartbeats(r *peer.Request) {
	r.Go(func(ctx context.Context) ([]byte, error) {
		ctx, cancel := context.WithTimeout(ctx, beatPatience)
		defer cancel()
		m := reader{rest: r.Payload}
		var asked []<-chan raft.RPCResponse
		for len(m.rest) > 0 {
			name, protocol, term := m.bytes16(), m.uint8(), m.uint64()
			if m.err != nil {
				return nil, m.err
			}
			asked = append(asked, n.ask(name, &raft.AppendEntriesRequest{RPCHeader: header(protocol, r.From), Term: term}))
		}
		var answers []byte
		for _, group := range asked {
			answer := answerOf(ctx, group)
			answers = append(answers, flags(answer != nil))
			if answer == nil {
				answer = &raft.AppendEntriesResponse{}
			}
			answers = encodeAppendAnswer(answers, answer)
		}
		return answers, nil
	})
}

// ask hands a heartbeat to a group. The channel is nil if it is not open, or has much to do.
func (n *Network) ask(name []byte, beat *raft.AppendEntriesRequest) <-chan raft.RPCResponse {
	answers := make(chan raft.RPCResponse, 1)
	if g := n.open(name); g == nil || g.toRaft(raft.RPC{Command: beat, RespChan: answers}) != nil {
		return nil
	}
	return answers
}

// answerOf is what a group says to a heartbeat, nil for nothing. An answer that is there counts, however late it is.
func answerOf(ctx context.Context, group <-chan raft.RPCResponse) *raft.AppendEntriesResponse {
	if group == nil {
		return nil
	}
	var a raft.RPCResponse
	select {
	case a = <-group:
	default:
		select {
		case a = <-group:
		case <-ctx.Done():
		}
	}
	if answer, ok := a.Response.(*raft.AppendEntriesResponse); ok && a.Error == nil {
		return answer
	}
	return nil
}
