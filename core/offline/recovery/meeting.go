package recovery

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/cluster/witness"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/raftstore/peer"
)

// The calls between recovering brokers. They have numbers of their own, because the handshake names another cluster.
const (
	serviceExchange uint8 = 1 + iota // an introduction, and one in return
	serviceAccept                    // a decision, which is durable at the answer
	serviceRelease                   // the answer to serviceAccept has arrived
)

const (
	meetAgain   = 200 * time.Millisecond
	callTimeout = 10 * time.Second
	// linger is how long a broker that has all it needs stays, so that its last answer arrives.
	linger = 2 * time.Second
	// warnEvery spaces the reports of whom a broker waits for.
	warnEvery = 10 * time.Second
)

// introduction is what brokers exchange.
type introduction struct {
	Version   int
	Request   Request
	Inventory *inventory
	Addresses map[string]string // peer addresses of the brokers that it has met
}

// meeting is a broker's connection to the other recovering brokers. Safe for concurrent use.
type meeting struct {
	request Request
	node    *peer.Node
	close   func()

	mu        sync.Mutex // covers the fields below
	addresses map[string]string
	met       survivors
	informed  map[string]time.Time // when each broker can be assumed to have this one's inventory
	failures  map[string]error     // of the last call to each
}

// openMeeting listens for the other brokers. own is nil if the plan is already made.
func openMeeting(s *session, own *inventory, addresses map[string]string) (*meeting, error) {
	m := &meeting{
		request: s.Request, addresses: addresses, met: survivors{},
		informed: map[string]time.Time{}, failures: map[string]error{},
	}
	name := s.identity.Cluster + "/recovery"
	if s.Outdated {
		name = s.identity.Cluster + witness.OutdatedSuffix
	}
	ln := lend(s.Peer.Listener)
	var err error
	m.node, err = peer.Start(peer.Options{
		ID: raft.ServerID(s.identity.Broker), Cluster: func() string { return name },
		Address: m.address, Listener: ln, TLS: s.Peer.TLS, GetTLS: s.Peer.GetTLS, AllowPlaintext: s.Peer.AllowPlaintext,
	})
	if err != nil {
		return nil, err
	}
	m.close = func() {
		_ = m.node.Close() // closing a borrowed listener cannot fail
		ln.giveBack()
	}
	if own != nil {
		m.met[own.Broker] = own
		m.node.Handle(serviceExchange, func(_ context.Context, from raft.ServerID, call []byte) ([]byte, error) {
			if err := m.receive(string(from), call, time.Now().Add(linger)); err != nil {
				return nil, err
			}
			return m.introduce(own)
		})
	}
	return m, nil
}

func (m *meeting) address(id raft.ServerID) (string, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if address := m.addresses[string(id)]; address != "" {
		return address, nil
	}
	return "", errors.New("no broker in --join has this id")
}

// learn takes over the addresses of brokers that have not been met.
func (m *meeting) learn(addresses map[string]string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for id, address := range addresses {
		if m.met[id] == nil {
			m.addresses[id] = address
		}
	}
}

func (m *meeting) introduce(own *inventory) ([]byte, error) {
	addresses := map[string]string{}
	for id, inv := range m.inventories() {
		addresses[id] = inv.Peer
	}
	return json.Marshal(introduction{decisionVersion, m.request, own, addresses})
}

func (m *meeting) receive(from string, text []byte, informed time.Time) error {
	var in introduction
	err := json.Unmarshal(text, &in)
	switch {
	case err != nil || in.Version != decisionVersion || in.Inventory == nil || in.Inventory.Broker != from:
		return errors.New("the brokers run different releases")
	case !in.Request.equal(m.request):
		return fmt.Errorf("the brokers were given different options: %+v and %+v", in.Request, m.request)
	}
	if in.Inventory.image, err = metadata.DecodeImage(in.Inventory.Image); err != nil {
		return err
	}
	m.learn(in.Addresses)
	m.mu.Lock()
	defer m.mu.Unlock()
	m.met[from], m.addresses[from] = in.Inventory, in.Inventory.Peer
	if before, ok := m.informed[from]; !ok || informed.Before(before) {
		m.informed[from] = informed
	}
	return nil
}

// inventories are those that have arrived, and this broker's.
func (m *meeting) inventories() survivors {
	m.mu.Lock()
	defer m.mu.Unlock()
	return maps.Clone(m.met)
}

// isInformed reports whether another broker has this one's inventory.
func (m *meeting) isInformed(id string) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	at, ok := m.informed[id]
	return ok && !time.Now().Before(at)
}

// exchange calls brokers concurrently.
func (m *meeting) exchange(ctx context.Context, own *inventory, ids []string) {
	var calls sync.WaitGroup
	for _, id := range ids {
		calls.Go(func() {
			text, err := m.introduce(own)
			if err == nil {
				text, err = m.call(ctx, id, serviceExchange, text)
			}
			if err == nil {
				err = m.receive(id, text, time.Now())
			}
			m.mu.Lock()
			defer m.mu.Unlock()
			m.failures[id] = err
		})
	}
	calls.Wait()
}

// failure is why the last exchanges with brokers failed.
func (m *meeting) failure(ids []string) (err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, id := range ids {
		err = errors.Join(err, m.failures[id])
	}
	return err
}

func (m *meeting) call(ctx context.Context, id string, service uint8, payload []byte) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	return m.node.Call(ctx, raft.ServerID(id), service, payload)
}

// borrowed is a listener whose Close only interrupts Accept, so that the broker can use it afterward.
type borrowed struct {
	*net.TCPListener // nil for one that nobody can connect to
	closed           chan struct{}
}

func lend(ln net.Listener) borrowed {
	tcp, _ := ln.(*net.TCPListener)
	return borrowed{tcp, make(chan struct{})}
}

func (b borrowed) Accept() (net.Conn, error) {
	if b.TCPListener == nil {
		<-b.closed
		return nil, net.ErrClosed
	}
	return b.TCPListener.Accept()
}

func (b borrowed) Close() error {
	close(b.closed)
	b.setDeadline(time.Now())
	return nil
}

func (b borrowed) giveBack() { b.setDeadline(time.Time{}) }

func (b borrowed) setDeadline(t time.Time) {
	if b.TCPListener != nil {
		_ = b.SetDeadline(t) // fails on a closed listener, as Accept then does
	}
}
