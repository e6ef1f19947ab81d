package transport

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/raftstore/peer"
)

// ErrClosed means that the group does not run here any more.
var ErrClosed = errors.New("the group is closed")

// callTimeout is how long a call may take that others do not wait behind.
const callTimeout = 10 * time.Second

// Network carries the calls of all Raft groups of this broker. Safe for concurrent use.
type Network struct {
	node    *peer.Node
	beats   sync.Map      // of raft.ServerID to *heartbeats
	streams sync.Map      // of streamKey to *io.PipeWriter: snapshots that arrive
	stream  atomic.Uint64 // number of the last snapshot that was sent
	sending chan struct{} // has an element for each snapshot that is sent

	mu     sync.Mutex // covers groups, for a few instructions
	groups map[string]*Group
}

// NewNetwork makes the network of a node, whose services from 240 on it takes. There is nothing to close but the groups,
// before the node.
func NewNetwork(node *peer.Node) *Network {
	n := &Network{node: node, sending: make(chan struct{}, maxSnapshots), groups: map[string]*Group{}}
	node.Pool(serviceAppend)
	n.receive(serviceAppend, (*Group).receiveAppend)
	n.receive(serviceVote, (*Group).receiveVote)
	n.receive(servicePreVote, (*Group).receivePreVote)
	n.receive(serviceTimeoutNow, (*Group).receiveTimeoutNow)
	n.receive(serviceSnapshot, (*Group).receiveSnapshot)
	node.Receive(serviceHeartbeats, n.receiveHeartbeats)
	node.Handle(serviceSnapshotData, n.receiveSnapshotData)
	return n
}

// receive hands the calls of a service to the group that they name.
func (n *Network) receive(service uint8, receiver func(*Group, *peer.Request, *reader) error) {
	n.node.Receive(service, func(r *peer.Request) {
		m := &reader{rest: r.Payload}
		name := m.bytes16()
		g := n.open(name)
		if g == nil {
			r.Refuse(fmt.Sprintf("group %s is not open", name))
			return
		}
		if err := receiver(g, r, m); err != nil {
			r.Refuse(fmt.Sprintf("group %s: %v", name, err))
		}
	})
}

// open is the group with a name, nil if it does not run here.
func (n *Network) open(name []byte) *Group {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.groups[string(name)]
}

// Group returns the transport of a group. The group gets calls from when Raft begins to listen until Close. Of two with
// one name the newer gets them.
func (n *Network) Group(name string) *Group {
	g := &Group{
		network: n, name: name, calls: make(chan raft.RPC, maxWaiting), acknowledged: func(raft.ServerID, *raft.AppendEntriesRequest) {},
	}
	g.ctx, g.end = context.WithCancelCause(context.Background())
	return g
}

func (n *Network) add(g *Group) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.groups[g.name] = g
}

func (n *Network) remove(g *Group) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.groups[g.name] == g {
		delete(n.groups, g.name)
	}
}
