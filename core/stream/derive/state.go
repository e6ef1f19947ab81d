package derive

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"time"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/storage/partition"
	"github.com/wasmill/wasmill/core/stream/derive/internal/commit"
	"github.com/wasmill/wasmill/core/stream/derive/internal/eventtime"
	"github.com/wasmill/wasmill/core/stream/derive/internal/step"
	"github.com/wasmill/wasmill/core/stream/statestore"
	"github.com/wasmill/wasmill/wasm/pipeline"
	"github.com/wasmill/wasmill/wasm/state"
)

// Each checkpoint looks for expired values among sweepFactor stored entries per change, and sweepLeast more.
const sweepFactor, sweepLeast = 2, 100

// Changelogs finds the partitions that store the state of derivations.
type Changelogs interface {
	// Exists reports whether a derivation has a changelog.
	Exists(id uint64) bool
	// Create makes sure that a derivation has a changelog with this partition.
	Create(ctx context.Context, d *metadata.Derivation, number int32) error
	// Open returns one partition, to write and to read.
	Open(id uint64, number int32) (Destination, statestore.Fetch, error)
}

// StateOptions provide state to derivations.
type StateOptions struct {
	Changelogs Changelogs
	Store      *statestore.Store
	MaxBytes   int64 // of the state of one derivation in one source partition
}

// quotaError pauses a derivation.
type quotaError struct{ bytes, limit int64 }

func (e *quotaError) Error() string {
	return fmt.Sprintf("the state would grow to %d bytes, over the limit of %d; raise --max-state-bytes and resume the "+
		"derivation, or replay it", e.bytes, e.limit)
}

var errStateLost = errors.New("the state is lost: the changelog has no checkpoint; rebuild it with 'wasmill derive replay'")

// checkpointer keeps the state of a task's stages, and writes its checkpoints to the changelog. State is exact because a replay
// from a checkpoint repeats the same changes and outputs, and each output skips what it has; see task.save.
type checkpointer struct {
	step.Partition
	options *StateOptions
	logger  *slog.Logger
	commit  *commit.Writer
	time    *eventtime.State // a checkpoint includes it, and the counts
	counts  *outcomeCounts
	local   *localState

	table      *state.Table // as of the task's position; nil if the derivation keeps no state
	leastBytes int64        // the smallest size of the state since mayAdvance last returned true
}

// keepsState stays true when a new version has no stateful stage, so that the checkpoint keeps up with the position.
func (c *checkpointer) keepsState() bool {
	if c.leavesToTail(c.Meta.Version) {
		return inheritsState(&c.Partition)
	}
	orders := c.Meta.IsTail() && c.Pipeline.Partitioning().Orders
	return c.options != nil && (c.Stateful() || c.Meta.OnRows() || orders || c.options.Changelogs.Exists(c.Meta.StateID()))
}

func (c *checkpointer) createChangelog(ctx context.Context) error {
	if !c.keepsState() || !c.Source.Leads() {
		return nil
	}
	if err := c.options.Changelogs.Create(ctx, c.Meta, c.Number); err != nil {
		return fmt.Errorf("create the changelog of the state: %w", err)
	}
	return nil
}

// open fences earlier leaders at the changelog and loads the last checkpoint. It returns the checkpoint's position,
// or -1 if there is none.
func (c *checkpointer) open(ctx context.Context) (position int64, err error) {
	if c.restore(); !c.keepsState() {
		return -1, nil
	}
	c.commit.SetResumed(false) // nothing can be saved without the state
	log, fetch, err := c.options.Changelogs.Open(c.Meta.StateID(), c.Number)
	if err != nil {
		return 0, fmt.Errorf("open the changelog of the state: %w", err)
	}
	last, found, err := log.Claim(ctx, c.commit.Fence(), c.Origin)
	if err == nil && found {
		err = log.Sync(ctx) // its writer may have ended before that
	}
	eventTime := ""
	if err == nil && found {
		eventTime, err = c.counts.restore(last.Plan)
	}
	if err == nil && eventTime != "" {
		err = c.time.Restore(eventTime)
	}
	given, from := false, last
	if err == nil && !found {
		last.Next = -1
		from, err = c.inherited(ctx, log)
	}
	if err == nil && from.Next >= 0 {
		given, err = c.hasHandedOver(ctx, log)
	}
	if err != nil {
		return 0, fmt.Errorf("find the last checkpoint of the state: %w", err)
	}
	if given {
		c.local.drop()
		return last.Next, nil
	}
	if l := c.local; l.table == nil || l.table.Err() != nil || l.position != last.Next {
		l.drop()
		if l.copy, l.table, err = c.load(ctx, log, fetch, from); err != nil {
			return 0, fmt.Errorf("load the state: %w", err)
		}
		l.position = last.Next
	}
	c.table = c.local.table
	return last.Next, nil
}

