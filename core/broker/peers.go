package broker

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"net"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/reassign"
	"github.com/wasmill/wasmill/raftstore/peer"
	"github.com/wasmill/wasmill/raftstore/transport"
)

// What brokers ask each other for, besides peerapi.Service. A number never gets another meaning.
const (
	serviceMetadata  uint8 = 17 + iota // a change of the metadata, asked of the broker that leads it
	serviceStatus                      // an api.Broker as JSON
	serviceGetModule                   // a module's bytes, by its hash
	servicePutModule                   // a hash, and the bytes
	serviceReaches                     // whether the broker with an id can be reached: a byte, or none
	serviceLed                         // which groups of a list have a leader; lists of names as JSON
	servicePipeline                    // the write pipeline of a topic and what it did there: its name, an api.Pipeline as JSON
	serviceRemoved                     // whether the cluster has removed the broker that asks: a byte, or none
	serviceReplica                     // the condition of a replica: a replicaQuery and a replicaReport as JSON
	serviceScrub                       // begin to verify all replicas; no payload
	serviceEpochs                      // a message of package witness, and one in return
)

// PeerOptions are for a broker that may have others beside it.
type PeerOptions struct {
	Listener net.Listener // where the others connect; the broker closes it. Nil: it stays alone
	Address  string       // HOST:PORT under which they reach it
	Rack     string       // "" for none
	TLS      *tls.Config  // see peer.Options; nil for none
	// Others are those that the broker was told of when it joined, for as long as the metadata is not there.
	Others []api.Broker
	// Announce, unless it is nil, tells the cluster by another way where this broker is, until ctx ends. It is not called for a
	// directory that the start finds stale: a clone must not take the address of its original.
	Announce func(ctx context.Context)
}

// directory knows where the other brokers are. Safe for concurrent use.
type directory struct {
	cluster string // "" for a broker that founds its cluster
	told    map[raft.ServerID]string
	image   atomic.Pointer[func() *metadata.Image] // nil before the metadata is open

	onLost func() // a broker cannot be reached any more

	mu          sync.Mutex // covers the fields below
	unreachable map[raft.ServerID]bool
	moved       map[raft.ServerID]relocation // brokers that have said where they are now
}

// relocation is a broker's change of address. It holds for as long as the metadata has the old one.
type relocation struct{ from, to string }

func newDirectory(others []api.Broker, cluster string, onLost func()) *directory {
	d := &directory{cluster: cluster, onLost: onLost, told: map[raft.ServerID]string{}, unreachable: map[raft.ServerID]bool{}, moved: map[raft.ServerID]relocation{}}
	for _, b := range others {
		d.told[raft.ServerID(b.ID)] = b.Peer
	}
	return d
}

// clusterID is the id of the cluster, "" before it has one.
func (d *directory) clusterID() string {
	if image := d.image.Load(); d.cluster == "" && image != nil {
		return (*image)().ClusterID()
	}
	return d.cluster
}

// address is where a broker listens for the others.
func (d *directory) address(id raft.ServerID) (string, error) {
	if image := d.image.Load(); image != nil {
		if b := (*image)().Broker(string(id)); b != nil {
			return d.now(id, b.Peer), nil
		}
	}
	if address := d.told[id]; address != "" {
		return address, nil
	}
	return "", fmt.Errorf("the address of broker %s is not known", id) // no code: a client's request goes to another broker
}

// learn takes over the address of a member that has come back at another one. When all of them have, nobody leads the
// metadata who could record that, before they have found each other.
func (d *directory) learn(member *metadata.Broker, address string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.moved[raft.ServerID(member.ID)] = relocation{member.Peer, address}
}

// now is where a broker is whose address in the metadata is recorded.
func (d *directory) now(id raft.ServerID, recorded string) string {
	d.mu.Lock()
	defer d.mu.Unlock()
	if m := d.moved[id]; m.from == recorded {
		return m.to
	}
	return recorded
}

// note is peer.Options.OnReachable.
func (d *directory) note(id raft.ServerID, reachable bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if reachable {
		delete(d.unreachable, id)
		return
	}
	d.unreachable[id] = true
	d.onLost()
}

// reachable reports whether a broker answers, as far as is known.
func (d *directory) reachable(id raft.ServerID) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return !d.unreachable[id]
}

