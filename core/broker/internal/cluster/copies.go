package cluster

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/cluster/witness"
	"github.com/wasmill/wasmill/raftstore/peer"
)

// Epochs cannot tell a recent copy from its original, and the brokers that a recovery left out have nobody to compare
// epochs with. Both are recognized by who answers at the recorded addresses.

const (
	// originalPatience is how long a broker that has moved waits for a silent process at its previous address.
	originalPatience = 10 * time.Second
	successorTimeout = 500 * time.Millisecond
	compareTimeout   = 2 * time.Second
)

// checkOriginal returns ErrStale if this broker still runs where the data directory was last used. The node must not
// name its cluster yet, so that it is not taken for the original.
func (ms *Membership) checkOriginal(ctx context.Context) error {
	address := ms.witness.Address()
	for began := time.Now(); address != ""; {
		cluster, id, err := ms.Node.Identify(ctx, address)
		if err == nil && id == ms.ID && cluster != "" && cluster == ms.Identity.Cluster {
			return fmt.Errorf("%w; broker %s is still running at %s", ErrStale, id, address)
		}
		if !errors.Is(err, peer.ErrNoResponse) || address == ms.Options.Address ||
			time.Since(began) > originalPatience {
			break
		}
	}
	return ctx.Err()
}

// compareEpochs is peer.Options.BeforeRaft. A copy that was cut off at its start learns that it is stale before it
// sends any Raft message to a broker of the original cluster.
func (ms *Membership) compareEpochs(ctx context.Context, to raft.ServerID) error {
	address, err := ms.Directory.Address(to)
	key := [2]string{string(to), address}
	if _, done := ms.compared.Load(key); done || err != nil {
		return errors.Join(err, ms.witness.Err())
	}
	ctx, cancel := context.WithTimeout(ctx, compareTimeout)
	defer cancel()
	if _, err := ms.Node.Connect(ctx, to, peer.Requests); err != nil {
		return rootCause(err)
	}
	// A refusal is no error: it comes from a release without epochs.
	err = ms.witness.Exchange(ctx, string(to))
	if err != nil && (ctx.Err() != nil || errors.Is(err, peer.ErrUncertain)) {
		return err
	}
	ms.compared.Store(key, true)
	return ms.witness.Err()
}

// rootCause strips the prefix of a connection error, which the node adds again.
func rootCause(err error) error {
	var joined interface{ Unwrap() []error }
	if errors.As(err, &joined) {
		causes := joined.Unwrap()
		return causes[len(causes)-1]
	}
	return err
}

// checkSuccessor marks the data directory as stale if a broker that cannot be reached has continued the cluster
// without this one. At startup, all is set, because nothing is known about reachability yet.
func (ms *Membership) checkSuccessor(ctx context.Context, all bool) {
	ctx, cancel := context.WithTimeout(ctx, successorTimeout)
	defer cancel()
	var asking sync.WaitGroup
	for id, m := range ms.witness.Members() {
		if !all && ms.Directory.Reachable(raft.ServerID(id)) {
			continue
		}
		asking.Go(func() {
			cluster, _, err := ms.Node.Identify(ctx, m.Address)
			if err == nil && witness.Supersedes(cluster, ms.Directory.ClusterID()) {
				ms.Logger.Error("the cluster was recovered without this broker", "cluster", cluster, "peer", m.Address)
				ms.witness.MarkStale(ErrStale)
			}
		})
	}
	asking.Wait()
}

// watchSuccessor covers a broker that was cut off, not stopped, during a recovery.
func (ms *Membership) watchSuccessor() {
	for ms.witness.Err() == nil {
		select {
		case <-time.After(membershipLook):
			ms.checkSuccessor(ms.Lifetime, false)
		case <-ms.Lifetime.Done():
			return
		}
	}
}
