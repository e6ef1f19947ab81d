package replica

import (
	"errors"

	"github.com/wasmill/wasmill/raftstore/group"
)

// restarter replaces a replica's orderer with one that is loaded from the stores. The state machine keeps its state.
type restarter struct{ r *Replica }

// onFailed is the group's OnFailed.
func (s restarter) onFailed(err error) {
	if !errors.Is(err, group.ErrDiverged) {
		s.r.Fail(err)
		return
	}
	s.r.logger.Warn("restarting Raft from its stored state", "error", err)
	s.restartIfDiverged()
}

// restartIfDiverged does not wait, so Raft's main goroutine may call it.
func (s restarter) restartIfDiverged() {
	r := s.r
	r.mu.Lock()
	defer r.mu.Unlock()
	old, ok := r.orderer.(raftOrderer)
	if !ok || r.State() >= Failed || !old.Diverged() {
		return
	}
	s.detachLocked()
	r.ending.Go(func() { _ = s.restart(old) }) // an error fails the replica
}

// detachLocked removes the orderer. The replica refuses proposals until restart has started the next one.
func (s restarter) detachLocked() {
	r := s.r
	r.orderer = nil
	r.caughtUp.Store(false)
	if r.State() != Follower {
		r.toLocked(Follower)
	}
}

// restart closes a detached orderer once its proposals have completed, and starts the next one.
func (s restarter) restart(old orderer) error {
	r := s.r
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
