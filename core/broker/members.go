package broker

import (
	"context"
	"strconv"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/placement"
)

// Admit makes a broker a member of the cluster, or takes over its new addresses. A broker that has been alone registers
// itself first: from then on versions that know no clusters do not open its data directory.
func (b *Broker) Admit(ctx context.Context, spec api.BrokerSpec) (*api.Joined, error) {
	cluster := b.meta.Image().ClusterID()
	switch {
	case b.node == nil:
		return nil, errcode.New(errcode.InvalidRequest, "broker %s listens for no other brokers; start it with --peer and a free address", b.id)
	case spec.ClusterID != "" && spec.ClusterID != cluster:
		return nil, errcode.New(errcode.InconsistentClusterID, "the broker's data belongs to cluster %s, and this is cluster %s", spec.ClusterID, cluster)
	}
	if member := b.meta.Image().Broker(spec.ID); member != nil && member.Incarnation == spec.Directory {
		b.directory.learn(member, spec.Peer)
	}
	if len(b.meta.Image().Brokers()) == 0 {
		if err := b.register(ctx, false); err != nil {
			return nil, err
		}
	}
	id, err := b.admit(ctx, spec)
	if err != nil {
		return nil, err
	}
	logCall(ctx, b.logger, "broker admitted", "broker", id, "http", spec.HTTP, "peer", spec.Peer)
	joined := &api.Joined{ID: id, ClusterID: cluster}
	for _, other := range b.meta.Image().Brokers() {
		joined.Brokers = append(joined.Brokers, brokerShape(other))
	}
	return joined, nil
}

// admit registers a broker. One that has no id yet gets the next number, or the one that it got before for the same data
// directory.
func (b *Broker) admit(ctx context.Context, spec api.BrokerSpec) (id string, err error) {
	command := metadata.RegisterBroker{
		ID: spec.ID, Incarnation: spec.Directory, Peer: spec.Peer, HTTP: spec.HTTP, Rack: spec.Rack, Knows: spec.Knows,
		Returns: spec.ID != "" && spec.ClusterID != "", // its directory says so only after it was taken in
	}
	for {
		if spec.ID == "" {
			command.ID = nextID(b.meta.Image(), spec.Directory)
		}
		_, err := b.changes.propose(ctx, command)
		if spec.ID != "" || !errcode.Is(err, errcode.DuplicateBrokerRegistration) {
			return command.ID, err
		}
	}
}

// nextID is the id for a data directory.
func nextID(image *metadata.Image, directory string) string {
	last := 0
	for _, b := range image.Brokers() {
		if b.Incarnation == directory {
			return b.ID
		}
		if n, err := strconv.Atoi(b.ID); err == nil {
			last = max(last, n)
		}
	}
	return strconv.Itoa(last + 1)
}

// register tells the cluster where this broker is, if it does not know. returns is metadata.RegisterBroker's.
func (b *Broker) register(ctx context.Context, returns bool) error {
	identity, err := b.dir.Identity()
	if err != nil {
		return storageError(err)
	}
	_, err = b.changes.propose(ctx, metadata.RegisterBroker{
		ID: string(b.id), Incarnation: identity.Directory, Peer: b.opts.Peer.Address, HTTP: b.opts.Advertise, Rack: b.opts.Peer.Rack,
		Knows: metadata.KnownVersion, Returns: returns,
	})
	return err
}

// AlterBroker says whether a broker is to give up its replicas.
func (b *Broker) AlterBroker(ctx context.Context, id string, change api.BrokerChange) (*api.Broker, error) {
	r, err := b.changes.propose(ctx, metadata.DrainBroker{ID: id, Draining: *change.Draining})
	if err != nil {
		return nil, err
	}
	info := b.statusOf(ctx, r.Broker)
	return &info, nil
}

// RemoveBroker removes a broker from the cluster that has no replicas any more.
func (b *Broker) RemoveBroker(ctx context.Context, id string) error {
	if err := b.secureModules(ctx, id); err != nil {
		return err
	}
	_, err := b.changes.propose(ctx, metadata.RemoveBroker{ID: id})
	return err
}

// Rebalance begins the moves after which replicas and leaders are spread evenly, and returns them.
func (b *Broker) Rebalance(ctx context.Context) ([]api.Move, error) {
	moves := []api.Move{}
	image := b.meta.Image()
	for _, m := range placement.Rebalance(image, b.directory.unreachableNow()) {
		if _, err := b.changes.propose(ctx, m); err != nil {
			return moves, err
		}
		if t := image.TopicByID(m.Topic); t != nil {
			moves = append(moves, api.Move{Topic: t.Name, Partition: m.Partition, From: image.Assignment(t, m.Partition).Wanted(), To: m.Target})
		}
	}
	return moves, nil
}
