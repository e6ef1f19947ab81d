package transport

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	"go.uber.org/goleak"

	"github.com/wasmill/wasmill/raftstore/peer"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// cluster is some brokers on loopback ports.
type cluster struct {
	t         testing.TB
	addresses sync.Map
	brokers   []*broker

	mu    sync.Mutex
	conns []net.Conn // that were dialed
}

func (c *cluster) dial(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, network, address)
	if err == nil {
		c.mu.Lock()
		c.conns = append(c.conns, conn)
		c.mu.Unlock()
	}
	return conn, err
}

// cutAll breaks every connection there is.
func (c *cluster) cutAll() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, conn := range c.conns {
		conn.Close()
	}
	c.conns = nil
}

type broker struct {
	id      raft.ServerID
	node    *peer.Node
	network *Network
}

func startCluster(t testing.TB, ids ...raft.ServerID) *cluster {
	c := &cluster{t: t}
	for _, id := range ids {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		c.addresses.Store(id, l.Addr().String())
		b := &broker{id: id}
		b.node, err = peer.Start(peer.Options{
			ID: id, Cluster: func() string { return "c" }, Listener: l, Dial: c.dial,
			Address: func(id raft.ServerID) (string, error) {
				a, ok := c.addresses.Load(id)
				if !ok {
					return "", fmt.Errorf("no broker %s", id)
				}
				return a.(string), nil
			},
		})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { b.node.Close() })
		b.network = NewNetwork(b.node)
		c.brokers = append(c.brokers, b)
	}
	for _, b := range c.brokers {
		b.node.SetPeers(ids)
	}
	return c
}

// count is a state machine that counts its entries.
type count struct {
	mu      sync.Mutex
	entries int
	bytes   int
}

func (c *count) Apply(l *raft.Log) any {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.entries++
	c.bytes += len(l.Data)
	return c.entries
}

func (c *count) read() (entries, bytes int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.entries, c.bytes
}

func (c *count) Snapshot() (raft.FSMSnapshot, error) {
	entries, _ := c.read()
	return snap(entries), nil
}

func (c *count) Restore(r io.ReadCloser) error {
	b, err := io.ReadAll(r)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.entries = len(b)
	return err
}

// snap is a snapshot with a byte for each entry.
type snap int

func (s snap) Persist(sink raft.SnapshotSink) error {
	if _, err := sink.Write(make([]byte, s)); err != nil {
		return err
	}
	return sink.Close()
}
func (s snap) Release() {}

type member struct {
	broker *broker
	group  *Group
	raft   *raft.Raft
	fsm    *count
	log    *raft.InmemStore
}

// found starts a group on all brokers, the first of which campaigns.
func (c *cluster) found(name string) []*member {
	c.t.Helper()
	var configuration raft.Configuration
	for _, b := range c.brokers {
		configuration.Servers = append(configuration.Servers, raft.Server{ID: b.id, Address: raft.ServerAddress(b.id)})
	}
	var members []*member
	for _, b := range c.brokers {
		m := &member{broker: b, group: b.network.Group(name), fsm: &count{}, log: raft.NewInmemStore()}
		config := raft.DefaultConfig()
		config.LocalID = b.id
		config.Logger = hclog.NewNullLogger()
		config.MaxAppendEntries = 1024
		config.HeartbeatTimeout, config.ElectionTimeout, config.LeaderLeaseTimeout = 2*time.Second, 2*time.Second, time.Second
		snapshots := raft.NewInmemSnapshotStore()
		if err := raft.BootstrapCluster(config, m.log, m.log, snapshots, m.group, configuration); err != nil {
			c.t.Fatal(err)
		}
		var err error
		if m.raft, err = raft.NewRaft(config, m.fsm, m.log, m.log, snapshots, m.group); err != nil {
			c.t.Fatal(err)
		}
		c.t.Cleanup(func() {
			m.group.Close()
			if err := m.raft.Shutdown().Error(); err != nil {
				c.t.Error(err)
			}
		})
		members = append(members, m)
	}
	if err := members[0].group.Campaign(); err != nil {
		c.t.Fatal(err)
	}
	return members
}

func await(t testing.TB, what string, done func() bool) {
	t.Helper()
	tick := time.NewTicker(time.Millisecond)
	defer tick.Stop()
	for !done() {
		select {
		case <-tick.C:
		case <-t.Context().Done():
			t.Fatal("never came: " + what)
		}
	}
}