// unreachableNow are the brokers that do not answer, sorted.
func (d *directory) unreachableNow() []string {
	d.mu.Lock()
	defer d.mu.Unlock()
	ids := make([]string, 0, len(d.unreachable))
	for id := range d.unreachable {
		ids = append(ids, string(id))
	}
	slices.Sort(ids)
	return ids
}

// forwarder implements controller.Forwarder.
type forwarder struct{ peers Peers } // nil for a broker that stays alone

func (f forwarder) Forward(ctx context.Context, to raft.ServerID, entry []byte) ([]byte, error) {
	if f.peers == nil {
		return nil, peer.ErrUnreachable
	}
	return f.peers.Call(ctx, to, serviceMetadata, entry)
}

// followBrokers keeps connections to the brokers that the metadata names.
func (b *Broker) followBrokers() {
	for image := b.meta.Image(); ; {
		b.node.SetPeers(b.others())
		b.witnessBrokers(image)
		b.mover.Notify()
		next, _, err := b.meta.WaitChange(b.ctx, image)
		if err != nil {
			return
		}
		image = next
	}
}

// announce tells the cluster where this broker is now, until it knows. A broker that has always been alone has nobody to
// tell.
func (b *Broker) announce(ctx context.Context) {
	for retries := leaderBackoff(); b.meta.Image().Broker(string(b.id)) != nil; {
		err := b.register(ctx, true)
		if errcode.Is(err, errcode.BrokerIDNotRegistered) {
			b.leave()
		}
		if err == nil || ctx.Err() != nil {
			return
		}
		retries.Wait(ctx.Done())
	}
}

// openPeers lets the other brokers connect.
func (b *Broker) openPeers(ctx context.Context) (err error) {
	o := b.opts.Peer
	b.identity, err = b.dir.Identity()
	if err != nil {
		b.logger.Warn("no other broker can join this one until it is started again", "error", err)
	}
	b.directory = newDirectory(o.Others, b.identity.Cluster, b.elector.Notify)
	if err := b.openWitness(); err != nil {
		return err
	}
	if o.Listener == nil || err != nil {
		return nil
	}
	b.node, err = peer.Start(peer.Options{
		ID: b.id, Cluster: b.directory.clusterID, Address: b.directory.address, Listener: o.Listener, TLS: o.TLS, OnReachable: b.directory.note, Logger: b.logger,
	})
	if err != nil {
		return err
	}
	b.opts.Peers, b.network = b.node, transport.NewNetwork(b.node)
	return b.startWitness(ctx)
}

// joinPeers begins to answer the other brokers, and to do what a cluster needs.
func (b *Broker) joinPeers() {
	b.answerPeers()
	if b.node == nil {
		return
	}
	b.repairer.serve()
	b.modules.serve()
	b.tasks.Go(b.replicateModules)
	b.node.Handle(serviceMetadata, func(ctx context.Context, _ raft.ServerID, entry []byte) ([]byte, error) {
		return b.meta.Serve(ctx, entry)
	})
	b.node.Handle(serviceStatus, func(context.Context, raft.ServerID, []byte) ([]byte, error) { return json.Marshal(b.status()) })
	b.tasks.Go(b.followBrokers)
	b.tasks.Go(func() { b.announce(b.ctx) })
	b.node.Handle(serviceReaches, b.answerReaches)
	b.node.Handle(serviceLed, b.answerLed)
	b.node.Handle(serviceRemoved, b.answerRemoved)
	b.tasks.Go(b.watchMembership)
	b.tasks.Go(func() { b.mover.Run(b.ctx) })
	b.tasks.Go(func() { b.elector.Run(b.ctx) })
	b.tasks.Go(func() { b.balancer.Run(b.ctx) })
}

// led yields the partitions that this broker leads, if others may have replicas of them.
// What the metadata says is the newest, which the catalog may not have yet.
func (b *Broker) led(yield func(reassign.Partition) bool) {
	image := b.meta.Image()
	for t := range b.catalog.states {
		m := image.TopicByID(t.id)
		for i := range t.places {
			at := &t.places[i]
			if m == nil || at.replica == nil || !at.replica.Leads() {
				continue
			}
			p := reassign.Partition{Topic: t.id, Number: int32(i), Name: at.name, Assignment: image.Assignment(m, int32(i)), Replica: at.replica}
			if len(p.Assignment.Replicas) > 0 && !yield(p) {
				return
			}
		}
	}
}
