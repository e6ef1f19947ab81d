package group

import (
	"errors"
	"fmt"
	"slices"
	"sync/atomic"

	"github.com/hashicorp/raft"
)

// Raft caches its configuration and its last entry. In three cases it leaves that cache different from the stores:
//
//  1. A leader adopts a new configuration even if StoreLogs fails. Its next change is then two steps away from the
//     configuration of the other servers, so two disjoint majorities can each elect a leader.
//  2. A follower that truncates its log and then fails to append still reports the last entry that it removed.
//  3. A follower that installs a snapshot adopts the snapshot's configuration, even if its log has a newer one.
//
// The first two cannot be prevented from outside. The guard fences the instance before StoreLogs returns, so it never
// stores, votes or leads again. CheckInstall prevents the third.

// ErrDiverged is passed to OnFailed when Raft's in-memory state no longer matches the stores. The stores are intact:
// close the group and start it again.
var ErrDiverged = errors.New("raft must reload its state after a failed append")

var errSuperseded = errors.New("the log already contains the snapshot's entries and a newer configuration")

// storedConfiguration tracks the configuration in the stores. Raft's main goroutine writes it.
type storedConfiguration struct {
	index  atomic.Uint64                      // of the last configuration entry stored; it may have been truncated since
	fenced atomic.Pointer[raft.Configuration] // set when the instance diverges
}

func isConfiguration(e *raft.Log) bool { return e.Type == raft.LogConfiguration }

func (c *storedConfiguration) appended(entries []*raft.Log) {
	for _, e := range entries {
		if isConfiguration(e) {
			c.index.Store(e.Index)
		}
	}
}

// fenceIfDiverged is called after entries could not be stored.
func (l raftLog) fenceIfDiverged(entries []*raft.Log, cause error) {
	<-l.peers.started // a follower can receive entries before NewRaft returns
	r := l.peers.raft.Load()
	adopts := r.State() == raft.Leader && slices.ContainsFunc(entries, isConfiguration)
	truncated := entries[0].Index <= r.LastIndex()
	if adopts || truncated {
		stored := r.GetConfiguration().Configuration()
		l.peers.configuration.fenced.CompareAndSwap(nil, &stored)
		l.fail(fmt.Errorf("%w: %w", ErrDiverged, cause))
	}
}

// Diverged reports whether the group has failed with ErrDiverged.
func (g *Group) Diverged() bool { return errors.Is(g.peers.failed(), ErrDiverged) }

// Configuration returns the newest stored configuration. Unlike Raft's, it never includes a change that failed.
func (g *Group) Configuration() raft.Configuration {
	cached := g.raft.GetConfiguration().Configuration() // read first: the fence is set before Raft adopts a change
	if stored := g.peers.configuration.fenced.Load(); stored != nil {
		return *stored
	}
	return cached
}

// CheckInstall returns an error if a snapshot from the leader must not be installed. Call it on Raft's main goroutine,
// before the snapshot is made durable. The leader continues without the snapshot: see peers.InstallSnapshot.
func (g *Group) CheckInstall(snapshot raft.SnapshotMeta) error {
	p := g.peers
	if err := p.failed(); err != nil {
		return err
	}
	if p.configuration.index.Load() <= max(snapshot.Index, snapshot.ConfigurationIndex) {
		return nil
	}
	var entry raft.Log
	err := getHead(p.payloads.log, snapshot.Index, &entry)
	switch {
	case errors.Is(err, raft.ErrLogNotFound):
		return nil
	case err == nil && entry.Term == snapshot.Term:
		return errSuperseded
	}
	return err
}
