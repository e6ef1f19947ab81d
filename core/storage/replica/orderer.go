package replica

import (
	"errors"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/raftstore/group"
)

// orderer puts proposals into the one order of the log, and hands them to the state machine when they are
// committed. There are two: raftOrderer, and soleVoter for a group without other servers. They leave the same in the
// stores, so that either can go on where the other has ended. The replica does all else, in the same way for both.
type orderer interface {
	// propose takes an entry. The caller holds Replica.mu, so it must not block.
	propose(entry raft.Log) outcome
	// catchUp returns when the state machine has every entry that was in the log before the call. The replica leads
	// and takes no proposals meanwhile.
	catchUp() error
	// epoch is the term in which this server leads. No other one ever leads in it.
	epoch() (uint64, error)
	snapshot() error
	configuration() raft.Configuration
	// leader is empty while none is known.
	leader() raft.ServerID
	// close is called when everything that was proposed has its outcome.
	close() error
}

// outcome is that of an entry. Raft's futures are outcomes.
type outcome interface {
	// Error waits until the entry is applied, or why it is not. It must be called, and before Response.
	Error() error
	// Response is the state machine's answer.
	Response() any
}

// raftOrderer lets Raft order the entries.
type raftOrderer struct{ *group.Group }

func (o raftOrderer) propose(entry raft.Log) outcome { return o.Raft().ApplyLog(entry, 0) }

// catchUp proposes a barrier. Raft steps down if it cannot store it.
func (o raftOrderer) catchUp() error {
	defer o.Announce()
	return o.Raft().Barrier(0).Error()
}

// epoch looks at the term twice: when Raft steps down, it says so before it takes over the new one.
func (o raftOrderer) epoch() (uint64, error) {
	r := o.Raft()
	term := r.CurrentTerm()
	if r.State() != raft.Leader || r.CurrentTerm() != term {
		return 0, raft.ErrNotLeader
	}
	return term, nil
}

func (o raftOrderer) snapshot() error {
	err := o.Raft().Snapshot().Error()
	if errors.Is(err, raft.ErrNothingNewToSnapshot) {
		return nil
	}
	return err
}

func (o raftOrderer) configuration() raft.Configuration { return o.Configuration() }

func (o raftOrderer) leader() raft.ServerID {
	_, id := o.Raft().LeaderWithID()
	return id
}

func (o raftOrderer) close() error { return o.Close() }
