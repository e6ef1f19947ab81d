// Package replicatest connects the replicas of one group in memory, for tests of state machines that must
// hold over changes of leadership.
package replicatest

import (
	"errors"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/raftstore/group"
)

// Timing replaces a lost leader within a few seconds, and keeps a leader through the pauses of a busy machine.
var Timing = group.Timing{Heartbeat: time.Second, Election: time.Second, Lease: time.Second, Commit: 10 * time.Millisecond}

// Quick replaces a leader in a fraction of a second. It is for tests that tolerate an election at any time.
var Quick = group.Timing{
	Heartbeat: 200 * time.Millisecond, Election: 200 * time.Millisecond,
	Lease: 100 * time.Millisecond, Commit: 10 * time.Millisecond,
}

// Patient keeps a leader that no member stands against, on a slow machine too: Elect makes the first one, and every
// other. A candidate that has lost an election stands again after so much time.
var Patient = group.Timing{
	Heartbeat: 5 * time.Second, Election: 5 * time.Second,
	Lease: 5 * time.Second, Commit: 10 * time.Millisecond,
}

// Network connects the members of a group. Safe for concurrent use.
type Network struct {
	founders []raft.ServerID

	mu         sync.Mutex
	transports map[raft.ServerID]*raft.InmemTransport

	presumes atomic.Bool
}

// New is the network of a group that these servers found. Others may join it.
func New(founders ...raft.ServerID) *Network {
	return &Network{founders: founders, transports: map[raft.ServerID]*raft.InmemTransport{}}
}

// Founders are the group's first members, as one that founds it with the others is given them. It comes last, so that
// it does not stand for election by itself.
func (n *Network) Founders(id raft.ServerID) []raft.ServerID {
	others := slices.DeleteFunc(slices.Clone(n.founders), func(o raft.ServerID) bool { return o == id })
	return append(others, id)
}

// Seed gives empty stores the first term and entry of the group, which makes its founders voters, for a state machine
// whose replica is not told of founders.
func (n *Network) Seed(t testing.TB, log raft.LogStore, stable raft.StableStore) {
	t.Helper()
	if err := stable.SetUint64([]byte("CurrentTerm"), 1); err != nil {
		t.Fatal(err)
	}
	var configuration raft.Configuration
	for _, id := range n.founders {
		configuration.Servers = append(configuration.Servers,
			raft.Server{Suffrage: raft.Voter, ID: id, Address: raft.ServerAddress(id)})
	}
	entry := &raft.Log{Index: 1, Term: 1, Type: raft.LogConfiguration, Data: raft.EncodeConfiguration(configuration)}
	if err := log.StoreLog(entry); err != nil {
		t.Fatal(err)
	}
}

// Transport makes the transport of a member, connected with those that there are. A member that is started
// again gets a new one.
func (n *Network) Transport(id raft.ServerID) func(string) group.Transport {
	return func(string) group.Transport {
		n.mu.Lock()
		defer n.mu.Unlock()
		_, own := raft.NewInmemTransport(raft.ServerAddress(id))
		for _, other := range n.transports {
			if other.LocalAddr() != own.LocalAddr() {
				own.Connect(other.LocalAddr(), other)
				other.Connect(own.LocalAddr(), own)
			}
		}
		n.transports[id] = own
		return transport{own, n, new(sync.RWMutex)}
	}
}

// Cut takes a member's connections away.
func (n *Network) Cut(id raft.ServerID) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.transports[id].DisconnectAll()
	for _, other := range n.transports {
		other.Disconnect(raft.ServerAddress(id))
	}
}

// Heal gives them back.
func (n *Network) Heal(id raft.ServerID) {
	n.mu.Lock()
	defer n.mu.Unlock()
	own := n.transports[id]
	for _, other := range n.transports {
		if other != own {
			own.Connect(other.LocalAddr(), other)
			other.Connect(own.LocalAddr(), own)
		}
	}
}

// Install sends a member a snapshot, as another one does that leads.
func (n *Network) Install(from, to raft.ServerID, request raft.InstallSnapshotRequest, data io.Reader) error {
	n.mu.Lock()
	own := n.transports[from]
	n.mu.Unlock()
	request.RPCHeader = raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(from), Addr: []byte(from)}
	var response raft.InstallSnapshotResponse
	err := own.InstallSnapshot(to, raft.ServerAddress(to), &request, &response, data)
	if err == nil && !response.Success {
		err = errors.New("the snapshot is refused")
	}
	return err
}

// Presume breaks the group: from now on leaders take the others to have stored every entry, and send them none. So they
// acknowledge what no quorum has, which a check of what was acknowledged must find out.
func (n *Network) Presume() {
	n.presumes.Store(true)
	for _, id := range n.founders { // ends the streams of entries that there are
		n.Cut(id)
		n.Heal(id)
	}
}

