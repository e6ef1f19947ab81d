package cluster

import (
	"context"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/broker/internal/remote"
	"github.com/wasmill/wasmill/core/cluster/witness"
)

// ErrStale means that the data directory is an outdated copy, whose votes could lose acknowledged records.
var ErrStale = witness.ErrStale

// Stale implements broker.Broker.Stale.
func (ms *Membership) Stale() <-chan struct{} { return ms.witness.Stale() }

// openWitness reads the epochs, and tells the directory where the others were: they are asked before the metadata is open.
func (ms *Membership) openWitness() (err error) {
	ms.witness, err = witness.Open(witness.Options{
		FS: ms.FS, File: ms.Dir.Epochs(), Override: ms.Dir.Restored(), Directory: ms.Identity.Directory, Logger: ms.Logger,
		Call: func(ctx context.Context, to string, message []byte) ([]byte, error) {
			return ms.Node.Call(ctx, raft.ServerID(to), remote.ServiceEpochs, message)
		},
	})
	if err != nil {
		return err
	}
	for id, m := range ms.witness.Members() {
		ms.Directory.Hint(id, m.Address)
	}
	return nil
}

// startWitness refuses a stale directory before any Raft group runs, and keeps asking the brokers that come later.
func (ms *Membership) startWitness(ctx context.Context) error {
	ms.Node.Handle(remote.ServiceEpochs, func(_ context.Context, from raft.ServerID, message []byte) ([]byte, error) {
		return ms.witness.Answer(string(from), message)
	})
	if err := ms.checkOriginal(ctx); err != nil {
		return err
	}
	ms.checkSuccessor(ctx, true)
	if err := ms.witness.Err(); err != nil {
		return err
	}
	ms.original.Store(true)
	if err := ms.witness.Check(ctx); err != nil {
		return err
	}
	ms.witness.SetAddress(ms.Options.Address)
	ms.Tasks.Go(ms.watchSuccessor)
	if announce := ms.Options.Announce; announce != nil {
		ms.Tasks.Go(func() { announce(ms.Lifetime) })
	}
	ms.Tasks.Go(func() { ms.witness.Run(ms.Lifetime) })
	ms.Tasks.Go(func() {
		select {
		case <-ms.Stale():
		case <-ms.Lifetime.Done():
		}
		if ms.witness.Err() != nil {
			_ = ms.Node.Close() // no vote leaves during the shutdown
		}
	})
	return nil
}

// clusterID is peer.Options.Cluster. The node talks to nobody while this process may be a copy of a running broker.
func (ms *Membership) clusterID() string {
	if !ms.original.Load() {
		return ""
	}
	return ms.Directory.ClusterID()
}
