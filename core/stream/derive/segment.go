package derive

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/schema/serde"
	"github.com/wasmill/wasmill/core/storage/partition"
	"github.com/wasmill/wasmill/core/stream/account"
	"github.com/wasmill/wasmill/core/stream/answers"
	"github.com/wasmill/wasmill/core/stream/derive/internal/commit"
	"github.com/wasmill/wasmill/core/stream/derive/internal/eventtime"
	"github.com/wasmill/wasmill/core/stream/rows"
	"github.com/wasmill/wasmill/core/stream/shuffle"
	"github.com/wasmill/wasmill/core/stream/transform"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// maxSegmentOutput ends a segment early, because compressed records may grow a thousandfold.
const maxSegmentOutput = 8 << 20

// segment is one attempt to transform and write a range of source records.
type segment struct {
	*commit.Segment
	task        *task
	pipeline    *transform.Pipeline // usually of the plan's version
	substitutes bool                // pipeline is a later version than the plan's; see rederive
	output      output
	follows     map[string]bool // by topic that a module routed to: whether a derivation reads it
	tables      map[string]bool // by topic that has got a total without a key: whether it is compacted

	// Its results, apart from the records:
	time    eventtime.Segment
	state   *pipeline.State // nil if the derivation keeps none
	rows    rows.Position
	answers answers.Recorder
	tally   account.Tally
	loss    loss
	keys    keyHistory      // of the partition, including the records that it has run
	parts   account.Partial // in a tail: of the split record whose last part is still to come
	paused  *pausedError    // the record before which it ends; nil for none

	// The batch at hand:
	base      int64              // its offset
	envelopes []shuffle.Envelope // of its records, in a tail
	compared  map[string][]byte  // see pipeline.State.Keys

	// The part of that batch that is in the pipeline:
	source    []record.Record
	partStart int          // the index of source[0] in the batch
	discards  map[int]bool // in a head or tail: the indexes in source of the records that count as discarded
}

// derive transforms and writes one segment of a fetch. It returns the source offset after the segment, which is at most stop.
func (t *task) derive(ctx context.Context, f partition.Fetched, stop int64) (next int64, err error) {
	if t.Guard != nil {
		if err := t.Guard.Check(); err != nil {
			return 0, err // the appends would be refused
		}
	}
	if ok, err := t.groups.Check(ctx); !ok {
		return t.commit.Next(), err
	}
	through, err := t.commit.PlannedPipeline(ctx)
	if err == nil {
		through, err = t.input.pipelineFor(ctx, through, f)
	}
	if err != nil {
		return 0, err
	}
	s, err := t.newSegment(ctx, through, t.commit.Repeating())
	if err != nil {
		return 0, err
	}
	s.End = min(s.End, stop)
	next, err = s.run(ctx, f)
	if misplaced, found := errors.AsType[misplacedError](err); found {
		return s.Begin, t.groups.Propose(ctx, misplaced.NoteStrays)
	}
	if s.pausedAtOnce() && t.commit.Repeating() {
		return t.rederive(ctx, s, f)
	}
	return next, err
}

func (t *task) newSegment(ctx context.Context, through *transform.Pipeline, repeats bool) (*segment, error) {
	writes, err := t.commit.NewSegment(ctx, through, repeats)
	if err != nil {
		return nil, err
	}
	return &segment{
		Segment: writes, task: t, pipeline: through, output: outputOf(through), follows: map[string]bool{},
		time: t.time.NewSegment(through), parts: t.counts.openParts(), keys: t.counts.keyHistory(),
	}, nil
}

// pausedAtOnce reports whether a stage with on_error=pause has stopped at the segment's first record.
func (s *segment) pausedAtOnce() bool { return s.paused != nil && s.paused.offset == s.Begin }

