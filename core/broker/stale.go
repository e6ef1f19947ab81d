package broker

import (
	"context"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/witness"
)

// ErrStale means that the data directory is an outdated copy, whose votes could lose acknowledged records.
var ErrStale = witness.ErrStale

// Stale is closed when ErrStale is found after Open. The broker has hung up on the others, and is to be closed.
func (b *Broker) Stale() <-chan struct{} { return b.witness.Stale() }

// openWitness reads the epochs, and tells the directory where the others were: they are asked before the metadata is open.
func (b *Broker) openWitness() (err error) {
	b.witness, err = witness.Open(witness.Options{
		FS: b.opts.FS, File: b.dir.Epochs(), Override: b.dir.Restored(), Directory: b.identity.Directory, Logger: b.logger,
		Call: func(ctx context.Context, to string, message []byte) ([]byte, error) {
			return b.node.Call(ctx, raft.ServerID(to), serviceEpochs, message)
		},
	})
	if err != nil {
		return err
	}
	for id, m := range b.witness.Members() {
		if id := raft.ServerID(id); b.directory.told[id] == "" {
			b.directory.told[id] = m.Address
		}
	}
	return nil
}

// startWitness refuses a stale directory before any Raft group runs, and keeps asking the brokers that come later.
func (b *Broker) startWitness(ctx context.Context) error {
	b.node.Handle(serviceEpochs, func(_ context.Context, from raft.ServerID, message []byte) ([]byte, error) {
		return b.witness.Answer(string(from), message)
	})
	if err := b.witness.Check(ctx); err != nil {
		return err
	}
	if announce := b.opts.Peer.Announce; announce != nil {
		b.tasks.Go(func() { announce(b.ctx) })
	}
	b.tasks.Go(func() { b.witness.Run(b.ctx) })
	b.tasks.Go(func() {
		select {
		case <-b.Stale():
		case <-b.ctx.Done():
		}
		if b.witness.Err() != nil {
			_ = b.node.Close() // no vote leaves during the shutdown
		}
	})
	return nil
}

// witnessBrokers tells the witness of the brokers in an image. Metadata from before the start may lack some, so it drops none.
func (b *Broker) witnessBrokers(image *metadata.Image) {
	members := map[string]witness.Member{}
	if !b.fresh.isCurrent() {
		members = b.witness.Members()
	}
	for _, m := range image.Brokers() {
		if m.ID != string(b.id) {
			members[m.ID] = witness.Member{Directory: m.Incarnation, Address: m.Peer}
		}
	}
	b.witness.SetMembers(members)
}
