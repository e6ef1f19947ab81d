package derive

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/wasmill/wasmill/core/internal/transforms/streamtime"
	"github.com/wasmill/wasmill/core/partition"
	"github.com/wasmill/wasmill/core/transform"
)

// handover passes the state of a partition from the head of a derivation that was repartitioned while it ran to the tail's
// partition of the same number; see metadata.Shuffle.Inherited. Both use the same changelog:
//
//	head: last checkpoint → mark in the changelog → plan of the new version
//	tail:                   sees the mark → loads the head's checkpoint → writes its own checkpoints
//
// A head that finds the mark no longer uses the state.
type handover struct{ *task }

// maxHandoverWait is how long a tail waits for the mark before it reports that as an error.
const maxHandoverWait = time.Second

var (
	errNoHandover      = errors.New("waiting for the state from before the repartitioning; if this persists, replay the derivation")
	errUnknownHandover = errors.New("the derivation was repartitioned, but this broker does not know that yet; if this persists, replay it")
)

// inherits reports whether the state of the task's partition passes from the head to the tail.
func (h handover) inherits() bool {
	s := h.meta.Declared().Shuffle
	return s != nil && h.number < s.Inherited
}

// follows reports whether a version of a head leaves the state to the tail.
func (h handover) follows(version uint64) bool {
	d := h.meta.Declared()
	if h.meta.IsTail() || d.Shuffle == nil || d.Shuffle.Inherited == 0 {
		return false
	}
	r := d.RetiredVersion(version)
	return r == nil || r.Shuffle != nil
}

func (h handover) marked(ctx context.Context, log Destination) (bool, error) {
	_, found, err := log.Position(ctx, handoverOriginOf(h.meta.Declared().ID))
	return found, err
}

// given reports whether the task is a head that has written the mark.
func (h handover) given(ctx context.Context, log Destination) (bool, error) {
	if h.meta.IsTail() {
		return false, nil
	}
	found, err := h.marked(ctx, log)
	if found && !h.inherits() {
		return false, errUnknownHandover
	}
	return found, err
}

// give follows the checkpoint that precedes a plan. It does nothing unless that plan leaves the state to the tail.
func (h handover) give(ctx context.Context, plan transform.Plan) error {
	if !h.follows(plan.Version) || h.table == nil && h.follows(h.plan.Version) {
		return nil
	}
	log, _, err := h.State.Changelogs.Open(h.meta.StateID(), h.number)
	if err != nil {
		return err
	}
	mark := partition.OffsetPosition(handoverOriginOf(h.meta.ID), 1)
	if _, err := log.Append(ctx, partition.Append{Positions: []partition.Position{mark}, Fence: h.fence, Guard: h.guard}); err != nil {
		return err
	}
	h.table = nil
	h.local.drop()
	if err := log.Sync(ctx); err != nil {
		return err
	}
	// The timestamps of the stateful stages' outputs say nothing about the records that the head writes from now on.
	if h.lane.Shifted && len(h.meta.Stages) > 0 { // its own stages may have changed them
		h.lane.Source = streamtime.Unknown
	}
	h.lane.Output, h.lane.Shifted = streamtime.Unknown, false
	lane := partition.OffsetPosition(laneOriginOf(h.meta.ID, h.number), h.next.Load())
	lane.Plan = h.lane.Encode()
	_, err = h.source.Append(ctx, partition.Append{Positions: []partition.Position{lane}})
	return err
}

// await returns the checkpoint from which a task without one of its own starts. Its Next is -1 if there is none.
func (h handover) await(ctx context.Context, log Destination) (partition.Position, error) {
	none := partition.OffsetPosition(h.origin, -1)
	if !h.meta.IsTail() || !h.inherits() {
		return none, nil
	}
	for deadline := time.Now().Add(maxHandoverWait); time.Now().Before(deadline); {
		if found, err := h.marked(ctx, log); err != nil {
			return none, err
		} else if found {
			return h.lastOfHead(ctx, log)
		}
		select {
		case <-ctx.Done():
			return none, ctx.Err()
		case <-time.After(maxHandoverWait / 100):
		}
	}
	return none, errNoHandover
}

func (h handover) lastOfHead(ctx context.Context, log Destination) (partition.Position, error) {
	last, found, err := log.Position(ctx, originOf(h.meta.Declared().ID, h.number))
	if err == nil && !found {
		err = fmt.Errorf("take over the state: %w", errStateLost)
	}
	return last, err
}