// run transforms the segment and writes its results. After a failure, the state is as before.
func (s *segment) run(ctx context.Context, f partition.Fetched) (next int64, err error) {
	t := s.task
	if ctx, err = s.withTables(ctx); err != nil {
		return 0, err
	}
	if t.commit.Repeating() && !s.substitutes { // no other version may take over these records, so they must not wait for one
		ctx = serde.InRepetition(ctx)
	}
	if step := s.pipeline.Rows(); step != nil && step.MayCombine {
		s.rows.Combines = s.EndAtPosition()
	}
	changes := t.state.begin(s.Segment)
	defer func() { changes.end(err == nil) }()
	if s.state = changes.state; s.state != nil {
		ctx = pipeline.WithState(ctx, s.state)
	}
	if s.pipeline.Rows() != nil {
		ctx = s.withRows(ctx)
	}
	if next, err = s.transform(ctx, f); err == nil && s.pausedAtOnce() {
		return 0, s.paused
	}
	if err == nil {
		err = t.state.checkQuota(changes)
	}
	if err != nil {
		return 0, fmt.Errorf("derive from %s: %w", t.Source.Name(), err)
	}
	outputs, err := s.Finish(ctx, next)
	if err != nil {
		return 0, err
	}
	plan, err := s.neededPlan()
	if err != nil {
		return 0, err
	}
	if s.state != nil && !t.commit.IsActive(plan) {
		// The plan is saved with the position before the segment, and so is the state. The segment is then repeated.
		changes.end(false)
		return s.Begin, t.changePlan(ctx, plan)
	}
	if err := t.changePlan(ctx, plan); err != nil {
		return 0, err
	}
	return next, s.write(ctx, outputs, next)
}

// withRows returns the context for the runs of stages that get rows.
func (s *segment) withRows(ctx context.Context) context.Context {
	s.rows.Replaced = s.isReplaced
	if source := s.task.SourceTopic(); s.pipeline.Partitioning().Shuffles() {
		s.rows.Partitions, s.rows.Sources = s.Output.Partitions, s.Plan.Sources
		s.rows.Generation = func(offset int64) int32 { return cmp.Or(source, &metadata.Topic{}).Generation(s.task.Number, offset) }
	}
	return rows.WithPosition(ctx, &s.rows)
}

// neededPlan returns the plan under which the results may be written. It has the topics that they go to.
//
// If a timestamp in the future has moved stream time, only ticks may do that from the segment on: they can depend on the
// clock, because they are stored. A linked topic takes no ticks, so the error then asks for a shuffle topic.
func (s *segment) neededPlan() (transform.Plan, error) {
	t, plan := s.task, s.Topics.Plan()
	switch {
	case plan.Held || !s.time.ReachedFuture() || t.commit.Repeating() || t.commit.Unverified() != nil || !s.pipeline.Partitioning().UsesTime:
	case !eventtime.IsLinked(t.Image(), t.Meta.Topic):
		plan.Held = true
	case t.groups.mayRepartition():
		return plan, misplacedError{metadata.NoteStrays{Fed: true}}
	}
	return plan, nil
}

// write appends the results of the records before the source offset next, after what they depend on.
func (s *segment) write(ctx context.Context, outputs []transform.Output, next int64) error {
	t := s.task
	if err := t.noteRoutes(ctx, outputs); err != nil {
		return err
	}
	if err := s.storeAnswers(ctx, next); err != nil {
		return fmt.Errorf("store the answers of lookup tables: %w", err)
	}
	if err := s.Write(ctx, outputs, next); err != nil {
		return err
	}
	s.Outputs.Release()
	t.count(s.tally, s.loss)
	t.counts.setOpenParts(s.parts)
	t.counts.noteKeys(s.keys.before(next))
	s.time.Commit()
	return nil
}

// count adds records that the task has finished with to the stored account and to the broker's metrics. Discarded records are
// a problem only if some are lost, rather than skipped by a user.
func (t *task) count(finished account.Tally, lost loss) {
	t.counts.add(finished, t.Meta, lost)
	t.Pipeline.Count(finished)
}
