package cluster

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"net"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/cespare/xxhash/v2"
	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/broker/internal/remote"
	"github.com/wasmill/wasmill/core/broker/internal/shape"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/storage/partition"
)

// NoNode stands for a leader that is unknown or lacks the caller's Kafka listener.
const NoNode int32 = -1

const (
	// maxRelays bounds the brokers that are asked for the report of an unreachable one.
	maxRelays = 3
	// firstReportTimeout is longer than statusTimeout, because a broker cannot be listed until its address is known.
	firstReportTimeout = 5 * time.Second
)

// ErrIsolated marks the error of a broker that is cut off from the majority. Its description would omit the brokers that
// still accept writes, and clients would forget them.
var ErrIsolated = errors.New("this broker cannot reach a majority of the metadata voters")

// NodeID is the number by which Kafka clients know a broker: its id if that is a number, else a hash of it. It is below
// 2^30, because the Java client uses MaxInt32 minus the number for its connection to a coordinator.
func NodeID(broker string) int32 {
	const hashed = 1 << 29
	if n, err := strconv.ParseInt(broker, 10, 32); err == nil && n >= 0 && n < hashed &&
		strconv.FormatInt(n, 10) == broker {
		return int32(n)
	}
	return hashed + int32(xxhash.Sum64String(broker)%hashed)
}

// Node is a broker with the address of one of its Kafka listeners.
type Node struct {
	ID   int32
	Host string
	Port int32
	Rack string
}

// PartitionLayout says where a partition is. Brokers are named by NodeID.
type PartitionLayout struct {
	Leader      int32 // NoNode, or one of the nodes
	LeaderEpoch int32 // -1 without a leader
	Replicas    []int32
	InSync      []int32
	// Adding and Removing are the Replicas that a move in progress adds and removes.
	Adding, Removing []int32
	// LeaderLacksListener says that Leader is NoNode because the leader does not have the caller's listener.
	LeaderLacksListener bool
	// PreferredInMaintenance means that the first of the Replicas is in maintenance mode.
	PreferredInMaintenance bool
}

// Locator finds the brokers' Kafka addresses and the leaders of partitions. It asks the brokers each time and stores
// nothing in the metadata, so a listener needs no agreed version. It is safe for concurrent use.
type Locator struct {
	Cluster *Service
	Own     Endpoints

	addresses sync.Map // by raft.ServerID, the Endpoints that each broker last reported
	offer     offer
}

// leadership is what the leader of a partition reports.
type leadership struct {
	Topic     metadata.TopicID `json:"topic"`
	Partition int32            `json:"partition"`
	Epoch     int32            `json:"epoch"`
	InSync    []string         `json:"in_sync,omitempty"` // besides the leader
}

// leaderQuery and leaderReport are the messages of remote.ServiceLeaders.
type (
	leaderQuery struct {
		Topics   []metadata.TopicID `json:"topics,omitempty"`
		Of       raft.ServerID      `json:"of,omitempty"`       // another broker, whose report is to be relayed
		Standing bool               `json:"standing,omitempty"` // asks for the report's Standing
	}
	leaderReport struct {
		Endpoints
		Leads []leadership `json:"leads,omitempty"`
		// Of repeats the query's Of if the report was relayed. Older versions ignore that field and report for themselves.
		Of raft.ServerID `json:"of,omitempty"`
		// Standing is set if the query asks for it. Older versions have none.
		Standing *standing `json:"standing,omitempty"`

		present bool // the broker is known to be running
	}
)

// Answer handles remote.ServiceLeaders.
func (l *Locator) Answer(ctx context.Context, from raft.ServerID, question []byte) ([]byte, error) {
	var q leaderQuery
	if err := json.Unmarshal(question, &q); err != nil {
		return nil, errcode.New(errcode.InvalidRequest, "a list of topics from another broker: %w", err)
	}
	if q.Of == "" {
		r := l.report(q)
		if q.Standing {
			r.Standing = l.standingFor(from)
		}
		return json.Marshal(r)
	}
	r := l.ask(ctx, q.Of, leaderQuery{Topics: q.Topics})
	if r.present {
		r.Of = q.Of
	}
	return json.Marshal(r)
}

