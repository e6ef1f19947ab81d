package derive

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"sort"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/internal/schema/serde"
	"github.com/wasmill/wasmill/core/internal/transforms/account"
	"github.com/wasmill/wasmill/core/internal/transforms/answers"
	"github.com/wasmill/wasmill/core/internal/transforms/barrier"
	"github.com/wasmill/wasmill/core/internal/transforms/shuffle"
	"github.com/wasmill/wasmill/core/partition"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/transform"
	"github.com/wasmill/wasmill/wasm/abi"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// stretch is one attempt to derive a part of the source, by the task's plan.
type stretch struct {
	*task
	through *transform.Pipeline // of the plan's version
	topics  *transform.Planned
	outputs *transform.Outputs
	output  transform.Topic  // where records go that no action routes elsewhere
	begin   int64            // source offset
	end     int64            // source offset that it does not go beyond
	source  []record.Record  // what is in the pipeline
	follows map[string]bool  // by topic that a module routed to: whether a derivation reads it
	failed  error            // the first failure to read an output partition's position
	barrier barrier.Barrier  // of the failures to read a position
	tally   account.Tally    // of the records that it has taken
	paused  *pausedError     // the record before which it ends; nil for none
	reaches laneState        // the task's lane after it
	answers answers.Recorder // of lookup tables
	keys    keyHistory       // of the partition, including the records that it has run
	future  futureCheck

	appendTime bool // the batch at hand has LogAppendTime
	fed        bool // see isFed

	loss        loss
	substitutes bool // through is a later version than the plan's; see rederive

	wrappedKey []byte             // in a head: memory for the key of the record at hand
	envelopes  []shuffle.Envelope // in a tail: of the batch at hand
	partStart  int                // index in envelopes of source[0]
	parts      account.Partial    // in a tail: of the split record whose last part is still to come
	discards   map[int]bool       // in a step: the indexes in source of the records that count as discarded

	state       *pipeline.State   // nil if the derivation keeps none
	stateBefore int64             // its size at begin
	compared    map[string][]byte // of the batch at hand; see pipeline.State.Keys
}

// newStretch begins an attempt with a pipeline. One that repeats an earlier attempt uses only the topics of the plan.
func (t *task) newStretch(ctx context.Context, through *transform.Pipeline, repeats bool) (_ *stretch, err error) {
	s := &stretch{
		task: t, begin: t.next.Load(), end: math.MaxInt64, through: through, follows: map[string]bool{}, reaches: t.lane,
		topics: transform.NewPlanned(stepTopics{t}, through, t.plan, repeats), parts: t.book.openParts(), keys: t.book.keyHistory(),
		future: futureCheck{task: t},
	}
	if repeats {
		s.repeat()
	}
	s.outputs = transform.NewOutputs(s.topics, func(to transform.Topic) transform.PartitionerOptions {
		return transform.PartitionerOptions{Sticky: true, Origin: int64(t.number), Skip: s.skip(ctx, to), Pooled: true}
	})
	s.output, err = s.outputs.Topic(through.Partitioning().Output) // first, as there must be room for it in the plan
	return s, err
}

// derive runs one stretch of the source, writes what it becomes, and returns where it ended.
func (t *task) derive(ctx context.Context, f partition.Fetched) (next int64, err error) {
	if err := t.backpressure.await(ctx, t); err != nil {
		return 0, err
	}
	if t.guard != nil {
		if err := t.guard.Check(); err != nil {
			return 0, err // the appends would be refused
		}
	}
	if ok, err := t.strays.begin(ctx); !ok {
		return t.next.Load(), err
	}
	through, err := t.pipelineOf(ctx)
	if err == nil {
		through, err = t.shuffle.pipelineFor(ctx, through, f)
	}
	if err != nil {
		return 0, err
	}
	s, err := t.newStretch(ctx, through, t.finishing())
	if err != nil {
		return 0, err
	}
	next, err = s.complete(ctx, f)
	if stray, found := errors.AsType[strayError](err); found {
		return s.begin, t.strays.note(ctx, stray.NoteStrays)
	}
	if s.pausedAtOnce() && t.finishing() {
		return rederive(ctx, s, f)
	}
	return next, err
}

