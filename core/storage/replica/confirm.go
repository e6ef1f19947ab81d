package replica

import (
	"context"
	"errors"
	"time"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/task/backoff"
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

// ReadBarrier is Confirm, and also waits until the state machine has every entry that was committed before the call. A read
// then includes what any follower has shown; a follower can apply an entry before the leader has.
func (r *Replica) ReadBarrier(ctx context.Context, op string) error {
	l, err := r.Lead(op)
	if err == nil {
		err = r.confirm(op, l)
	}
	if err != nil {
		return err
	}
	for last, polls := r.lastCommittedCommand(), backoff.New(time.Millisecond, shortestLook); r.applied.Load() < last; {
		if now, err := r.Lead(op); err != nil || now != l {
			return r.Error(op, errStale)
		}
		if !polls.Wait(ctx.Done()) {
			return errcode.New(errcode.NotLeaderOrFollower, "%s: the leader has not applied all committed entries yet; retry: %w", op, ctx.Err())
		}
	}
	return nil
}

// lastCommittedCommand returns the index of the last committed command, or 0 if it is known to be applied. Raft does not pass its
// own entries to the state machine, so the commit index may never be reached. A ready leader has applied all earlier terms.
func (r *Replica) lastCommittedCommand() uint64 {
	running := r.raft.Load()
	if running == nil {
		return 0
	}
	var entry raft.Log
	for index := running.CommitIndex(); index > r.applied.Load(); index-- {
		if r.stores.Log.GetLog(index, &entry) != nil || entry.Term != running.CurrentTerm() { // a snapshot includes a removed entry
			break
		}
		if entry.Type == raft.LogCommand {
			return index
		}
	}
	return 0
}
