package controller

import (
	"context"
	"fmt"
	"time"

	"github.com/wasmill/wasmill/core/task/backoff"
)

const (
	snapshotPause = time.Second     // after a failure
	usualFailure  = 3 * time.Second // for how long failures need nobody's attention
)

// runSnapshots takes a snapshot whenever enough was applied since the last one.
func (c *Controller) runSnapshots() {
	var failingSince time.Time
	for {
		select {
		case <-c.life.Done():
			return
		case <-c.machine.due:
		}
		err := c.replica.Snapshot()
		if err == nil {
			index, _, _ := c.snapshots.Newest()
			c.machine.snapshotted.Store(index)
			err = c.trimLog()
		}
		if err != nil && c.life.Err() == nil {
			// One that meets a change of the group's members, or of its leader, succeeds a moment later.
			if failingSince.IsZero() {
				failingSince = time.Now()
			} else if time.Since(failingSince) >= usualFailure {
				c.options.Logger.Error("metadata snapshot failed; the log keeps growing until one succeeds", "error", err)
			}
			c.machine.remind(snapshotPause)
			continue
		}
		failingSince = time.Time{}
	}
}

// AwaitSnapshot waits until a snapshot has the current image, so that a restart has it without a quorum.
func (c *Controller) AwaitSnapshot(ctx context.Context) error {
	applied := c.machine.applied.Load()
	for delays := backoff.New(time.Millisecond, 100*time.Millisecond); c.machine.snapshotted.Load() < applied; {
		notify(c.machine.due)
		if !delays.Wait(ctx.Done()) {
			return fmt.Errorf("wait for a snapshot of the metadata: %w", ctx.Err())
		}
	}
	return nil
}

// trimLog drops log entries that no snapshot needs. Raft does not: its groups keep their logs.
// SnapshotEvery entries stay for replicas that are a little behind, and the last one always does.
func (c *Controller) trimLog() error {
	oldest, _, ok := c.snapshots.Oldest()
	if !ok {
		return nil
	}
	first, err := c.log.FirstIndex()
	if err != nil {
		return fmt.Errorf("trim metadata log: %w", err)
	}
	last, err := c.log.LastIndex()
	if err != nil {
		return fmt.Errorf("trim metadata log: %w", err)
	}
	if last <= c.options.SnapshotEvery {
		return nil
	}
	cut := min(oldest, last-c.options.SnapshotEvery)
	if first == 0 || cut < first {
		return nil
	}
	if err := c.log.DeleteRange(first, cut); err != nil {
		return fmt.Errorf("trim metadata log to %d: %w", cut, err)
	}
	return nil
}