func leaderOf(t testing.TB, members []*member) *member {
	t.Helper()
	var leader *member
	await(t, "a leader", func() bool {
		for _, m := range members {
			if m.raft.State() == raft.Leader {
				leader = m
			}
		}
		return leader != nil
	})
	return leader
}

func TestGroups(t *testing.T) {
	c := startCluster(t, "1", "2", "3")
	var all sync.WaitGroup
	for g := range 5 {
		members := c.found(fmt.Sprintf("orders/%d", g))
		all.Go(func() {
			leader := leaderOf(t, members)
			const entries = 200
			var last raft.ApplyFuture
			bytes := 0
			for i := range entries {
				data := make([]byte, i*i)
				bytes += len(data)
				last = leader.raft.Apply(data, 0)
			}
			if err := last.Error(); err != nil {
				t.Error(err)
			}
			for _, m := range members {
				await(t, "all entries everywhere", func() bool {
					e, b := m.fsm.read()
					return e == entries && b == bytes
				})
			}
		})
	}
	all.Wait()
}

// Nothing that was committed is lost when connections break, and the group goes on.
func TestBrokenConnections(t *testing.T) {
	c := startCluster(t, "1", "2", "3")
	members := c.found("orders")
	committed := 0
	for range 30 {
		leader := leaderOf(t, members)
		var all []raft.ApplyFuture
		for i := range 50 {
			all = append(all, leader.raft.Apply(make([]byte, i*1000), 0))
			if i == 25 {
				c.cutAll()
			}
		}
		for _, f := range all {
			if f.Error() == nil {
				committed++
			}
		}
	}
	if committed == 0 {
		t.Fatal("nothing was committed")
	}
	if err := leaderOf(t, members).raft.Barrier(0).Error(); err != nil {
		t.Fatal(err)
	}
	entries, _ := leaderOf(t, members).fsm.read()
	if entries < committed {
		t.Errorf("%d entries are left of %d", entries, committed)
	}
	for _, m := range members {
		await(t, "all entries everywhere", func() bool { e, _ := m.fsm.read(); return e == entries })
	}
}

func TestClosedGroupAnswersAtOnce(t *testing.T) {
	c := startCluster(t, "1", "2")
	g := c.brokers[0].network.Group("orders")
	var answer raft.AppendEntriesResponse
	args := exampleAppend()
	if err := g.AppendEntries("2", "", args, &answer); !errors.Is(err, peer.ErrUnreachable) || !strings.Contains(err.Error(), "orders is not open") {
		t.Errorf("append entries: %v", err)
	}
	if err := g.AppendEntries("2", "", &raft.AppendEntriesRequest{Term: 1}, &answer); !errors.Is(err, errNotAnswered) {
		t.Errorf("heartbeat: %v", err)
	}
	g.Close()
	if err := g.AppendEntries("2", "", args, &answer); !errors.Is(err, ErrClosed) {
		t.Errorf("after Close: %v", err)
	}
}

// TestHeartbeatsWaitForRaft: they are answered by the goroutine that votes and stands for election, and by no other one. While
// that is busy there is no answer.
func TestHeartbeatsWaitForRaft(t *testing.T) {
	c := startCluster(t, "1", "2")
	leader, follower := c.brokers[0].network.Group("orders"), c.brokers[1].network.Group("orders")
	defer leader.Close()
	defer follower.Close()
	calls := follower.Consumer()
	follower.SetHeartbeatHandler(func(raft.RPC) { t.Error("a heartbeat is answered beside raft") })
	go func() {
		call := <-calls
		call.Respond(&raft.AppendEntriesResponse{Term: 5, Success: true}, nil)
	}()
	var answer raft.AppendEntriesResponse
	if err := leader.AppendEntries("2", "", &raft.AppendEntriesRequest{Term: 5}, &answer); err != nil || answer.Term != 5 || !answer.Success {
		t.Errorf("%+v, %v", answer, err)
	}
	if err := leader.AppendEntries("2", "", &raft.AppendEntriesRequest{Term: 5}, &answer); !errors.Is(err, errNotAnswered) {
		t.Errorf("raft is busy: %v", err)
	}
}