// AppendEntries implements raft.Transport.
func (t transport) AppendEntries(id raft.ServerID, to raft.ServerAddress, request *raft.AppendEntriesRequest, response *raft.AppendEntriesResponse) error {
	if n := len(request.Entries); n > 0 && t.network.presumes.Load() {
		*response = raft.AppendEntriesResponse{RPCHeader: request.RPCHeader, Term: request.Term, LastLog: request.Entries[n-1].Index, Success: true}
		return nil
	}
	return t.InmemTransport.AppendEntries(id, to, copyOf(request), response)
}

// copyOf gives the receiver its own request, as a network does. The sender reuses its request after a timeout, and each
// log patches the batches that it stores.
func copyOf(request *raft.AppendEntriesRequest) *raft.AppendEntriesRequest {
	own := *request
	own.Entries = slices.Clone(request.Entries)
	for i, entry := range own.Entries {
		own.Entries[i] = new(*entry)
		own.Entries[i].Data = slices.Clone(entry.Data)
	}
	return &own
}

// copyingPipeline sends copies of its requests.
type copyingPipeline struct{ raft.AppendPipeline }

// AppendEntries implements raft.AppendPipeline.
func (p copyingPipeline) AppendEntries(request *raft.AppendEntriesRequest, response *raft.AppendEntriesResponse) (raft.AppendFuture, error) {
	return p.AppendPipeline.AppendEntries(copyOf(request), response)
}

// AppendEntriesPipeline implements raft.Transport.
func (t transport) AppendEntriesPipeline(id raft.ServerID, to raft.ServerAddress) (raft.AppendPipeline, error) {
	if t.network.presumes.Load() {
		return nil, raft.ErrPipelineReplicationNotSupported
	}
	pipeline, err := t.InmemTransport.AppendEntriesPipeline(id, to)
	if err != nil {
		return nil, err
	}
	return copyingPipeline{pipeline}, nil
}

// Elect makes a member stand for election until it leads. It wins if it has all that was committed, and
// nobody else stands at the same time.
func (n *Network) Elect(t testing.TB, id raft.ServerID, leads func() bool) {
	t.Helper()
	n.mu.Lock()
	own := n.transports[id]
	n.mu.Unlock()
	const patience = 100 // looks, some milliseconds each, before it stands again
	looks := 0
	Await(t, string(id)+" leads", func() bool {
		if leads() {
			return true
		}
		if looks%patience == 0 {
			campaign(own)
		}
		looks++
		return false
	})
}

// patience bounds a wait that only a hang should exhaust.
const patience = 10 * time.Minute

// Await polls until done, for what Raft does by its timers and tells nobody of. It fails the test after ten minutes.
func Await(t testing.TB, what string, done func() bool) {
	t.Helper()
	tick := time.NewTicker(time.Millisecond)
	defer tick.Stop()
	for late := time.After(patience); !done(); {
		select {
		case <-tick.C:
		case <-late:
			t.Fatalf("waited %v in vain: %s", patience, what)
		case <-t.Context().Done():
			t.Fatal("never came: " + what)
		}
	}
}

// transport adds what a group wants of its transport to Raft's own for tests.
type transport struct {
	*raft.InmemTransport
	network *Network
	// transfers is read-locked during TimeoutNow, the only call that Raft's shutdown does not wait for.
	transfers *sync.RWMutex
}

// TimeoutNow implements raft.Transport.
func (t transport) TimeoutNow(id raft.ServerID, to raft.ServerAddress, request *raft.TimeoutNowRequest, response *raft.TimeoutNowResponse) error {
	t.transfers.RLock()
	defer t.transfers.RUnlock()
	return t.InmemTransport.TimeoutNow(id, to, request, response)
}

// Close waits for a transfer of the leadership to a stopped member, whose goroutines would otherwise outlive the test.
func (t transport) Close() error {
	t.DisconnectAll()
	t.transfers.Lock()
	defer t.transfers.Unlock()
	return t.InmemTransport.Close()
}

// Campaign implements group.Transport.
func (t transport) Campaign() error {
	campaign(t.InmemTransport)
	return nil
}

// campaign sends TimeoutNow from a transport that exists for this purpose. It does not wait for the answer.
func campaign(own *raft.InmemTransport) {
	self := own.LocalAddr()
	// The request stays queued after the timeout. A stopped member never answers, and the goroutine must not outlive the test.
	_, other := raft.NewInmemTransportWithTimeout("campaign-"+self, 10*time.Millisecond)
	other.Connect(self, own)
	go func() {
		var response raft.TimeoutNowResponse
		header := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(self), Addr: []byte(self)}
		_ = other.TimeoutNow(raft.ServerID(self), self, &raft.TimeoutNowRequest{RPCHeader: header}, &response)
	}()
}
