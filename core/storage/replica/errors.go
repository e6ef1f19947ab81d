package replica

import (
	"errors"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/raftstore/group"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

// retryMs is after how many milliseconds a refused request may be retried.
const retryMs = 1000

// electedRetryMs is the same at a new leader, which is ready after one commit.
const electedRetryMs = 50

// Error translates an error of Raft or of the log to a code. Op names the operation that failed. If the
// replica has failed, the result is its failure; else it wraps err.
func (r *Replica) Error(op string, err error) *errcode.Error {
	if failure := r.Failure(); failure != nil {
		return failure
	}
	switch {
	case vfs.IsFull(err):
		return errcode.New(errcode.DiskFull, "%s: the disk is full; reads continue, free space and retry: %w", op, err).
			With("retry_after_ms", retryMs)
	case errors.Is(err, raft.ErrNotLeader), errors.Is(err, raft.ErrLeadershipTransferInProgress), errors.Is(err, errStale),
		errors.Is(err, errNoMajority), errors.Is(err, group.ErrDiverged):
		return errcode.New(errcode.NotLeaderOrFollower, "%s: this broker is not the group's leader; retry: %w", op, err)
	case errors.Is(err, raft.ErrLeadershipLost):
		return errcode.New(errcode.RequestTimedOut, "%s: leadership was lost during the request; it may still take effect: %w", op, err)
	case errors.Is(err, raft.ErrEnqueueTimeout):
		return overloaded(op, err)
	case errors.Is(err, raft.ErrRaftShutdown):
		return errcode.New(errcode.ShuttingDown, "%s: the broker is shutting down; retry in a moment: %w", op, err)
	}
	return errcode.New(errcode.StorageFailed, "%s: the storage failed; check the disk and restart the broker: %w", op, err)
}

// errFull says that maxPending proposals are not answered.
var errFull = errors.New("too many proposals are waiting for the disk")

func overloaded(op string, err error) *errcode.Error {
	return errcode.New(errcode.Overloaded, "%s: slow down and retry: %w", op, err).With("retry_after_ms", retryMs)
}

// refusal is why nothing is admitted in a state.
func (r *Replica) refusal(op string, s State) *errcode.Error {
	switch s {
	case Failed:
		return r.Failure()
	case Closing, Closed:
		return r.Error(op, raft.ErrRaftShutdown)
	case CatchingUp:
		return errcode.New(errcode.NotLeaderOrFollower,
			"%s: this broker was just elected and is still applying its log; retry", op).With("retry_after_ms", electedRetryMs)
	}
	return r.Error(op, raft.ErrNotLeader)
}