// pausedAtOnce reports whether a stage with on_error=pause has stopped at the stretch's first record.
func (s *stretch) pausedAtOnce() bool { return s.paused != nil && s.paused.offset == s.begin }

// complete runs the stretch and writes its outputs.
func (s *stretch) complete(ctx context.Context, f partition.Fetched) (next int64, err error) {
	t := s.task
	if ctx, err = s.withTables(ctx); err != nil {
		return 0, err
	}
	if t.finishing() && !s.substitutes { // no other version may take over these records, so they must not wait for one
		ctx = serde.InRepetition(ctx)
	}
	ctx, endState := s.withState(ctx)
	defer func() { endState(err == nil) }()
	if next, err = s.run(ctx, f); err == nil && s.pausedAtOnce() {
		return 0, s.paused
	}
	if err == nil {
		err = s.checkQuota()
	}
	if err != nil {
		return 0, fmt.Errorf("derive from %s: %w", t.source.Name(), err)
	}
	outputs, err := s.outputs.Finish()
	if err != nil {
		return 0, err
	}
	s.topics.SortRoutesFirst(outputs, s.output.Name)
	outputs = s.withMark(ctx, slices.DeleteFunc(outputs, func(o transform.Output) bool { return o.Deleted }), next)
	plan := s.topics.Plan() // it may have got new topics
	if plan.Held, err = s.mustRepeatHeld(plan.Held); err != nil {
		return 0, err
	}
	if s.state != nil && plan.Encode() != t.planned {
		// The plan is saved with the position before the stretch, and so is the state. The stretch is then repeated.
		endState(false)
		return s.begin, t.change(ctx, plan)
	}
	if err := t.change(ctx, plan); err != nil {
		return 0, err
	}
	if err := t.ticker.graph.noteRoutes(ctx, t, outputs); err != nil {
		return 0, err
	}
	if err := s.storeAnswers(ctx, next); err != nil {
		return 0, fmt.Errorf("store the answers of lookup tables: %w", err)
	}
	// A stretch that is begun is finished: another version of the derivation might send what is missing to
	// partitions that have theirs already, and take it for written.
	if err := s.write(context.WithoutCancel(ctx), outputs, next); err != nil {
		return 0, err
	}
	s.outputs.Release()
	t.count(s.tally, s.loss)
	t.book.setOpenParts(s.parts)
	t.book.noteKeys(s.keys.before(next))
	t.lane = s.reaches
	return next, nil
}

// run takes batches through the pipeline until all are done, or the stretch has become large. It returns the
// source offset behind them.
func (s *stretch) run(ctx context.Context, f partition.Fetched) (next int64, err error) {
	x := transform.GetTransformer()
	defer transform.PutTransformer(x)
	for batch, err := range record.All(f.Batches) {
		if err != nil {
			return 0, err
		}
		if s.future.before(batch); batch.IsControl() {
			next, err = s.applyTick(ctx, x, batch)
		} else {
			next, err = s.transform(ctx, x, batch)
		}
		if err != nil {
			return 0, err
		}
		s.future.after(batch)
		if next < batch.NextOffset() || next == s.end || s.large() {
			return next, nil
		}
	}
	return min(f.Next, s.end), nil
}

// large reports that the stretch must end.
func (s *stretch) large() bool {
	return s.outputs.Bytes() > maxStretchOutput || s.answers.Full() || s.state != nil && s.table.Uncommitted() && s.stateFull()
}

