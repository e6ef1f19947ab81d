package replica

import (
	"errors"

	"github.com/wasmill/wasmill/raftstore/group"
)

// onFailed is the group's OnFailed.
func (r *Replica) onFailed(err error) {
	if !errors.Is(err, group.ErrDiverged) {
		r.Fail(err)
		return
	}
	r.logger.Warn("restarting Raft from its stored state", "error", err)
	r.restartIfDiverged()
}

// restartIfDiverged does not wait, so Raft's main goroutine may call it.
func (r *Replica) restartIfDiverged() {
	r.mu.Lock()
	defer r.mu.Unlock()
	old, ok := r.orderer.(raftOrderer)
	if !ok || r.State() >= Failed || !old.Diverged() {
		return
	}
	r.detachLocked()
	r.ending.Go(func() { _ = r.restart(old) }) // an error fails the replica
}

// detachLocked removes the orderer. The replica refuses proposals until restart has started the next one.
func (r *Replica) detachLocked() {
	r.orderer = nil
	r.caughtUp.Store(false)
	if r.State() != Follower {
		r.toLocked(Follower)
	}
}

// restart closes a detached orderer once its proposals have completed, and starts the next one.
func (r *Replica) restart(old orderer) error {
	r.work.Wait() // nothing is added while there is no orderer
	r.lastSnapshot(old)
	err := old.close()
	if err == nil {
		r.fsm.rewind()
		err = r.order()
	}
	if err != nil && r.State() < Closing { // a closing replica is not meant to start an orderer
		r.Fail(err)
	}
	return err
}
