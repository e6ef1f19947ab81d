package replica

import (
	"errors"
	"fmt"
	"slices"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/raftstore/group"
)

// errStale refuses a proposal of an earlier leadership.
var errStale = errors.New("the entry was proposed under an earlier leadership")

// errUnrestored is what Raft gets of a log that begins after what the state machine has. The group reads it as a
// failure of the log, and ends in order.
var errUnrestored = errors.New("an installed snapshot could not be restored")

// storeGate is the log that Raft gets. It refuses proposals of an earlier leadership: see the package
// comment. Everything else passes, unless an installed snapshot could not be restored.
type storeGate struct {
	Log
	r *Replica
}

// IsMonotonic implements raft.MonotonicLogStore as the log does.
func (g storeGate) IsMonotonic() bool {
	m, ok := g.Log.(raft.MonotonicLogStore)
	return ok && m.IsMonotonic()
}

// admit is called by Raft's main goroutine alone, so Raft's role does not change until the entries are stored. A
// leader that has not caught up has accepted no proposals under this leadership: those that it stores are
// older. The error makes it step down.
func (g storeGate) admit(entries []*raft.Log) error {
	if err := g.r.withheld.Load(); err != nil {
		return *err
	}
	if g.r.leads() {
		if g.r.isStale(entries) {
			return errStale
		}
		if g.r.isOver() {
			return errNoMajority
		}
	}
	return nil
}

// StoreUnsynced implements group.DeferringLog.
func (g storeGate) StoreUnsynced(entries []*raft.Log) (owed bool, err error) {
	log, ok := g.Log.(group.DeferringLog)
	if !ok {
		return false, g.StoreLogs(entries)
	}
	if err := g.admit(entries); err != nil {
		return false, err
	}
	return log.StoreUnsynced(entries)
}

// StoreLogs implements raft.LogStore.
func (g storeGate) StoreLogs(entries []*raft.Log) error {
	if err := g.admit(entries); err != nil {
		return err
	}
	if err := g.Log.StoreLogs(entries); err != nil {
		return err
	}
	if slices.ContainsFunc(entries, func(e *raft.Log) bool { return e.Type != raft.LogCommand }) {
		if err := g.Log.Sync(); err != nil { // see Sync
			return err
		}
	}
	return g.r.joined()
}

// errLostByOthers is why a replica fails whose leader lacks entries that were committed. Servers that lost the power can
// have lost them, under a flush mode that acknowledges what is not durable yet.
var errLostByOthers = errors.New("the group has lost records that this replica has applied; rebuild the replica from its peers")

// DeleteRange removes entries that are not the leader's. Were they applied, the state would go on to include them, and
// those that come in their place would never be applied.
func (g storeGate) DeleteRange(first, last uint64) error {
	if applied := g.r.applied.Load(); first <= applied {
		err := fmt.Errorf("remove entries from %d on, of which %d is applied: %w", first, applied, errLostByOthers)
		g.r.Fail(err)
		return err
	}
	return g.Log.DeleteRange(first, last)
}

// isStale reports whether one of the entries that Raft stores as the leader is of an earlier leadership.
func (r *Replica) isStale(entries []*raft.Log) bool {
	return slices.ContainsFunc(entries, func(e *raft.Log) bool {
		switch e.Type {
		case raft.LogCommand:
			return !r.caughtUp.Load()
		case raft.LogConfiguration:
			return r.reconfiguring.Load() != r.condition.Load()
		}
		return false
	})
}

// joined notes, once in the life of the process, that a replica of a group which others belong to has something to
// lose: the leader counts on what this call is the end of. The beginnings of a relaxed log are durable first. After an error
// Raft does not know what the log holds: the replica fails, unless the disk was only full.
func (r *Replica) joined() error {
	if !r.options.Join && len(r.options.Founders) < 2 || r.hasJoined.Load() {
		return nil
	}
	err := r.stores.Log.Sync()
	if err == nil {
		err = group.RetryIfFull(group.MarkJoined(r.stores.Stable))
	}
	if errors.Is(err, group.ErrDiverged) {
		return err // Raft restarts from the stores
	}
	if err != nil {
		r.Fail(err)
		return err
	}
	r.hasJoined.Store(true)
	return nil
}

// GetHead implements group.HeadLog.
func (g storeGate) GetHead(index uint64, most int, entry *raft.Log) (whole bool, err error) {
	heads, ok := g.Log.(group.HeadLog)
	if !ok {
		return true, g.GetLog(index, entry)
	}
	if err := g.r.withheld.Load(); err != nil {
		return false, *err
	}
	return heads.GetHead(index, most, entry)
}

// GetLog implements raft.LogStore. An error that is not raft.ErrLogNotFound ends the group in order.
func (g storeGate) GetLog(index uint64, entry *raft.Log) error {
	if err := g.r.withheld.Load(); err != nil {
		return *err
	}
	return g.Log.GetLog(index, entry)
}

// leads reports whether Raft is the leader; exact on Raft's main goroutine.
func (r *Replica) leads() bool {
	instance := r.raft.Load()
	return instance != nil && instance.State() == raft.Leader
}
