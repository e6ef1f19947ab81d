package cluster

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/cluster/witness"
)

// StaleCause returns why Stale is closed, or nil.
func (ms *Membership) StaleCause() error { return ms.witness.Err() }

// JoinRecovery implements custody.Members.
func (ms *Membership) JoinRecovery() { ms.witness.MarkStale(witness.ErrCopiedApart) }

// Outdated implements custody.Members.
func (ms *Membership) Outdated(ctx context.Context) (waiting, running, absent []string) {
	if ms.Node == nil {
		return nil, nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, successorTimeout)
	defer cancel()
	ids := slices.Sorted(maps.Keys(ms.witness.Members()))
	clusters := make([]string, len(ids))
	var asking sync.WaitGroup
	for i, id := range ids {
		asking.Go(func() {
			address, _ := ms.Directory.Address(raft.ServerID(id)) // without one, the broker is absent
			if cluster, who, err := ms.Node.Identify(ctx, address); err == nil && string(who) == id {
				clusters[i] = cluster
			}
		})
	}
	asking.Wait()
	for i, id := range ids {
		switch clusters[i] {
		case ms.Directory.ClusterID() + witness.OutdatedSuffix:
			waiting = append(waiting, id)
		case ms.Directory.ClusterID():
			running = append(running, id)
		default:
			absent = append(absent, id)
		}
	}
	return waiting, running, absent
}

// WatchOutdated joins the recovery of outdated brokers if they leave the metadata group without a majority. A take-over
// cannot request that recovery, because a broker without current metadata cannot authenticate it.
func (ms *Membership) WatchOutdated() {
	for ms.witness.Err() == nil {
		select {
		case <-time.After(membershipLook):
		case <-ms.Lifetime.Done():
			return
		}
		if ms.Meta.Leader() != "" {
			continue
		}
		waiting, _, absent := ms.Outdated(ms.Lifetime)
		voters := ms.Meta.Voters()
		others := slices.DeleteFunc(slices.Clone(voters), func(id string) bool { return slices.Contains(waiting, id) })
		if len(waiting) > 0 && len(absent) == 0 && len(others) <= len(voters)/2 {
			ms.JoinRecovery()
		}
	}
}
