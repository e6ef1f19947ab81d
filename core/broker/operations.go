package broker

import (
	"context"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/cluster"
	"github.com/wasmill/wasmill/core/broker/internal/custody"
	"github.com/wasmill/wasmill/core/broker/internal/request"
	"github.com/wasmill/wasmill/core/internal/security/auth"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

// Operations are the changes of a whole cluster that cannot be undone.
type Operations struct{ Broker *Broker }

// Finalize raises the format version to that of this release, after which no broker can be downgraded.
func (o Operations) Finalize(ctx context.Context) (*api.Finalized, error) {
	if err := o.Broker.guard.Allow(ctx, auth.Alter, auth.TheCluster); err != nil {
		return nil, err
	}
	request.LogCall(ctx, o.Broker.logger, "finalization requested")
	return cluster.Finalizer{Cluster: o.Broker.cluster}.Finalize(ctx)
}

// TakeOver declares that the brokers' data directories replace all other copies of them. Without force, it refuses to
// replace an original that uses the tier store without a claim.
func (o Operations) TakeOver(ctx context.Context, force bool) (*api.TakenOver, error) {
	if err := o.Broker.guard.Allow(ctx, auth.Alter, auth.TheCluster); err != nil {
		return nil, err
	}
	request.LogCall(ctx, o.Broker.logger, "take-over requested")
	return o.Broker.custody.TakeOver(ctx, force)
}

// Adopt declares that the clusters from which this one was restored are gone, and takes over their objects. force is as
// for TakeOver.
func (o Operations) Adopt(ctx context.Context, force bool) (*api.Adopted, error) {
	if err := o.Broker.guard.Allow(ctx, auth.Alter, auth.TheCluster); err != nil {
		return nil, err
	}
	request.LogCall(ctx, o.Broker.logger, "adoption requested")
	return o.Broker.custody.Adopt(ctx, force)
}

// openOrigin treats a simulated file system as an original, because its files have no identity.
func (a *assembly) openOrigin() {
	if a.opts.FS == vfs.OS() {
		a.origin = custody.Open(a.dir.Layout, a.logger)
	} else {
		a.origin = new(custody.Origin)
	}
}

func (a *assembly) composeCustody() {
	a.cluster.Original, a.cluster.TierProblem = a.origin.Check, a.tiering.Problem
	a.custody = &custody.Service{
		ID: a.id, Origin: a.origin, Peers: a.member.Peers, Fresh: a.fresh, Brokers: a.cluster.Brokers,
		Tier: a.tiering, Logger: a.logger,
	}
	a.connectors.MayDeliver = a.custody.MayDeliver
}