func (c *checkpointer) load(
	ctx context.Context, log Destination, fetch statestore.Fetch, from partition.Position,
) (*statestore.Copy, *state.Table, error) {
	began, position := time.Now(), from.Next
	loaded, err := c.options.Store.NewCopy()
	if err != nil {
		return nil, nil, err
	}
	table, reached, err := loaded.Load(ctx, fetch, position)
	if err == nil && reached > position {
		// Either a recovery has moved the position back to the end of a source that lost records, whose effects the
		// state keeps as the outputs do, or a later leader has written a checkpoint.
		var now partition.Position
		if now, _, err = log.Position(ctx, from.Origin); err == nil && now.Next != position {
			err = fmt.Errorf("another task wrote the checkpoint of source offset %d", now.Next)
		}
	}
	if err != nil {
		loaded.Drop()
		return nil, nil, err
	}
	if position >= 0 {
		c.logger.Info("state loaded", "bytes", table.Usage().Bytes, "took", time.Since(began).Round(time.Millisecond))
	}
	return loaded, table, nil
}

// resume returns the source offset at which to resume. The checkpoint is ahead of the saved position after a crash
// between the two writes. It is behind if the changelog was restored from an older copy; the replay then rebuilds the
// state.
func (c *checkpointer) resume(ctx context.Context, saved partition.Position, version uint64) (int64, error) {
	if c.leavesToTail(version) {
		c.drop()
		return saved.Next, nil
	}
	position, err := c.open(ctx)
	switch {
	case err != nil || position >= 0:
		return position, err
	case saved.Plan != "" && (c.Meta.OnRows() || c.Stateful() && version == c.Meta.Version):
		c.restore()
		return 0, errStateLost
	}
	return saved.Next, nil
}

// checkpoint writes the changes of the state up to the task's position. The outputs must be durable.
func (c *checkpointer) checkpoint(ctx context.Context) error {
	if !c.isAhead() {
		return nil
	}
	next := c.commit.Next()
	c.table.Sweep(sweepLeast+sweepFactor*c.table.Changed(), c.table.Held()+state.CheckpointBytes)
	c.table.Commit()
	if err := c.table.Err(); err != nil {
		return err
	}
	data, err := statestore.Checkpoint(c.table, next, time.Now())
	if err == nil {
		err = c.appendCheckpoint(ctx, data, next)
	}
	if err != nil {
		return fmt.Errorf("write a checkpoint of the state: %w", err)
	}
	c.local.copy.Fit(c.table) // a scan may have built an index
	c.table.Checkpointed()
	c.local.copy.Fit(c.table) // others may use what it has evicted
	if c.local.position, err = next, c.table.Err(); err == nil && !c.table.Complete() {
		err = c.local.copy.RefreshFilter(ctx, c.table.Usage().Keys)
	}
	if err != nil {
		c.drop()
	}
	return err
}

// isAhead reports whether the table may have changes since its checkpoint.
func (c *checkpointer) isAhead() bool { return c.table != nil && c.commit.Next() > c.local.position }

// isWanted reports whether ReadState waits for a checkpoint.
func (c *checkpointer) isWanted() bool { return c.local.readers.Load() > 0 && c.isAhead() }

