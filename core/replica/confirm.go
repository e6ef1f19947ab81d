package replica

import (
	"errors"

	"github.com/hashicorp/raft"
)

// Confirm returns nil if this server leads the group and a majority has said so since the call. The state machine has
// every entry then that was answered for before, by whatever server. Op names the operation, for the error, which is an
// *errcode.Error; NOT_LEADER_OR_FOLLOWER if another one leads, or no majority answers.
func (r *Replica) Confirm(op string) error {
	l, err := r.Lead(op)
	if err != nil {
		return err
	}
	return r.confirm(op, l)
}

// confirm is Confirm for a leadership: under a later one the state machine may not have caught up yet.
func (r *Replica) confirm(op string, l Leadership) error {
	g, leave, err := r.enterRaft(op)
	if errors.Is(err, ErrAlone) {
		return nil
	}
	if err != nil {
		return err
	}
	defer leave()
	if err := g.Confirm(); err != nil {
		return r.Error(op, errors.Join(raft.ErrNotLeader, err))
	}
	if now, err := r.Lead(op); err != nil || now != l {
		return r.Error(op, errStale)
	}
	return nil
}
