package broker

import (
	"context"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/cluster"
	"github.com/wasmill/wasmill/core/broker/internal/custody"
	"github.com/wasmill/wasmill/core/broker/internal/request"
	"github.com/wasmill/wasmill/core/cluster/witness"
	"github.com/wasmill/wasmill/core/guard/auth"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

// ErrCopiedApart is an ErrStale after which the broker should wait for a joint recovery; see recovery.Request.
var ErrCopiedApart = witness.ErrCopiedApart

// Finalize raises the format version to that of this release, after which no broker can be downgraded.
func (b *Broker) Finalize(ctx context.Context) (*api.Finalized, error) {
	if err := b.guard.Allow(ctx, auth.Alter, auth.TheCluster); err != nil {
		return nil, err
	}
	request.LogCall(ctx, b.logger, "finalization requested")
	return cluster.Finalizer{Cluster: b.cluster}.Finalize(ctx)
}

// TakeOver declares that the cluster replaces its original and all other copies. Without force, it refuses to
// replace an original that uses the tier store without a claim.
func (b *Broker) TakeOver(ctx context.Context, force bool) (*api.TakenOver, error) {
	if err := b.guard.Allow(ctx, auth.Alter, auth.TheCluster); err != nil {
		return nil, err
	}
	request.LogCall(ctx, b.logger, "take-over requested")
	return b.custody.TakeOver(ctx, force)
}

// StaleCause returns ErrStale or ErrCopiedApart once Stale is closed.
func (b *Broker) StaleCause() error { return b.member.StaleCause() }

// openOrigin treats a simulated file system as an original, because its files have no identity.
func (a *assembly) openOrigin() {
	if a.opts.FS == vfs.OS() {
		a.origin = custody.Open(a.dir.Layout, a.logger)
	} else {
		a.origin = new(custody.Origin)
	}
}

func (a *assembly) composeCustody() {
	a.cluster.Original, a.cluster.TierProblem, a.cluster.Origins = a.origin.Check, a.tiering.Problem, a.tiering.Origins
	a.ids.Recoveries = func() int { return metadata.Lineage{Image: a.meta.Image()}.Recoveries() }
	a.custody = &custody.Service{
		ID: a.id, Origin: a.origin, Peers: a.member.Peers, Fresh: a.fresh, Brokers: a.cluster.Brokers,
		Members: a.member, Tier: a.tiering, Logger: a.logger, OnTakeOver: a.connectors.TookOver,
	}
	a.connectors.MayDeliver = a.custody.MayDeliver
}