// skip leaves out the records that a partition of an output has already. Nobody but this task moves the
// position, so it is read once for a stretch. A partition whose position cannot be read gets nothing, and the
// stretch fails in the end.
func (s *stretch) skip(ctx context.Context, to transform.Topic) func(number int32, index int) (bool, error) {
	reached := map[int32]int64{}
	last, next := int32(-1), int64(0) // most records go where the previous one did
	const unreachable = int64(1<<63 - 1)
	return func(number int32, sourceOffset int) (bool, error) {
		if number == last {
			return int64(sourceOffset) < next, nil
		}
		last = number
		var known bool
		if next, known = reached[number]; !known {
			var err error
			if next, err = s.reached(ctx, to, number); err != nil {
				s.fail(fmt.Errorf("derive into %q: %w", to.Name, err))
				s.barrier.Note(s.topics.IsFallback(to.Name, s.output.Name), err)
				next = unreachable
			}
			reached[number] = next
		}
		return int64(sourceOffset) < next, nil
	}
}

// reached is the source offset up to which a partition of an output has everything. One that has less than was written
// there must not get what follows: that would hide what it has lost.
func (s *stretch) reached(ctx context.Context, to transform.Topic, number int32) (int64, error) {
	p, err := s.askPosition(ctx, to, number, s.look)
	if errcode.Is(err, errcode.UnknownTopicOrPartition) {
		return 0, nil // the append fails, and ends the attempt
	}
	if err == nil && p.Next < s.written[partitionOf(to, number)].next {
		err = errBehind
	}
	if err == nil && p.Next > s.saved {
		s.written.note(to, number, p.Next)
	}
	return p.Next, err
}

func (s *stretch) fail(err error) {
	if s.failed == nil {
		s.failed = err
	}
}

// transform runs one batch, part by part, and sorts its results by destination. It returns the source offset behind the
// last record whose results it took: less than the batch's end when the stretch has become large, or the rest goes to more
// topics than fit into a plan.
func (s *stretch) transform(ctx context.Context, x *transform.Transformer, batch record.Batch) (next int64, err error) {
	if err := x.Decode(ctx, s.Budget, batch); err != nil {
		return 0, err
	}
	defer x.Release()
	if s.meta.IsTail() {
		if ok, err := (tail{s}).unwrap(x, batch); !ok {
			return batch.BaseOffset(), err
		}
	}
	found, err := keySchemas{s}.unify(ctx, x.All(), batch)
	if err != nil {
		return 0, err
	} else if found == nil && !batch.IsControl() { // the key of a tick belongs to no group
		found = s.strays.find(x.All(), batch.BaseOffset())
	}
	if found != nil && batch.BaseOffset() > s.begin {
		return batch.BaseOffset(), nil
	} else if found != nil {
		return 0, strayError{*found}
	}
	s.outputs.SetCodec(x.Codec())
	s.noteOrigin(batch)
	ctx = transform.WithInput(ctx, s.input())
	in := transform.Input{Topic: sourceOf(s.meta, s.input()), Partition: s.number, Place: abi.PlaceDerivation, Leave: s.leave}
	if s.through.Partitioning().Rekeys {
		in.Rekey = (&tombstoneCheck{stretch: s, ctx: ctx, base: batch.BaseOffset()}).check
	}
	skipped := skips{s, batch.BaseOffset()}
	if len(s.meta.Skips) > 0 {
		in.Waive = skipped.waive
	}
	behind := func() int64 { return min(batch.BaseOffset()+int64(x.Behind()), s.end) } // Run can shorten the part
	for !s.large() && x.Next() {
		if behind() > s.begin {
			s.source, s.partStart = x.Records(), x.Place(0)
			mark := 0
			if s.state != nil {
				mark = s.table.Mark()
			}
			if err := s.runPart(ctx, x, in, batch.BaseOffset()); err != nil {
				return 0, err
			}
			skipped.waiveRefused(&x.Result)
			if next, err = s.take(x, batch.BaseOffset(), behind()); next > s.begin {
				s.answers.Keep()
			}
			if err == nil && next < behind() && s.state != nil && len(s.through.StateNames()) > 0 { // the state must end before next
				s.table.Rollback(mark)
				s.state.End = next
				if err := s.runPart(ctx, x, in, batch.BaseOffset()); err != nil {
					return 0, err
				}
				return next, tail{s}.restoreOrder(&x.Result, batch.BaseOffset(), next)
			}
			if err != nil || next < behind() {
				return next, err
			}
		}
		if behind() == s.end {
			break
		}
	}
	return behind(), nil
}