// A candidate that nobody answers would stay in its term: raft's own attempts end with the pre-vote.
func TestCandidateConcedes(t *testing.T) {
	if testing.Short() {
		t.Skip("slow; make test-full runs it")
	}
	members := startCluster(t, "1", "2").found("orders")
	m := leaderOf(t, members)
	for _, other := range members {
		if other != m {
			other.group.Close()
		}
	}
	await(t, "a candidate", func() bool { return m.raft.State() == raft.Candidate })
	term := m.raft.CurrentTerm()
	if err := errors.Join(m.group.Concede(term), m.group.Campaign()); err != nil {
		t.Fatal(err)
	}
	await(t, "a new election", func() bool { return m.raft.CurrentTerm() >= term+2 })
}

// A server with an old configuration votes for a candidate that it does not know only if the request names another, or none.
func TestVotesKeepTheirNames(t *testing.T) {
	c := startCluster(t, "1", "2")
	from, to := c.brokers[0].network.Group("orders"), c.brokers[1].network.Group("orders")
	defer from.Close()
	defer to.Close()
	calls := to.Consumer()
	expect := func(name string) {
		t.Helper()
		if h := (<-calls).Command.(raft.WithRPCHeader).GetRPCHeader(); string(h.ID) != name || string(h.Addr) != "1" {
			t.Errorf("a request in the name of %q arrives as %q from %q", name, h.ID, h.Addr)
		}
	}
	go from.RequestVote("2", "", &raft.RequestVoteRequest{}, new(raft.RequestVoteResponse))
	expect("")
	go from.RequestPreVote("2", "", &raft.RequestPreVoteRequest{RPCHeader: raft.RPCHeader{ID: []byte("3")}}, new(raft.RequestPreVoteResponse))
	expect("3")
}

// A candidate asks once: the vote of a server whose replica is not open yet must not be lost.
func TestVoteWaitsForTheGroup(t *testing.T) {
	c := startCluster(t, "1", "2")
	from, to := c.brokers[0].network.Group("orders"), c.brokers[1].network.Group("orders")
	defer from.Close()
	defer to.Close()
	var answer raft.RequestVoteResponse
	voted := make(chan error, 1)
	go func() { voted <- from.RequestVote("2", "", &raft.RequestVoteRequest{Term: 3}, &answer) }()
	select {
	case err := <-voted:
		t.Fatalf("the question is given up: %v", err)
	case <-time.After(3 * shortestPause): // so that it was refused at least once
	}
	rpc := <-to.Consumer()
	rpc.Respond(&raft.RequestVoteResponse{Term: 3, Granted: true}, nil)
	if err := <-voted; err != nil || !answer.Granted {
		t.Errorf("answer %+v, %v", answer, err)
	}
}

// What was sent over a connection that broke is sent over the next one, without raft.
func TestPipelineOutlastsItsConnection(t *testing.T) {
	c := startCluster(t, "1", "2")
	from, to := c.brokers[0].network.Group("orders"), c.brokers[1].network.Group("orders")
	defer from.Close()
	defer to.Close()
	calls := to.Consumer()
	pipeline, err := from.AppendEntriesPipeline("2", "")
	if err != nil {
		t.Fatal(err)
	}
	defer pipeline.Close()
	send := func(index uint64) {
		args := &raft.AppendEntriesRequest{Term: 1, PrevLogEntry: index - 1, Entries: []*raft.Log{{Index: index, Data: make([]byte, index<<20)}}}
		if _, err := pipeline.AppendEntries(args, new(raft.AppendEntriesResponse)); err != nil {
			t.Fatal(err)
		}
	}
	receive := func(index uint64) raft.RPC {
		t.Helper()
		rpc := <-calls
		if got := rpc.Command.(*raft.AppendEntriesRequest).Entries[0].Index; got != index {
			t.Fatalf("entry %d arrives, want %d", got, index)
		}
		return rpc
	}
	success := &raft.AppendEntriesResponse{Term: 1, Success: true}
	send(1)
	send(2)
	first, second := receive(1), receive(2)
	first.Respond(success, nil)
	if f := <-pipeline.Consumer(); f.Request().PrevLogEntry != 0 || !f.Response().Success {
		t.Fatalf("answer %+v", f.Response())
	}
	c.cutAll()
	second.Respond(success, nil) // nobody hears it
	send(3)
	for index := uint64(2); index <= 3; index++ {
		rpc := receive(index)
		rpc.Respond(success, nil)
		if f := <-pipeline.Consumer(); f.Request().PrevLogEntry != index-1 || !f.Response().Success {
			t.Fatalf("answer %+v to entry %d", f.Response(), index)
		}
	}
	send(4)
	send(5)
	rpc := receive(4)
	rpc.Respond(&raft.AppendEntriesResponse{Term: 1}, nil) // the follower has other entries
	if f := <-pipeline.Consumer(); f.Response().Success {
		t.Error("a rejected call has succeeded")
	}
	if _, err := pipeline.AppendEntries(&raft.AppendEntriesRequest{}, new(raft.AppendEntriesResponse)); !errors.Is(err, errRejected) {
		t.Errorf("after a rejected call: %v", err)
	}
}

