package derive

import (
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/wasmill/wasmill/core/internal/transforms/statestore"
	"github.com/wasmill/wasmill/core/internal/transforms/streamtime"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/partition"
	"github.com/wasmill/wasmill/wasm/pipeline"
	"github.com/wasmill/wasmill/wasm/state"
)

// State is exact because a replay from a checkpoint repeats the same changes and outputs, and each output skips what it
// has. A save makes three things durable, in this order:
//
//	the outputs  →  the changes with their position, in one changelog entry  →  the position in the source
//
// A task therefore resumes at the position of the last checkpoint, under the plan that is saved in the source.

// Each checkpoint looks for expired values among sweepFactor stored entries per change, and sweepLeast more.
const sweepFactor, sweepLeast = 2, 100

// idleAfter is how long a source must be without records before the position is saved early.
const idleAfter = 50 * time.Millisecond

// saveInterval grows with the number of changed keys, because most keys of windows and joins change again or disappear
// within seconds. table may be nil.
func saveInterval(table *state.Table) time.Duration {
	const changesPerStep, mostSteps = 2000, 5
	if table == nil {
		return saveEvery
	}
	return saveEvery * time.Duration(min(1+table.Changed()/changesPerStep, mostSteps))
}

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

func (t *task) stateful() bool { return len(t.pipeline.StateNames()) > 0 }

// keepsState stays true when a new version has no stateful stage, so that the checkpoint keeps up with the position.
func (t *task) keepsState() bool {
	if (handover{t}).follows(t.meta.Version) {
		return handover{t}.inherits()
	}
	orders := t.meta.IsTail() && t.pipeline.Partitioning().Orders
	return t.State != nil && (t.stateful() || orders || t.State.Changelogs.Exists(t.meta.StateID()))
}

func (t *task) createChangelog(ctx context.Context) error {
	if !t.keepsState() || !t.source.Leads() {
		return nil
	}
	if err := t.State.Changelogs.Create(ctx, t.meta, t.number); err != nil {
		return fmt.Errorf("create the changelog of the state: %w", err)
	}
	return nil
}

// openState fences earlier leaders at the changelog and loads the last checkpoint. It returns the checkpoint's position,
// or -1 if there is none.
func (t *task) openState(ctx context.Context) (position int64, err error) {
	if t.table = nil; !t.keepsState() {
		return -1, nil
	}
	t.resumed = false // nothing can be saved without the state
	log, fetch, err := t.State.Changelogs.Open(t.meta.StateID(), t.number)
	if err != nil {
		return 0, fmt.Errorf("open the changelog of the state: %w", err)
	}
	last, found, err := t.claim(ctx, log)
	if err == nil && found {
		err = log.Sync(ctx) // its writer may have ended before that
	}
	lane := ""
	if err == nil && found {
		lane, err = t.book.restore(last.Plan)
	}
	if err == nil && lane != "" {
		t.lane.Lane, err = streamtime.DecodeLane(lane)
	}
	given, from := false, last
	if err == nil && found {
		given, err = handover{t}.given(ctx, log)
	} else if err == nil {
		last.Next = -1
		from, err = handover{t}.await(ctx, log)
	}
	if err != nil {
		return 0, fmt.Errorf("find the last checkpoint of the state: %w", err)
	}
	if given {
		t.local.drop()
		return last.Next, nil
	}
	local := t.local.Load()
	if local == nil || local.Position != last.Next {
		t.local.drop()
		if local, err = t.loadState(ctx, log, fetch, from); err != nil {
			return 0, fmt.Errorf("load the state: %w", err)
		}
		local.Position = last.Next
		t.local.Store(local)
	}
	t.table = state.NewTable(local.copy, local.Usage)
	return last.Next, nil
}

func (t *task) loadState(
	ctx context.Context, log Destination, fetch statestore.Fetch, from partition.Position,
) (*checkpoint, error) {
	began, position := time.Now(), from.Next
	c, err := t.State.Store.NewCopy()
	if err != nil {
		return nil, err
	}
	marker, err := c.Load(ctx, fetch, position)
	if err == nil && marker.Position > position {
		// Either a recovery has moved the position back to the end of a source that lost records, whose effects the
		// state keeps as the outputs do, or a later leader has written a checkpoint.
		var now partition.Position
		if now, _, err = log.Position(ctx, from.Origin); err == nil && now.Next != position {
			err = fmt.Errorf("another task wrote the checkpoint of source offset %d", now.Next)
		}
		marker.Position = position
	}
	if err != nil {
		c.Drop()
		return nil, err
	}
	if position >= 0 {
		t.logger.Info("state loaded", "bytes", marker.Usage.Bytes, "took", time.Since(began).Round(time.Millisecond))
	}
	return &checkpoint{copy: c, Marker: marker}, nil
}

