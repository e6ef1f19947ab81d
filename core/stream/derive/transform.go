package derive

import (
	"context"
	"fmt"
	"sort"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/storage/partition"
	"github.com/wasmill/wasmill/core/stream/account"
	"github.com/wasmill/wasmill/core/stream/derive/internal/step"
	"github.com/wasmill/wasmill/core/stream/transform"
	"github.com/wasmill/wasmill/wasm/abi"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// transform runs records and ticks through the pipeline until the fetch ends or the segment is full. It returns the source
// offset after them.
func (s *segment) transform(ctx context.Context, f partition.Fetched) (next int64, err error) {
	x := transform.GetTransformer()
	defer transform.PutTransformer(x)
	for batch, err := range record.All(f.Batches) {
		if err != nil {
			return 0, err
		}
		s.time.BeforeBatch(batch)
		if batch.IsControl() {
			next, err = s.applyTick(ctx, x, batch)
		} else {
			next, err = s.applyBatch(ctx, x, batch)
		}
		if err != nil {
			return 0, err
		}
		s.time.AfterBatch(batch)
		if next < batch.NextOffset() || next == s.End || s.isFull() {
			return next, nil
		}
	}
	return min(f.Next, s.End), nil
}

func (s *segment) isFull() bool {
	return s.Outputs.Bytes() > maxSegmentOutput || s.answers.Full() || s.state != nil && s.state.Table.Uncommitted() && s.state.Table.Full()
}

// isStateful reports whether the segment's stages keep state. A tail may also have state for the order of its rows.
func (s *segment) isStateful() bool {
	return s.state != nil && (len(s.pipeline.StateNames()) > 0 || s.onRows())
}

func (s *segment) onRows() bool { return s.pipeline.Partitioning().Rows }

// isTick reports whether the batch at hand is a tick.
func (s *segment) isTick() bool { return s.state != nil && s.state.Tick != nil }

// applyTick is applyBatch for a tick. The ticks of other derivations have no effect.
func (s *segment) applyTick(ctx context.Context, x *transform.Transformer, batch record.Batch) (next int64, err error) {
	if s.isStateful() && s.pipeline.Rows() != nil {
		s.state.Tick, s.rows.Reruns, err = s.task.reruns.parseTick(batch)
	}
	if s.isStateful() && !s.onRows() && !s.isTick() && err == nil {
		s.state.Tick, err = s.task.time.ReadTick(batch, s.End)
	}
	if !s.isTick() {
		return min(batch.NextOffset(), s.End), err
	}
	defer func() { s.state.Tick, s.rows.Reruns = nil, nil }()
	return s.applyBatch(ctx, x, batch)
}

// applyBatch runs one batch and sorts its results by destination. It returns the source offset after the last record whose
// results it took, which is less than the batch's end if the segment must end there.
func (s *segment) applyBatch(ctx context.Context, x *transform.Transformer, batch record.Batch) (next int64, err error) {
	t := s.task
	if err := x.Decode(ctx, t.options.Budget, batch); err != nil {
		return 0, err
	}
	defer x.Release()
	s.base = batch.BaseOffset()
	if ok, err := t.input.open(s, x, batch); !ok {
		return s.base, err
	}
	from := t.input.batchOrigin(s)
	topic := step.InputTopic(t.Meta, from.input)
	misplaced, err := s.unifyKeys(ctx, x.All(), batch, from.input)
	if err != nil {
		return 0, err
	}
	if misplaced == nil && !batch.IsControl() { // the key of a tick belongs to no group
		misplaced = t.groups.Find(x.All(), s.base)
	}
	if misplaced != nil && s.base > s.Begin {
		return s.base, nil
	} else if misplaced != nil {
		return 0, misplacedError{*misplaced}
	}
	s.Outputs.SetCodec(x.Codec())
	if s.state != nil {
		s.state.Lane = from.rank
	}
	ctx = transform.WithInput(ctx, from.input)
	in := transform.Input{Topic: topic, Partition: t.Number, Place: abi.PlaceDerivation, Leave: s.leave}
	if s.pipeline.Partitioning().Rekeys {
		in.Rekey = (&tombstoneCheck{segment: s, ctx: ctx}).check
	}
	if len(t.Meta.Skips) > 0 {
		in.Waive = s.waive
	}
	return s.applyParts(ctx, x, in)
}

// applyParts runs the batch at hand part by part, and returns what applyBatch does.
func (s *segment) applyParts(ctx context.Context, x *transform.Transformer, in transform.Input) (next int64, err error) {
	behind := func() int64 { return min(s.base+int64(x.Behind()), s.End) } // Run can shorten the part
	for !s.isFull() && x.Next() {
		if behind() > s.Begin {
			s.source, s.partStart = x.Records(), x.Place(0)
			mark := 0
			if s.state != nil {
				mark = s.state.Table.Mark()
			}
			if err := s.runPart(ctx, x, in); err != nil {
				return 0, err
			}
			s.waiveRefused(&x.Result)
			if next, err = s.take(&x.Result, behind()); next > s.Begin {
				s.answers.Keep()
			}
			if err == nil && next < behind() && s.isStateful() { // the state must end before next
				s.state.Table.Rollback(mark)
				s.state.End = next
				if err := s.runPart(ctx, x, in); err != nil {
					return 0, err
				}
				return next, s.task.input.restore(s, &x.Result, next)
			}
			if err != nil || next < behind() {
				return next, err
			}
		}
		if behind() == s.End {
			break
		}
	}
	return behind(), nil
}

// runPart runs the part at hand, which may become shorter.
func (s *segment) runPart(ctx context.Context, x *transform.Transformer, in transform.Input) error {
	s.Outputs.BeginRun()
	s.answers.BeginRun(func() int { return len(x.Records()) })
	if err := x.Run(ctx, s.pipeline, in); err != nil {
		return err
	}
	return s.output.prepare(ctx, s, &x.Result)
}

// offsetOf returns the offset of a record of the part at hand, in the step's source.
func (s *segment) offsetOf(source int) int64 { return s.base + int64(s.source[source].OffsetDelta) }

// indexOf returns the index of the first record of the part at hand that is not before an offset.
func (s *segment) indexOf(offset int64) int {
	return sort.Search(len(s.source), func(source int) bool { return s.offsetOf(source) >= offset })
}

// take adds the results of the part at hand, which ends before the source offset behind. It returns the offset after the
// records whose results it took.
func (s *segment) take(result *pipeline.Result, behind int64) (next int64, err error) {
	if next, err = s.useTopics(result.Routed, s.pauseBefore(result.Faults, behind)); err != nil {
		return 0, err
	}
	first, end := s.indexOf(s.Begin), s.indexOf(next)
	s.noteLoss(result, first, end)
	if s.task.Meta.Step != nil {
		s.discards = account.Discards(result)
	}
	if !s.isTick() {
		s.tally.AddResult(result, first, end)
		err = s.task.input.finish(s, result, first, end)
	} else if first < end {
		s.tally.AddTimers(result)
	}
	s.time.Observe(s.source, result, first, end, s.state)
	// In source order, because a stage may also route to the output.
	for own, routed := result.Own, result.Routed; len(own)+len(routed) > 0 && err == nil; {
		if len(routed) == 0 || len(own) > 0 && own[0].Source <= routed[0].Source {
			added := 1
			if source := own[0].Source; first <= source && source < end {
				added, err = s.output.add(s, result, own, len(routed) > 0 && routed[0].Source == source)
			}
			own = own[added:]
		} else {
			if e := &routed[0]; first <= e.Source && e.Source < end {
				err = s.addResult(e.Topic, e.Partition, e)
			}
			routed = routed[1:]
		}
	}
	if err != nil {
		return 0, err
	}
	return next, nil
}

// useTopics adds the topics that records are routed to to the plan. It returns the source offset of the first record whose
// topic does not fit into the plan, or else behind.
func (s *segment) useTopics(routed []pipeline.Emitted, behind int64) (next int64, err error) {
	next = behind
	for _, e := range routed {
		at := s.offsetOf(e.Source)
		if at < s.Begin || at >= next {
			continue
		}
		if !s.Topics.Fits(e.Topic) {
			next = at
		} else if _, err := s.Topics.Topic(e.Topic); err != nil {
			return 0, err
		}
	}
	return next, nil
}

// leave refuses a record that its destination cannot store, or that is in a cycle. The stage then fails on that record alone.
func (s *segment) leave(l *pipeline.Leaving) error {
	if err := s.countHop(l); err != nil {
		return err
	}
	if l.Topic == "" {
		return s.output.fits(s, l.Record)
	}
	if own := s.task.Meta.Declared().Shuffle; own != nil && l.Topic == own.Topic() {
		return fmt.Errorf("route: topic %q is internal", l.Topic)
	}
	if l.DeadLetter {
		s.task.input.relabel(s, l)
	}
	// A dead letter for a topic that no stage names is that of a skip, which the interrupted write may not have had.
	skipped := l.DeadLetter && !s.Topics.IsFallback(l.Topic, "")
	if (s.substitutes || skipped) && s.Topics.Begun(l.Topic) {
		return fmt.Errorf("route: topic %q already has later records of an interrupted write, and would omit this one", l.Topic)
	}
	err := s.Outputs.Check(l)
	if l.DeadLetter && errcode.Is(err, errcode.MessageTooLarge) {
		return nil // no producer would learn of a refusal, so the letter is exempt from max.message.bytes
	}
	return err
}
