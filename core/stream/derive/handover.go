package derive

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/wasmill/wasmill/core/storage/partition"
	"github.com/wasmill/wasmill/core/stream/derive/internal/step"
	"github.com/wasmill/wasmill/core/stream/transform"
)

// A handover passes the state of a partition from the head of a derivation that was repartitioned while it ran to the tail's
// partition of the same number; see metadata.Shuffle.Inherited. Both use the same changelog:
//
//	head: last checkpoint → mark in the changelog → plan of the new version
//	tail:                   sees the mark → loads the head's checkpoint → writes its own checkpoints
//
// A head that finds the mark no longer uses the state.

// maxHandoverWait is how long a tail waits for the mark before it reports that as an error.
const maxHandoverWait = time.Second

var (
	errNoHandover      = errors.New("waiting for the state from before the repartitioning; if this persists, replay the derivation")
	errUnknownHandover = errors.New("the derivation was repartitioned, but this broker does not know that yet; if this persists, replay it")
)

// inheritsState reports whether the state of a partition passes from the head to the tail.
func inheritsState(p *step.Partition) bool {
	s := p.Meta.Declared().Shuffle
	return s != nil && p.Number < s.Inherited
}

// leavesToTail reports whether a version of a head leaves the state to the tail.
func (c *checkpointer) leavesToTail(version uint64) bool {
	d := c.Meta.Declared()
	if c.Meta.IsTail() || d.Shuffle == nil || d.Shuffle.Inherited == 0 {
		return false
	}
	r := d.RetiredVersion(version)
	return r == nil || r.Shuffle != nil
}

func (c *checkpointer) hasMark(ctx context.Context, log Destination) (bool, error) {
	_, found, err := log.Position(ctx, step.HandoverOrigin(c.Meta.Declared().ID))
	return found, err
}

// hasHandedOver reports whether the task is a head that has written the mark.
func (c *checkpointer) hasHandedOver(ctx context.Context, log Destination) (bool, error) {
	if c.Meta.IsTail() {
		return false, nil
	}
	found, err := c.hasMark(ctx, log)
	if found && !inheritsState(&c.Partition) {
		return false, errUnknownHandover
	}
	return found, err
}

// handOver follows the checkpoint that precedes a plan. It does nothing unless that plan leaves the state to the tail.
func (c *checkpointer) handOver(ctx context.Context, plan transform.Plan) error {
	if !c.leavesToTail(plan.Version) || c.table == nil && c.leavesToTail(c.commit.Plan().Version) {
		return nil
	}
	log, _, err := c.options.Changelogs.Open(c.Meta.StateID(), c.Number)
	if err != nil {
		return err
	}
	mark := partition.OffsetPosition(step.HandoverOrigin(c.Meta.ID), 1)
	if _, err := log.Append(ctx, c.commit.Fenced(nil, mark)); err != nil {
		return err
	}
	c.table = nil
	c.local.drop()
	if err := log.Sync(ctx); err != nil {
		return err
	}
	c.time.ForgetOutputs()
	_, err = c.Source.Append(ctx, partition.Append{Positions: []partition.Position{c.time.Position()}})
	return err
}

// inherited returns the checkpoint from which a task without one of its own starts: the last one of its backfill or, in a tail,
// of the head. Its Next is -1 if there is none.
func (c *checkpointer) inherited(ctx context.Context, log Destination) (partition.Position, error) {
	none := partition.OffsetPosition(c.Origin, -1)
	if !c.Meta.IsTail() && c.Meta.Backfill != nil {
		last, found, err := log.Position(ctx, step.BackfillOrigin(c.Meta.ID, c.Number))
		if found || err != nil {
			return last, err
		}
	}
	if !c.Meta.IsTail() || !inheritsState(&c.Partition) {
		return none, nil
	}
	for deadline := time.Now().Add(maxHandoverWait); time.Now().Before(deadline); {
		if found, err := c.hasMark(ctx, log); err != nil {
			return none, err
		} else if found {
			return c.lastOfHead(ctx, log)
		}
		select {
		case <-ctx.Done():
			return none, ctx.Err()
		case <-time.After(maxHandoverWait / 100):
		}
	}
	return none, errNoHandover
}

func (c *checkpointer) lastOfHead(ctx context.Context, log Destination) (partition.Position, error) {
	last, found, err := log.Position(ctx, step.Origin(c.Meta.Declared().ID, c.Number))
	if err == nil && !found {
		last, found, err = log.Position(ctx, step.BackfillOrigin(c.Meta.Declared().ID, c.Number))
	}
	if err == nil && !found {
		err = fmt.Errorf("take over the state: %w", errStateLost)
	}
	return last, err
}