// lend lets ReadState use the state during a call, unless it is ahead.
func (c *checkpointer) lend(call func()) {
	if !c.isAhead() {
		c.local.give()
		defer c.local.take()
	}
	call()
}

// restore returns the local state to its checkpoint. Nothing can be saved before the task has resumed.
func (c *checkpointer) restore() {
	if c.table != nil {
		c.table.Restore()
		c.table = nil
		c.commit.SetResumed(false)
	}
}

func (c *checkpointer) appendCheckpoint(ctx context.Context, data []byte, next int64) error {
	log, _, err := c.options.Changelogs.Open(c.Meta.StateID(), c.Number)
	if err != nil {
		return err
	}
	position := partition.OffsetPosition(c.Origin, next)
	// A crash can keep the source from getting these, and the records are not read again.
	position.Plan = c.counts.prefix(c.Image()) + c.time.Reached().Encode()
	done, err := log.Append(ctx, c.commit.Fenced(data, position))
	if err == nil && done.Duplicate {
		err = errors.New("an earlier attempt wrote a checkpoint; loading it")
	}
	if err != nil {
		return err
	}
	return log.Sync(ctx)
}

// drop discards the local copy. Nothing can be saved before the task has resumed.
func (c *checkpointer) drop() {
	if c.table != nil {
		c.table = nil
		c.commit.SetResumed(false)
	}
	c.local.drop()
}

// release follows a failure. It frees a state that is unreadable or no longer needed here, and makes any other fit to lend.
func (c *checkpointer) release() {
	if c.table != nil && c.table.Err() != nil || !c.Source.Leads() {
		c.drop()
	} else if c.isAhead() {
		c.restore()
	}
}

func (c *checkpointer) isFull() bool { return c.table != nil && c.table.Full() }

// mayAdvance reports whether stream time may advance without a tick now. That takes a checkpoint, so it is allowed only when
// one is due or the state has grown.
func (c *checkpointer) mayAdvance() bool {
	w := c.commit
	if !c.isAhead() || w.Repeating() || w.Unverified() != nil {
		return false // no checkpoint can precede the next results
	}
	size := c.table.Usage().Bytes
	c.leastBytes = min(c.leastBytes, size)
	if size-c.leastBytes < min(eventtime.WatchGrowth, c.options.MaxBytes/4) && time.Since(w.SavedAt()) < saveInterval(c.table) {
		return false
	}
	c.leastBytes = size
	return true
}

// stateChanges are the changes of state that a segment makes. The zero value is that of a task without state.
type stateChanges struct {
	state       *pipeline.State
	local       *statestore.Copy
	bytesBefore int64
}

// begin precedes the runs of a segment.
func (c *checkpointer) begin(s *commit.Segment) stateChanges {
	if c.table == nil {
		return stateChanges{}
	}
	run := &pipeline.State{Table: c.table, Begin: s.Begin, End: s.End, Held: s.Plan.Held}
	run.NoOffers = c.commit.Repeating() // transform.Outputs.Check then remembers what it has refused
	changes := stateChanges{state: run, local: c.local.copy, bytesBefore: c.table.Usage().Bytes}
	changes.local.Fit(c.table)
	return changes
}

// end keeps or reverts the changes.
func (s stateChanges) end(keep bool) {
	if s.state == nil {
		return
	}
	table := s.state.Table
	if !keep {
		table.Rollback(0)
	}
	table.Commit()
	s.local.Fit(table)
}

// checkQuota fails a segment that grows the state beyond the limit. A segment that may be written in part is exempt.
func (c *checkpointer) checkQuota(changes stateChanges) error {
	if c.table == nil || c.commit.Repeating() {
		return nil
	}
	limit := max(changes.bytesBefore, c.options.MaxBytes)
	if c.table.Usage().Bytes <= limit {
		return nil
	}
	for range 2 { // the first pass starts in the middle
		c.table.Sweep(math.MaxInt, c.table.Held()+2*state.CheckpointBytes)
	}
	if now := c.table.Usage().Bytes; c.table.Err() == nil && now > limit {
		return &quotaError{bytes: now, limit: c.options.MaxBytes}
	}
	return c.table.Err()
}
