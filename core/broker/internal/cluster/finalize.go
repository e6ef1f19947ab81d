package cluster

import (
	"context"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/remote"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
)

// Finalizer ends an upgrade: it releases every broker's hold, and raises the format version to that of this release.
type Finalizer struct{ Cluster *Service }

// Finalize changes nothing unless all brokers are reachable and support the same format version.
func (f Finalizer) Finalize(ctx context.Context) (*api.Finalized, error) {
	svc := f.Cluster
	if err := svc.Fresh.Refresh(ctx); err != nil {
		return nil, err
	}
	result := &api.Finalized{Previous: svc.Meta.Image().AgreedVersion(), FormatVersion: metadata.KnownVersion}
	brokers, err := svc.Brokers(ctx)
	if err != nil {
		return nil, err
	}
	for _, b := range brokers {
		if b.State != api.BrokerServing {
			return nil, errcode.New(errcode.UnsupportedVersion, "cannot finalize because broker %s is unreachable: start or remove it, then retry", b.ID)
		}
		if b.FormatVersion != metadata.KnownVersion {
			return nil, errcode.New(errcode.UnsupportedVersion, "cannot finalize because broker %s supports format version %d and broker %s "+
				"supports %d: upgrade all brokers to the same release, then retry", b.ID, b.FormatVersion, svc.ID, metadata.KnownVersion)
		}
	}
	for _, b := range brokers {
		if b.ID == string(svc.ID) {
			_, err = f.Answer(ctx, svc.ID, nil)
		} else {
			_, err = svc.Peers.Call(ctx, raft.ServerID(b.ID), remote.ServiceFinalize)
		}
		if err != nil {
			return nil, errcode.New(errcode.NotLeaderOrFollower, "cannot finalize at broker %s; retry: %w", b.ID, err)
		}
	}
	_, err = svc.Changes.Spread(ctx, metadata.AgreeVersion{Version: metadata.KnownVersion})
	return result, err
}

// Answer serves remote.ServiceFinalize.
func (f Finalizer) Answer(ctx context.Context, _ raft.ServerID, _ []byte) ([]byte, error) {
	svc := f.Cluster
	svc.Meta.Format().Release()
	if svc.Meta.Image().Broker(string(svc.ID)) == nil {
		return nil, nil
	}
	return nil, svc.register(ctx, true)
}
