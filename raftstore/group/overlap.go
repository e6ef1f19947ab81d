package group

import (
	"math"
	"sync/atomic"

	"github.com/hashicorp/raft"
)

// Raft sends entries only when StoreLogs has returned, so a commit would take the leader's sync and then a follower's. A leader
// may sync while it replicates (Ongaro, Consensus: Bridging Theory and Practice, section 10.2.1) if it does not count itself
// before. Raft does count it, so the followers' acknowledgements are held back until that is true. The safety argument is in
// RATIONALE.md.

// DeferringLog is a log that can leave the sync of an append to its caller.
type DeferringLog interface {
	// StoreUnsynced is StoreLogs without the sync. owed says that StoreLogs would have made one.
	StoreUnsynced(entries []*raft.Log) (owed bool, err error)
	// Sync makes every entry durable that was stored before the call.
	Sync() error
}

// deferredSync is the sync of a leader's entries from an index on.
type deferredSync struct {
	from uint64
	done chan struct{}
	err  error // set before done is closed
}

// syncGate holds the newest deferred sync. Nothing is stored before it has succeeded, so all earlier ones have.
type syncGate struct{ newest atomic.Pointer[deferredSync] }

// await returns when the entries up to an index lack no deferred sync. After an error they never become durable.
func (g *syncGate) await(index uint64) error {
	s := g.newest.Load()
	if s == nil || index < s.from {
		return nil
	}
	<-s.done
	return s.err
}

func (g *syncGate) awaitAll() error { return g.await(math.MaxUint64) }

// lastIndex is that of the last entry which a follower has when a request has succeeded.
func lastIndex(a *raft.AppendEntriesRequest) uint64 { return a.PrevLogEntry + uint64(len(a.Entries)) }

// mayDefer reports whether entries cannot be committed without an acknowledgement that passes the gate. Raft's own entries are
// synced at once, as they may change who votes.
func (p *peers) mayDefer(entries []*raft.Log) bool {
	return p.leads() && allCommands(entries) &&
		!IsOnlyVoter(p.raft.Load().GetConfiguration().Configuration(), raft.ServerID(p.sender.ID))
}

// store stores entries. Those of a leader are synced in the background; its next ones gather meanwhile.
func (l raftLog) store(entries []*raft.Log) error {
	p := l.peers
	if err := p.synced.awaitAll(); err != nil {
		return err
	}
	p.stall.storing()
	log, ok := l.LogStore.(DeferringLog)
	if !ok || !p.mayDefer(entries) {
		defer p.stall.stored()
		return l.LogStore.StoreLogs(entries)
	}
	if owed, err := log.StoreUnsynced(entries); err != nil || !owed {
		p.stall.stored()
		return err
	}
	s := &deferredSync{from: entries[0].Index, done: make(chan struct{})}
	p.synced.newest.Store(s)
	p.work.Go(func() {
		if s.err = log.Sync(); s.err != nil {
			p.fail(s.err)
		}
		p.stall.stored()
		close(s.done)
		if s.err != nil {
			p.raft.Load().Barrier(0) // raft cannot store it, steps down, and answers its proposals
		}
	})
	return nil
}
