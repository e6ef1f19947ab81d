package coordination

import (
	"context"

	"golang.org/x/sync/errgroup"

	"github.com/wasmill/wasmill/core/broker/internal/request"
	"github.com/wasmill/wasmill/core/coordinator"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/witness"
)

// A recovery can lose records that a group has committed, and new records then take their offsets. Kafka clients fetch
// without the coordinator, and many send no leader epoch. So each commit notes the cluster's last recovery, and an
// offset from before a recovery is reported no higher than the first record that was written after it.

// recovery returns the leader epoch at which the last recovery began all partitions, or 0.
func (svc *Groups) recovery() int32 { return int32(witness.Generation(svc.Meta.Image().ClusterID())) }

// NoteRecovery marks offsets that a Kafka client is about to commit.
func (svc *Groups) NoteRecovery(offsets []coordinator.Offset) {
	epoch := svc.recovery()
	for i := range offsets {
		offsets[i].Detail.Recovery = epoch
	}
}

// RewindLost lowers the committed offsets whose records were lost in the last recovery.
func (svc *Groups) RewindLost(ctx context.Context, offsets []coordinator.Offset) error {
	epoch := svc.recovery()
	ctx, cancel := context.WithTimeout(ctx, request.LookupWait)
	defer cancel()
	var all errgroup.Group
	all.SetLimit(request.AppendParallelism)
	for i := range offsets {
		if o := &offsets[i]; o.Detail.CommittedMS != 0 && o.Detail.Recovery < epoch {
			all.Go(func() error { return svc.rewindLost(ctx, o, epoch-1) })
		}
	}
	return all.Wait()
}

func (svc *Groups) rewindLost(ctx context.Context, o *coordinator.Offset, lastEpoch int32) error {
	valid, err := svc.validate(ctx, o.Topic, o.Number, lastEpoch, o.Offset)
	if err != nil {
		return errcode.New(errcode.CoordinatorNotAvailable,
			"cannot validate the offset in %s/%d after the recovery; retry: %w", o.Topic, o.Number, err)
	}
	if valid.Offset < o.Offset {
		o.Offset, o.Detail.LeaderEpoch = valid.Offset, -1
	}
	return nil
}
