package broker

import (
	"context"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/request"
	"github.com/wasmill/wasmill/core/guard/auth"
)

// Ready returns nil if the broker holds the metadata lease and its replicas have caught up since it acquired it. Single
// partitions that are damaged or have failed do not count; a broker on which all have failed is not ready.
func (b *Broker) Ready() error {
	return b.cluster.Ready()
}

// Cluster describes the cluster.
func (b *Broker) Cluster(ctx context.Context) (*api.Cluster, error) {
	if err := b.guard.Allow(ctx, auth.Describe, auth.TheCluster); err != nil {
		return nil, err
	}
	return b.cluster.Cluster(ctx)
}

// Brokers describes the brokers of the cluster. Each is asked how it is.
func (b *Broker) Brokers(ctx context.Context) ([]api.Broker, error) {
	if err := b.guard.Allow(ctx, auth.Describe, auth.TheCluster); err != nil {
		return nil, err
	}
	return b.cluster.Brokers(ctx)
}

// AllocateProducerID returns an id for an idempotent producer that nobody else has or will have; its epoch
// is 0.
func (b *Broker) AllocateProducerID(ctx context.Context) (int64, error) {
	return b.producers.Allocate(ctx, b.ids)
}

// Repair has all brokers begin to verify their replicas and to rebuild the damaged ones; Brokers shows how that goes. If some
// cannot be reached the error is NOT_LEADER_OR_FOLLOWER, and the others have begun.
func (b *Broker) Repair(ctx context.Context) error {
	if err := b.guard.Allow(ctx, auth.Alter, auth.TheCluster); err != nil {
		return err
	}
	request.LogCall(ctx, b.logger, "repair started")
	return b.cluster.Repair(ctx)
}

// Admit makes a broker a member of the cluster, or takes over its new addresses. A broker that has been alone registers
// itself first: from then on versions that know no clusters do not open its data directory.
func (b *Broker) Admit(ctx context.Context, spec api.BrokerSpec) (*api.Joined, error) {
	if err := b.guard.Allow(ctx, auth.ClusterAction, auth.TheCluster); err != nil {
		return nil, err
	}
	return b.cluster.Admit(ctx, spec)
}

// AlterBroker says whether a broker is to give up its replicas, or only its leaderships.
func (b *Broker) AlterBroker(ctx context.Context, id string, change api.BrokerChange) (*api.Broker, error) {
	if err := b.guard.Allow(ctx, auth.Alter, auth.TheCluster); err != nil {
		return nil, err
	}
	return b.cluster.AlterBroker(ctx, id, change)
}

// RemoveBroker removes a broker from the cluster that has no replicas any more.
func (b *Broker) RemoveBroker(ctx context.Context, id string) error {
	if err := b.guard.Allow(ctx, auth.Alter, auth.TheCluster); err != nil {
		return err
	}
	return b.cluster.RemoveBroker(ctx, id)
}

// Rebalance begins the moves after which replicas, bytes and leaders are spread evenly, and returns them.
func (b *Broker) Rebalance(ctx context.Context) ([]api.Move, error) {
	if err := b.guard.Allow(ctx, auth.Alter, auth.TheCluster); err != nil {
		return nil, err
	}
	moves, err := b.cluster.Rebalance(ctx)
	if len(moves) > 0 {
		request.LogCall(ctx, b.logger, "rebalance started", "moves", len(moves))
	}
	return moves, err
}

// Removed is closed when the cluster has removed this broker: it is to be closed.
func (b *Broker) Removed() <-chan struct{} {
	return b.member.Removed()
}

// Stale is closed when ErrStale is found after Open. The broker has hung up on the others, and is to be closed.
func (b *Broker) Stale() <-chan struct{} {
	return b.member.Stale()
}