// Close ends what raft would wait for.
func TestCloseEndsCalls(t *testing.T) {
	c := startCluster(t, "1", "2")
	deaf := c.brokers[1].network.Group("orders")
	deaf.Consumer() // and nobody reads it
	g := c.brokers[0].network.Group("orders")
	pipeline, err := g.AppendEntriesPipeline("2", "")
	if err != nil {
		t.Fatal(err)
	}
	for range maxInFlight {
		if _, err := pipeline.AppendEntries(exampleAppend(), new(raft.AppendEntriesResponse)); err != nil {
			t.Fatal(err)
		}
	}
	ended := make(chan error)
	go func() {
		_, err := pipeline.AppendEntries(exampleAppend(), new(raft.AppendEntriesResponse))
		ended <- err
	}()
	go func() { ended <- g.AppendEntries("2", "", exampleAppend(), new(raft.AppendEntriesResponse)) }()
	go func() { ended <- g.RequestVote("2", "", &raft.RequestVoteRequest{}, new(raft.RequestVoteResponse)) }()
	await(t, "calls that wait", func() bool { return len(deaf.calls) == maxInFlight+2 })
	g.Close()
	for range 3 {
		if err := <-ended; !errors.Is(err, ErrClosed) {
			t.Errorf("a call that raft waits for ends with %v", err)
		}
	}
	deaf.Close()
}

func TestSnapshots(t *testing.T) {
	c := startCluster(t, "1", "2")
	c.found("orders")
	sender, receiver := c.brokers[0].network.Group("other"), c.brokers[1].network.Group("other")
	defer sender.Close()
	defer receiver.Close()
	calls := receiver.Consumer()
	sent := bytes.Repeat([]byte("snapshot"), 200_000)
	args := &raft.InstallSnapshotRequest{
		RPCHeader: header(3, "1"), Configuration: raft.EncodeConfiguration(raft.Configuration{}), Size: int64(len(sent)),
	}
	install := func(data io.Reader) chan error {
		done := make(chan error, 1)
		go func() {
			var answer raft.InstallSnapshotResponse
			err := sender.InstallSnapshot("2", "", args, &answer, data)
			if err == nil && (!answer.Success || answer.Term != 7) {
				err = fmt.Errorf("answer %+v", answer)
			}
			done <- err
		}()
		return done
	}
	t.Run("whole", func(t *testing.T) {
		done := install(bytes.NewReader(sent))
		rpc := <-calls
		if got, err := io.ReadAll(rpc.Reader); err != nil || !bytes.Equal(got, sent) {
			t.Errorf("%d bytes arrive, %v", len(got), err)
		}
		rpc.Respond(&raft.InstallSnapshotResponse{Term: 7, Success: true}, nil)
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
	t.Run("refused in the middle", func(t *testing.T) {
		done := install(bytes.NewReader(sent))
		rpc := <-calls
		rpc.Reader.Read(make([]byte, 10))
		rpc.Respond(nil, errors.New("no space"))
		if err := <-done; err == nil || !strings.Contains(err.Error(), "no space") {
			t.Error(err)
		}
	})
	t.Run("cannot be read", func(t *testing.T) {
		done := install(bytes.NewReader(sent[:len(sent)/2]))
		rpc := <-calls
		if _, err := io.ReadAll(rpc.Reader); err == nil {
			t.Error("half a snapshot is taken for a whole one")
		}
		rpc.Respond(&raft.InstallSnapshotResponse{}, nil)
		if err := <-done; !errors.Is(err, io.ErrUnexpectedEOF) {
			t.Error(err)
		}
	})
	t.Run("the connection is lost", func(t *testing.T) {
		done := install(bytes.NewReader(sent))
		rpc := <-calls
		c.brokers[0].node.Close()
		if _, err := io.ReadAll(rpc.Reader); err == nil {
			t.Error("a part of a snapshot is taken for a whole one")
		}
		rpc.Respond(&raft.InstallSnapshotResponse{}, nil)
		if err := <-done; !errors.Is(err, peer.ErrUncertain) {
			t.Error(err)
		}
	})
}
