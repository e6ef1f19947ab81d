package broker

import (
	"context"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/broker/internal/remote"
	"github.com/wasmill/wasmill/core/witness"
)

// ErrStale means that the data directory is an outdated copy, whose votes could lose acknowledged records.
var ErrStale = witness.ErrStale

// Stale implements broker.Broker.Stale.
func (ms *membership) Stale() <-chan struct{} { return ms.witness.Stale() }

// openWitness reads the epochs, and tells the directory where the others were: they are asked before the metadata is open.
func (ms *membership) openWitness() (err error) {
	ms.witness, err = witness.Open(witness.Options{
		FS: ms.fs, File: ms.dir.Epochs(), Override: ms.dir.Restored(), Directory: ms.identity.Directory, Logger: ms.logger,
		Call: func(ctx context.Context, to string, message []byte) ([]byte, error) {
			return ms.node.Call(ctx, raft.ServerID(to), remote.ServiceEpochs, message)
		},
	})
	if err != nil {
		return err
	}
	for id, m := range ms.witness.Members() {
		if id := raft.ServerID(id); ms.directory.Told[id] == "" {
			ms.directory.Told[id] = m.Address
		}
	}
	return nil
}

// startWitness refuses a stale directory before any Raft group runs, and keeps asking the brokers that come later.
func (ms *membership) startWitness(ctx context.Context) error {
	ms.node.Handle(remote.ServiceEpochs, func(_ context.Context, from raft.ServerID, message []byte) ([]byte, error) {
		return ms.witness.Answer(string(from), message)
	})
	if err := ms.witness.Check(ctx); err != nil {
		return err
	}
	if announce := ms.options.Announce; announce != nil {
		ms.tasks.Go(func() { announce(ms.lifetime) })
	}
	ms.tasks.Go(func() { ms.witness.Run(ms.lifetime) })
	ms.tasks.Go(func() {
		select {
		case <-ms.Stale():
		case <-ms.lifetime.Done():
		}
		if ms.witness.Err() != nil {
			_ = ms.node.Close() // no vote leaves during the shutdown
		}
	})
	return nil
}
