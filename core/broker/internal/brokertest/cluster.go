package brokertest

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"sync"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/storage/partition"
	"github.com/wasmill/wasmill/raftstore/peer"
)

// Wire connects brokers of one process, as their nodes would.
type Wire struct {
	Mu       sync.Mutex // covers the fields below
	handlers map[service]func(context.Context, raft.ServerID, []byte) ([]byte, error)
	calls    map[raft.ServerID]int // that each has got
	// Lose is asked before a call, and after it with done; an error of it takes the place of the answer. May be nil.
	Lose func(to raft.ServerID, done bool) error
}

// service is what a broker answers.
type service struct {
	at     raft.ServerID
	number uint8
}

// End is one broker's end of a wire.
type End struct {
	*Wire
	ID raft.ServerID
}

func NewWire() *Wire {
	return &Wire{handlers: map[service]func(context.Context, raft.ServerID, []byte) ([]byte, error){}, calls: map[raft.ServerID]int{}}
}

func (w *Wire) lost(to raft.ServerID, done bool) error {
	w.Mu.Lock()
	lose := w.Lose
	w.Mu.Unlock()
	if lose == nil {
		return nil
	}
	return lose(to, done)
}

func (e End) Handle(number uint8, handler func(context.Context, raft.ServerID, []byte) ([]byte, error)) {
	e.Mu.Lock()
	defer e.Mu.Unlock()
	e.handlers[service{e.ID, number}] = handler
}

// withoutValues ends with its context but hides its values, which do not cross a network.
type withoutValues struct{ context.Context }

func (withoutValues) Value(any) any { return nil }

func (e End) Call(ctx context.Context, to raft.ServerID, number uint8, payload ...[]byte) ([]byte, error) {
	e.Mu.Lock()
	handler := e.handlers[service{to, number}]
	e.calls[to]++
	e.Mu.Unlock()
	if handler == nil || to == e.ID {
		return nil, fmt.Errorf("call broker %s: %w", to, peer.ErrUnreachable)
	}
	if err := e.lost(to, false); err != nil {
		return nil, err
	}
	sent, cancel := context.WithCancel(withoutValues{ctx})
	answer, err := handler(sent, e.ID, bytes.Join(payload, nil))
	answer = bytes.Clone(answer)
	cancel()
	if lost := e.lost(to, true); lost != nil {
		return nil, lost
	}
	if err != nil { // it comes as JSON
		text, _ := errcode.From(err).MarshalJSON()
		failure := new(errcode.Error)
		if err := json.Unmarshal(text, failure); err != nil {
			return nil, err
		}
		return nil, failure
	}
	return answer, nil
}

// Cluster is some brokers with the same metadata, each in a group of its own. Partition n of a topic is led by broker n,
// counted round.
type Cluster struct {
	*Wire
	Brokers []*Broker
	Opened  map[string]*partition.Partition // by broker, topic and partition
}

func StartCluster(t testing.TB, n int) *Cluster {
	t.Helper()
	c := &Cluster{Wire: NewWire(), Opened: map[string]*partition.Partition{}}
	for i := range n {
		id := fmt.Sprint(i + 1)
		b := Start(t, broker.Options{BrokerID: id, Peers: End{c.Wire, raft.ServerID(id)}})
		b.Parts.Leaders.Version = func() uint64 { return 0 } // their versions say nothing about each other
		c.Brokers = append(c.Brokers, b)
	}
	return c
}

// Each makes the same change of the metadata at all brokers.
func (c *Cluster) Each(t testing.TB, change func(b *Broker) error) {
	t.Helper()
	for _, b := range c.Brokers {
		if err := change(b); err != nil {
			t.Fatal(err)
		}
	}
}

func (c *Cluster) MakeTopic(t testing.TB, name string, partitions int32) {
	t.Helper()
	c.Each(t, func(b *Broker) error {
		_, err := b.CreateTopic(t.Context(), api.TopicSpec{Name: name, Partitions: partitions})
		for number, p := range b.Parts.Catalog.Table().Topics.Get(name).Now().Replicas {
			c.Opened[fmt.Sprint(b.Parts.ID, name, number)] = p
		}
		return err
	})
	for number := range partitions {
		c.Lead(t, name, number, int(number)%len(c.Brokers))
	}
}

// Lead makes a broker lead a partition. The others know where it may be, and not where it is.
func (c *Cluster) Lead(t testing.TB, name string, number int32, leader int) {
	t.Helper()
	for i, b := range c.Brokers {
		var others []catalog.Remote
		for _, other := range c.Brokers {
			if other != b {
				others = append(others, catalog.Remote{ID: other.Parts.ID, HTTP: "broker-" + string(other.Parts.ID)})
			}
		}
		at := catalog.Place{Others: catalog.NewOthers(others...)}
		if i == leader {
			at.Replica = c.Opened[fmt.Sprint(b.Parts.ID, name, number)]
		}
		t.Cleanup(Move(t, b, name, number, at))
	}
}