// resumeState returns the source offset at which to resume. The checkpoint is ahead of the saved position after a crash
// between the two writes. It is behind if the changelog was restored from an older copy; the replay then rebuilds the
// state.
func (t *task) resumeState(ctx context.Context, saved partition.Position, version uint64) (int64, error) {
	if (handover{t}).follows(version) {
		t.dropState()
		return saved.Next, nil
	}
	position, err := t.openState(ctx)
	switch {
	case err != nil || position >= 0:
		return position, err
	case t.stateful() && saved.Plan != "" && version == t.meta.Version:
		t.table = nil
		return 0, errStateLost
	}
	return saved.Next, nil
}

// checkpoint writes the changes of the state up to the source offset next. The outputs must be durable.
func (t *task) checkpoint(ctx context.Context, next int64) error {
	if t.table == nil {
		return nil
	}
	local := t.local.Load()
	if next <= local.Position {
		return nil
	}
	t.table.Sweep(sweepLeast+sweepFactor*t.table.Changed(), t.table.Held()+state.CheckpointBytes)
	t.table.Commit()
	if err := t.table.Err(); err != nil {
		return err
	}
	data, changes, err := local.copy.Checkpoint(t.table, next, time.Now())
	if err == nil {
		err = t.appendCheckpoint(ctx, data, next)
	}
	if err != nil {
		return fmt.Errorf("write a checkpoint of the state: %w", err)
	}
	if err := t.local.apply(context.WithoutCancel(ctx), changes, statestore.Marker{Position: next, Usage: t.table.Usage()}); err != nil {
		t.dropState()
		return err
	}
	t.table.Checkpointed()
	if err := local.copy.RefreshFilter(ctx, t.table.Usage().Keys); err != nil {
		t.dropState()
		return err
	}
	return nil
}

func (t *task) appendCheckpoint(ctx context.Context, data []byte, next int64) error {
	log, _, err := t.State.Changelogs.Open(t.meta.StateID(), t.number)
	if err != nil {
		return err
	}
	position := partition.OffsetPosition(t.origin, next)
	// A crash can keep the source from getting the lane, and the records are not read again.
	position.Plan = t.book.prefix(t.Loader.Image()) + t.lane.Encode()
	done, err := log.Append(ctx, partition.Append{Data: data, Positions: []partition.Position{position}, Fence: t.fence, Guard: t.guard})
	if err == nil && done.Duplicate {
		err = errors.New("an earlier attempt wrote a checkpoint; loading it")
	}
	if err != nil {
		return err
	}
	return log.Sync(ctx)
}

// moreArrives waits briefly for records if the position would be saved now. A task that keeps up with a busy source
// would otherwise sync its position, and a checkpoint with most changes in it, each time it reaches the end.
func (t *task) moreArrives(ctx context.Context) bool {
	next := t.next.Load()
	if t.table != nil && t.table.Changed() == 0 || next <= t.saved {
		return false
	}
	select {
	case <-t.source.Advanced(next):
		return t.hasRecords(next)
	case <-time.After(idleAfter):
	case <-ctx.Done():
	}
	return false
}

// dropState discards the local copy. Nothing can be saved before the task has resumed.
func (t *task) dropState() {
	if t.table != nil {
		t.table, t.resumed = nil, false
	}
	t.local.drop()
}

// releaseState frees, after a failure, a copy that is unreadable or no longer needed here.
func (t *task) releaseState() {
	if t.table != nil && t.table.Err() != nil || !t.source.Leads() {
		t.dropState()
	}
}

func (t *task) stateFull() bool { return t.table != nil && t.table.Full() }

// withState returns the context for the stretch's runs, and a function that keeps or reverts their changes.
func (s *stretch) withState(ctx context.Context) (_ context.Context, end func(keep bool)) {
	if s.table == nil {
		return ctx, func(bool) {}
	}
	s.state, s.stateBefore = &pipeline.State{Table: s.table, Begin: s.begin, End: s.end, Held: s.plan.Held}, s.table.Usage().Bytes
	s.state.NoOffers = s.finishing() // transform.Outputs.Check then remembers what it has refused
	table, local := s.table, s.local.Load().copy
	table.SetLimit(int(local.Share()))
	return pipeline.WithState(ctx, s.state), func(keep bool) {
		if !keep {
			table.Rollback(0)
		}
		table.Commit()
		local.NoteTable(table.Held())
	}
}

// checkQuota fails a stretch that grows the state beyond the limit. A stretch that may be written in part is exempt.
func (s *stretch) checkQuota() error {
	t, before := s.task, s.stateBefore
	if t.table == nil || t.finishing() || t.table.Usage().Bytes <= max(before, t.State.MaxBytes) {
		return nil
	}
	for range 2 { // the first pass starts in the middle
		t.table.Sweep(math.MaxInt, t.table.Held()+2*state.CheckpointBytes)
	}
	if now := t.table.Usage().Bytes; t.table.Err() == nil && now > max(before, t.State.MaxBytes) {
		return &quotaError{bytes: now, limit: t.State.MaxBytes}
	}
	return t.table.Err()
}