func (l *Locator) report(q leaderQuery) leaderReport {
	svc, r := l.Cluster, leaderReport{Endpoints: l.Own, present: true}
	image, table := svc.Meta.Image(), svc.Catalog.Table()
	for _, id := range q.Topics {
		m := image.TopicByID(id)
		if m == nil {
			continue
		}
		t := table.Topics.Get(m.Name)
		if t == nil || t.ID != id {
			continue
		}
		s := t.Now()
		for number, p := range s.Replicas {
			// The epoch is read first: after a loss of the leadership, it may be the successor's.
			led := leadership{Topic: id, Partition: number, Epoch: partition.CurrentEpoch(p)}
			if !s.Places[number].Here() || p.Failure() != nil {
				continue
			}
			for _, f := range p.Followers() {
				if svc.lagOf(f) == "" {
					led.InSync = append(led.InSync, string(f.ID))
				}
			}
			r.Leads = append(r.Leads, led)
		}
	}
	return r
}

// ask gets the report of a broker. One that is slow keeps its address; one that is unreachable, or of a version without
// the service, has none.
func (l *Locator) ask(ctx context.Context, id raft.ServerID, q leaderQuery) (r leaderReport) {
	svc := l.Cluster
	if id == svc.ID {
		return l.report(q)
	}
	if svc.Peers == nil || !svc.Directory.Reachable(id) {
		return r
	}
	last, known := l.addresses.Load(id)
	timeout := firstReportTimeout
	if known {
		timeout = statusTimeout
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	r, err := l.call(ctx, id, q)
	switch {
	case err == nil:
		l.remember(id, r.Endpoints)
		r.present = true
	case ctx.Err() != nil && known:
		r.Endpoints, r.present = last.(Endpoints)
	case ctx.Err() == nil: // a broker that has reported before does not lack the service
		r.present = !known && svc.Directory.Reachable(id)
	}
	return r
}

func (l *Locator) call(ctx context.Context, id raft.ServerID, q leaderQuery) (leaderReport, error) {
	var r leaderReport
	question, _ := json.Marshal(q) // plain fields
	answer, err := l.Cluster.Peers.Call(ctx, id, remote.ServiceLeaders, question)
	if err == nil {
		err = json.Unmarshal(answer, &r)
	}
	if err != nil {
		return leaderReport{}, err
	}
	return r, nil
}

// askThrough gets the report of an unreachable broker from the first of the relays that can reach it, because clients may
// be able to reach it too.
func (l *Locator) askThrough(ctx context.Context, relays []raft.ServerID, id raft.ServerID, q leaderQuery) leaderReport {
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	q.Of = id
	for _, relay := range relays {
		if r, err := l.call(ctx, relay, q); err == nil && r.Of == id {
			r.present = true
			return r
		}
	}
	return leaderReport{}
}

// askAll returns the report of each broker.
func (l *Locator) askAll(ctx context.Context, brokers []raft.ServerID, q leaderQuery) []leaderReport {
	svc := l.Cluster
	relays := slices.DeleteFunc(svc.Directory.Others(), func(id raft.ServerID) bool { return !svc.Directory.Reachable(id) })
	reports := make([]leaderReport, len(brokers))
	var asked sync.WaitGroup
	for i, id := range brokers {
		asked.Go(func() {
			if id == svc.ID || svc.Peers == nil || slices.Contains(relays, id) {
				reports[i] = l.ask(ctx, id, q)
			} else {
				reports[i] = l.askThrough(ctx, relays[:min(len(relays), maxRelays)], id, q)
			}
		})
	}
	asked.Wait()
	return reports
}

// hasMajority reports whether the brokers that are present include a majority of the metadata voters.
func (l *Locator) hasMajority(brokers []raft.ServerID, reports []leaderReport) bool {
	voters, present := l.Cluster.Meta.Voters(), 0
	for i, r := range reports {
		if r.present && slices.Contains(voters, string(brokers[i])) {
			present++
		}
	}
	return len(brokers) == 1 || 2*present > len(voters)
}

func (l *Locator) node(id raft.ServerID, address string) (Node, bool) {
	host, digits, err := net.SplitHostPort(address)
	port, badPort := strconv.ParseUint(digits, 10, 16)
	n := Node{ID: NodeID(string(id)), Host: host, Port: int32(port)}
	if id == l.Cluster.ID {
		n.Rack = l.Cluster.Member.Options.Rack
	} else if m := l.Cluster.Meta.Image().Broker(string(id)); m != nil {
		n.Rack = m.Rack
	}
	return n, err == nil && badPort == nil
}

// Node returns a broker if it is reachable and has the caller's Kafka listener.
func (l *Locator) Node(ctx context.Context, id raft.ServerID) (Node, bool) {
	return l.node(id, l.ask(ctx, id, leaderQuery{}).forCaller(ctx))
}

// Locate returns the reachable brokers with the caller's Kafka listener by id, and the partitions of topics. The only
// error is ErrIsolated, with the code NOT_LEADER_OR_FOLLOWER.
func (l *Locator) Locate(
	ctx context.Context, topics []*catalog.TopicState,
) ([]Node, map[metadata.TopicID][]PartitionLayout, error) {
	var q leaderQuery
	layouts := make(map[metadata.TopicID][]PartitionLayout, len(topics))
	for _, t := range topics {
		if layouts[t.ID] == nil {
			q.Topics, layouts[t.ID] = append(q.Topics, t.ID), l.assigned(t)
		}
	}
	brokers := append(l.Cluster.Directory.Others(), l.Cluster.ID)
	reports := l.askAll(ctx, brokers, q)
	if !l.hasMajority(brokers, reports) {
		return nil, nil, errcode.New(errcode.NotLeaderOrFollower, "%w; use another broker", ErrIsolated)
	}
	var nodes []Node
	for i, r := range reports {
		n, listens := l.node(brokers[i], r.forCaller(ctx))
		if listens {
			nodes = append(nodes, n)
		}
		for _, led := range r.Leads {
			if all := layouts[led.Topic]; led.Partition >= 0 && int(led.Partition) < len(all) {
				all[led.Partition].claim(n.ID, led, listens)
			}
		}
	}
	for _, all := range layouts {
		for i := range all {
			if all[i].LeaderLacksListener {
				all[i].Leader, all[i].LeaderEpoch = NoNode, -1
			}
		}
	}
	slices.SortFunc(nodes, func(a, b Node) int { return cmp.Compare(a.ID, b.ID) })
	return nodes, layouts, nil
}

// assigned returns the partitions of a topic without their leaders.
func (l *Locator) assigned(t *catalog.TopicState) []PartitionLayout {
	all := make([]PartitionLayout, len(t.Places))
	for i := range all {
		a := t.Places[i].Assignment
		p := PartitionLayout{Leader: NoNode, LeaderEpoch: -1, Replicas: shape.Convert(a.Wanted(), NodeID)}
		if len(p.Replicas) == 0 {
			p.Replicas = []int32{NodeID(string(l.Cluster.ID))}
		} else {
			p.PreferredInMaintenance = l.Cluster.Succession.InMaintenance(raft.ServerID(a.Wanted()[0]))
		}
		for _, id := range a.Target {
			if !slices.Contains(a.Replicas, id) {
				p.Adding = append(p.Adding, NodeID(id))
			}
		}
		for _, id := range a.Replicas {
			if !slices.Contains(a.Wanted(), id) {
				p.Removing = append(p.Removing, NodeID(id))
			}
		}
		p.Replicas = append(p.Replicas, p.Removing...)
		all[i] = p
	}
	return all
}

// claim records a leader, unless a later one is known: a deposed leader may not have noticed yet.
func (p *PartitionLayout) claim(node int32, led leadership, listens bool) {
	if led.Epoch <= p.LeaderEpoch {
		return
	}
	inSync := append(shape.Convert(led.InSync, NodeID), node)
	if !slices.Contains(p.Replicas, node) { // the leader's metadata is of another version
		p.Replicas = append(p.Replicas, node)
	}
	p.Leader, p.LeaderEpoch, p.LeaderLacksListener = node, led.Epoch, !listens
	p.InSync = slices.DeleteFunc(slices.Clone(p.Replicas), func(id int32) bool { return !slices.Contains(inSync, id) })
}
