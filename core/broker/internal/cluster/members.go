package cluster

import (
	"context"
	"slices"
	"strconv"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/disk"
	"github.com/wasmill/wasmill/core/broker/internal/request"
	"github.com/wasmill/wasmill/core/broker/internal/shape"
	"github.com/wasmill/wasmill/core/cluster/placement"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
)

// Admit implements broker.Broker.Admit.
func (svc *Service) Admit(ctx context.Context, spec api.BrokerSpec) (*api.Joined, error) {
	cluster := svc.Meta.Image().ClusterID()
	switch {
	case svc.Member.Node == nil:
		return nil, errcode.New(errcode.InvalidRequest, "broker %s has no peer listener; start it with --peer and a free address, and with peer certificates if --auth is on", svc.ID)
	case spec.ClusterID != "" && spec.ClusterID != cluster:
		return nil, errcode.New(errcode.InconsistentClusterID, "the broker's data belongs to cluster %s, and this is cluster %s", spec.ClusterID, cluster)
	}
	if member := svc.Meta.Image().Broker(spec.ID); member != nil && member.Incarnation == spec.Directory {
		svc.Directory.Learn(member, spec.Peer)
	} else if err := svc.Original(); err != nil && actsOutside(svc.Meta.Image()) {
		return nil, err // the new broker's directory is an original, so it would act for the copy
	}
	if len(svc.Meta.Image().Brokers()) == 0 {
		if err := svc.register(ctx, false); err != nil {
			return nil, err
		}
	}
	id, err := svc.admit(ctx, spec)
	if err != nil {
		return nil, err
	}
	request.LogCall(ctx, svc.Logger, "broker admitted", "broker", id, "http", spec.HTTP, "peer", spec.Peer)
	joined := &api.Joined{ID: id, ClusterID: cluster}
	for _, other := range svc.Meta.Image().Brokers() {
		joined.Brokers = append(joined.Brokers, shape.Broker(other))
	}
	return joined, nil
}

// actsOutside reports whether a cluster has sinks or has used a tier store.
func actsOutside(image *metadata.Image) bool {
	isSink := func(c *metadata.Connector) bool { return c.Kind == string(api.KindSink) }
	return metadata.Lineage{Image: image}.HasTierMarks() || slices.ContainsFunc(metadata.Connectors{Image: image}.List(), isSink)
}

// admit registers a broker. One that has no id yet gets the next number, or the one that it got before for the same data
// directory.
func (svc *Service) admit(ctx context.Context, spec api.BrokerSpec) (id string, err error) {
	command := metadata.RegisterBroker{
		ID: spec.ID, Incarnation: spec.Directory, Peer: spec.Peer, HTTP: spec.HTTP, Rack: spec.Rack, Knows: spec.Knows,
		Returns: spec.ID != "" && spec.ClusterID != "", // its directory says so only after it was taken in
	}
	if command.Replaces, err = svc.predecessor(ctx, spec); err != nil {
		return "", err
	}
	for {
		if spec.ID == "" {
			command.ID = nextID(svc.Meta.Image(), spec.Directory)
		}
		_, err := svc.Changes.Propose(ctx, command)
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
func (svc *Service) register(ctx context.Context, returns bool) error {
	identity, err := svc.Member.Dir.Identity()
	if err != nil {
		return disk.StorageError(err)
	}
	address := svc.Member.Options.Address
	if b := svc.Meta.Image().Broker(string(svc.ID)); b != nil && address == "" { // the last broker may close its peer port
		address = b.Peer
	}
	_, err = svc.Changes.Propose(ctx, metadata.RegisterBroker{
		ID: string(svc.ID), Incarnation: identity.Directory, Peer: address, HTTP: svc.Advertise, Rack: svc.Member.Options.Rack,
		Knows: svc.Meta.Format().Limit(), Returns: returns,
	})
	return err
}

// AlterBroker implements broker.Broker.AlterBroker.
func (svc *Service) AlterBroker(ctx context.Context, id string, change api.BrokerChange) (*api.Broker, error) {
	if change.Maintenance != nil {
		return svc.setMaintenance(ctx, id, *change.Maintenance)
	}
	var command metadata.Command = metadata.DrainBroker{ID: id}
	if *change.Draining {
		err := svc.Fresh.Recheck(ctx, func(image *metadata.Image) (err error) {
			command, err = svc.drain(image, id)
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	r, err := svc.Changes.Propose(ctx, command)
	if err != nil {
		return nil, err
	}
	info := svc.statusOf(ctx, r.Broker)
	return &info, nil
}

// RemoveBroker implements broker.Broker.RemoveBroker.
func (svc *Service) RemoveBroker(ctx context.Context, id string) error {
	if err := svc.Fresh.Recheck(ctx, func(image *metadata.Image) error { return svc.MinReplication.CheckLeaving(image, id) }); err != nil {
		return err
	}
	if err := svc.Modules.SecureModules(ctx, id); err != nil {
		return err
	}
	_, err := svc.Changes.Propose(ctx, metadata.RemoveBroker{ID: id})
	return err
}

// Rebalance implements broker.Broker.Rebalance.
func (svc *Service) Rebalance(ctx context.Context) ([]api.Move, error) {
	started, err := svc.Balancer.Rebalance(ctx)
	if err == nil {
		err = svc.Changes.AwaitServed(ctx)
	}
	moves, image := []api.Move{}, svc.Meta.Image()
	for _, m := range started {
		if t := image.TopicByID(m.Topic); t != nil {
			moves = append(moves, api.Move{Topic: t.Name, Partition: m.Partition, From: m.From, To: m.Target})
		}
	}
	return moves, err
}

// Usage measures the partitions and the free space of the brokers, for the balancer.
func (svc *Service) Usage(ctx context.Context) placement.Usage {
	u := placement.Usage{Bytes: svc.Topics.PartitionSizes(ctx), FreeBytes: map[string]int64{}}
	brokers, _ := svc.Brokers(ctx) // it reports a failure as an unreachable broker
	for _, b := range brokers {
		if b.DiskFreeBytes != nil {
			u.FreeBytes[b.ID] = *b.DiskFreeBytes
		}
	}
	return u
}
