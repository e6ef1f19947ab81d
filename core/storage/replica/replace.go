package replica

import (
	"errors"
	"fmt"

	"github.com/wasmill/wasmill/raftstore/group"
)

// ErrNotAlone means that the group has other servers, so that Raft must go on.
var ErrNotAlone = errors.New("the group has other servers")

// StartRaft has Raft order the entries from now on, so that servers can be added to a group whose only one this is.
// Proposals that were accepted before are answered as ever; until Raft leads, new ones are refused and may be tried again.
// It returns when Raft runs, which may not lead yet. If Raft runs already it does nothing. After an error of the stores
// the replica has failed. The choice does not outlast the process: what a start does depends on the group's servers.
func (r *Replica) StartRaft() error { return r.replace("start Raft for "+r.options.Name, true) }

// StopRaft ends what StartRaft has begun, when the last other server was removed. Nobody may add one meanwhile. It is
// ErrNotAlone if there is another.
func (r *Replica) StopRaft() error { return r.replace("stop Raft for "+r.options.Name, false) }

func (r *Replica) replace(op string, needsRaft bool) error {
	r.replacing.Lock()
	defer r.replacing.Unlock()
	old, err := r.retire(op, needsRaft)
	if old == nil {
		return err
	}
	defer r.ending.Done()
	if err := r.restart(old); err != nil {
		return fmt.Errorf("%s: %w", op, err)
	}
	return nil
}

// retire takes the orderer away, if it is to be replaced: the replica takes no proposals from here on. The caller ends
// it, and calls ending.Done when it has started another.
func (r *Replica) retire(op string, needsRaft bool) (orderer, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if s := r.State(); s >= Failed || r.orderer == nil {
		return nil, r.refusal(op, s)
	}
	old := r.orderer
	if _, alone := old.(*soleVoter); alone != needsRaft {
		return nil, nil // it is as it should be
	}
	if !needsRaft && !group.IsAlone(old.configuration(), r.options.ID) {
		return nil, fmt.Errorf("%s: %w", op, ErrNotAlone)
	}
	r.needsRaft.Store(needsRaft)
	r.detachLocked()
	r.ending.Add(1)
	return old, nil
}
