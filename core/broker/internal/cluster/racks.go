package cluster

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/broker/internal/request"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/storage/partition"
)

const (
	// maxLagToChoose is the lag up to which a leader sends consumers to a follower. They return only at maxLag, so a
	// follower near one limit does not make them alternate.
	maxLagToChoose = time.Second
	// probeEvery is how often a broker is asked for its standing while consumers depend on it.
	probeEvery = time.Second
	// maxProbeAge is how long a standing is used while a request for the next one is under way.
	maxProbeAge = probeEvery + statusTimeout
)

// standing is what a broker reports to another about follower fetching.
type standing struct {
	Ready   bool                `json:"ready,omitempty"`   // it can serve consumers as a follower
	Lagging []catalog.ReplicaID `json:"lagging,omitempty"` // replicas of the asking broker that it leads and are not in sync
}

// offer is what this broker has told leaders about its readiness to serve their consumers.
type offer struct {
	withdrawn atomic.Bool
	renewedAt atomic.Pointer[time.Time]
}

// renew reports whether the offer stands. It stores the time first, so that a concurrent Withdraw sees it.
func (o *offer) renew() bool {
	o.renewedAt.Store(new(time.Now()))
	return !o.withdrawn.Load()
}

func (l *Locator) standingFor(asker raft.ServerID) *standing {
	svc := l.Cluster
	s := &standing{Ready: svc.readiness() == nil && l.offer.renew()}
	lags := func(f partition.Follower) bool { return f.ID == asker && svc.lagOf(f) != "" }
	for t := range svc.Catalog.States {
		for number, p := range t.Replicas {
			if p.Leads() && slices.ContainsFunc(p.Followers(), lags) {
				s.Lagging = append(s.Lagging, t.ReplicaID(int(number)))
			}
		}
	}
	return s
}

// Racks implements fetch.Racks.
type Racks struct {
	Locator *Locator

	probers sync.Map // a *prober by raft.ServerID
}

// prober holds the latest probe of one broker.
type prober struct {
	asking sync.Mutex
	latest atomic.Pointer[probe]
}

// probe is the outcome of one request for a broker's standing. It never changes.
type probe struct {
	Endpoints
	ended    time.Time
	answered bool // by a version that has follower fetching
	ready    bool
	lagging  map[catalog.ReplicaID]bool
}

// probe returns the recent standing of a broker. While one fetch renews it, the others use the previous one.
func (r *Racks) probe(id raft.ServerID) *probe {
	entry, ok := r.probers.Load(id)
	if !ok {
		entry, _ = r.probers.LoadOrStore(id, new(prober))
	}
	p := entry.(*prober)
	last := p.latest.Load()
	switch {
	case last == nil || time.Since(last.ended) > maxProbeAge:
		p.asking.Lock()
	case time.Since(last.ended) < probeEvery || !p.asking.TryLock():
		return last
	}
	defer p.asking.Unlock()
	if p.latest.Load() == last {
		p.latest.Store(r.ask(id))
	}
	return p.latest.Load()
}

func (r *Racks) ask(id raft.ServerID) *probe {
	svc, p := r.Locator.Cluster, new(probe)
	ctx, cancel := context.WithTimeout(svc.Lifetime, statusTimeout) // other fetches share the result
	defer cancel()
	if svc.Directory.Reachable(id) {
		report, err := r.Locator.call(ctx, id, leaderQuery{Standing: true})
		if err == nil && report.Standing != nil {
			p.Endpoints, p.answered, p.ready = report.Endpoints, true, report.Standing.Ready
			p.lagging = map[catalog.ReplicaID]bool{}
			for _, replica := range report.Standing.Lagging {
				p.lagging[replica] = true
			}
		}
	}
	p.ended = time.Now()
	return p
}

// Own implements fetch.Racks.
func (r *Racks) Own() (rack string, used bool) {
	svc := r.Locator.Cluster
	rack = svc.Member.Options.Rack
	return rack, rack != "" || slices.ContainsFunc(svc.Meta.Image().Brokers(), func(b *metadata.Broker) bool { return b.Rack != "" })
}

// staying returns the broker of a replica, or nil if the replica is about to be removed or its broker to be stopped.
func (r *Racks) staying(at *catalog.Place, id raft.ServerID) *metadata.Broker {
	b := r.Locator.Cluster.Meta.Image().Broker(string(id))
	if b == nil || b.Draining || b.Maintenance || !slices.Contains(at.Assignment.Wanted(), b.ID) {
		return nil
	}
	return b
}

// Nearby implements fetch.Racks.
func (r *Racks) Nearby(ctx context.Context, at *catalog.Place, rack string) raft.ServerID {
	svc := r.Locator.Cluster
	inRack := func(other catalog.Remote) bool {
		b := r.staying(at, other.ID)
		return b != nil && b.Rack == rack
	}
	if at.Others == nil || !slices.ContainsFunc(at.Others.Brokers, inRack) {
		return ""
	}
	var usable []raft.ServerID
	for _, f := range at.Replica.Followers() {
		caughtUp := f.Behind == 0 || f.Measured && f.Behind <= maxLagToChoose
		if !caughtUp || svc.lagOf(f) != "" || !inRack(catalog.Remote{ID: f.ID}) {
			continue
		}
		if p := r.probe(f.ID); p.ready && p.forCaller(ctx) != "" {
			usable = append(usable, f.ID)
		}
	}
	return anyOf(usable)
}

func anyOf(brokers []raft.ServerID) raft.ServerID {
	if len(brokers) == 0 {
		return ""
	}
	return brokers[rand.IntN(len(brokers))]
}

// Follows implements fetch.Racks. It asks the leader, because a follower that lags still receives heartbeats.
func (r *Racks) Follows(at *catalog.Place, id catalog.ReplicaID) raft.ServerID {
	svc, leader := r.Locator.Cluster, at.Replica.Leader()
	if leader == "" || leader == svc.ID || svc.Fresh.Lease.Check() != nil || r.staying(at, svc.ID) == nil ||
		r.Locator.offer.withdrawn.Load() {
		return ""
	}
	if p := r.probe(leader); !p.answered || p.lagging[id] {
		return ""
	}
	return leader
}

// Elsewhere implements fetch.Racks.
func (r *Racks) Elsewhere(ctx context.Context, at *catalog.Place) (broker raft.ServerID, leads bool) {
	svc := r.Locator.Cluster
	mayListen := func(id raft.ServerID) bool {
		p := r.probe(id)
		return !p.answered || p.forCaller(ctx) != ""
	}
	if at.Replica != nil {
		if leader := at.Replica.Leader(); leader == svc.ID || leader != "" && !mayListen(leader) {
			return "", false
		} else if leader != "" {
			return leader, true
		}
	}
	// The leader is among the majority, which a broker that is cut off cannot reach.
	reachable := svc.Fresh.Leaders.HasQuorum(at)
	var others []raft.ServerID
	for _, other := range at.Others.Brokers {
		if svc.Directory.Reachable(other.ID) == reachable && mayListen(other.ID) {
			others = append(others, other.ID)
		}
	}
	return anyOf(others), false
}

// Withdraw implements fetch.Racks.
func (r *Racks) Withdraw(ctx context.Context) {
	o := &r.Locator.offer
	o.withdrawn.Store(true)
	if at := o.renewedAt.Load(); at != nil {
		request.Rest(ctx, maxProbeAge-time.Since(*at))
	}
}