// runPart runs the part at hand, which may become shorter. base is the offset of its batch.
func (s *stretch) runPart(ctx context.Context, x *transform.Transformer, in transform.Input, base int64) error {
	s.outputs.BeginRun()
	s.answers.BeginRun(func() int { return len(x.Records()) })
	switch err, by := x.Run(ctx, s.through, in), s.through.Partitioning(); {
	case err != nil:
		return err
	case by.Shuffles():
		return head{s}.assign(ctx, &x.Result)
	case by.BareTail:
		return tail{s}.checkOutput(ctx, &x.Result)
	default:
		return overtakeCheck{s.task}.find(ctx, s, &x.Result, base)
	}
}

// take adds the results of the part at hand, which ends before the source offset behind, of a batch that begins at base.
func (s *stretch) take(x *transform.Transformer, base, behind int64) (next int64, err error) {
	offsetOf := func(source int) int64 { return base + int64(s.source[source].OffsetDelta) }
	if next, err = s.useTopics(x.Result.Routed, offsetOf, s.pauseBefore(x.Result.Faults, offsetOf, behind)); err != nil {
		return 0, err
	}
	indexOf := func(offset int64) int {
		return sort.Search(len(s.source), func(source int) bool { return offsetOf(source) >= offset })
	}
	first, end := indexOf(s.begin), indexOf(next)
	s.noteLoss(&x.Result, first, end, offsetOf)
	if s.meta.Step != nil {
		s.discards = account.Discards(&x.Result)
	}
	if !s.ticks() {
		s.tally.AddResult(&x.Result, first, end)
		omitted, failed := tail{s}.dropOvertaken(&x.Result, first, end)
		err = errors.Join(failed, tail{s}.mergeParts(&x.Result, first, end, omitted))
	} else if first < end {
		s.tally.AddTimers(&x.Result)
	}
	s.observe(&x.Result, first, end)
	// In source order, because a stage may also route to the output.
	for own, routed := x.Result.Own, x.Result.Routed; len(own)+len(routed) > 0 && err == nil; {
		if len(routed) == 0 || len(own) > 0 && own[0].Source <= routed[0].Source {
			e, parts := &own[0], 1
			if !s.through.Partitioning().Shuffles() {
				err = s.add(s.output.Name, s.outputPartition(e), e, offsetOf(e.Source), next)
			} else if first <= e.Source && e.Source < end {
				for parts < len(own) && own[parts].Source == e.Source {
					parts++
				}
				before := head{s}.handOver(&x.Result, e.Source, len(routed) > 0 && routed[0].Source == e.Source)
				err = head{s}.forward(own[:parts], offsetOf(e.Source), before)
			}
			own = own[parts:]
		} else {
			err = s.add(routed[0].Topic, routed[0].Partition, &routed[0], offsetOf(routed[0].Source), next)
			routed = routed[1:]
		}
	}
	if err != nil {
		return 0, err
	}
	return next, nil
}

// useTopics takes the topics that records are routed to into the plan. It returns the source offset of the first record
// that needs one more than there is room for; behind when there is none.
func (s *stretch) useTopics(routed []pipeline.Emitted, offsetOf func(source int) int64, behind int64) (next int64, err error) {
	next = behind
	for _, e := range routed {
		at := offsetOf(e.Source)
		if at < s.begin || at >= next {
			continue
		}
		if !s.topics.Fits(e.Topic) {
			next = at
		} else if _, err := s.topics.Topic(e.Topic); err != nil {
			return 0, err
		}
	}
	return next, nil
}

// add takes a result of a record into the stretch, unless the record lies outside of it.
func (s *stretch) add(topicName string, number int32, e *pipeline.Emitted, sourceOffset, next int64) error {
	if sourceOffset < s.begin || sourceOffset >= next {
		return nil
	}
	return s.outputs.AddRef(topicName, number, e.Record, int(sourceOffset))
}
