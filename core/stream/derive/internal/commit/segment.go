package commit

import (
	"context"
	"fmt"
	"math"
	"slices"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/storage/partition"
	"github.com/wasmill/wasmill/core/stream/barrier"
	"github.com/wasmill/wasmill/core/stream/transform"
)

// Segment collects and writes the results of one attempt at a range of source records.
type Segment struct {
	Begin int64 // source offset
	End   int64 // the source offset that it does not pass; the caller may lower it

	Plan    transform.Plan     // the active one at its beginning
	Topics  *transform.Planned // Plan with the topics that the segment adds
	Outputs *transform.Outputs // it skips the results that their partition already has
	Output  transform.Topic    // for the results that are not routed

	writer  *Writer
	failed  error           // the first failure of an output partition
	barrier barrier.Barrier // of the failures to read a position
}

// NewSegment begins a segment at Next, for the results of a pipeline. One that repeats an earlier attempt uses only the
// topics of the plan.
func (w *Writer) NewSegment(ctx context.Context, through *transform.Pipeline, repeats bool) (_ *Segment, err error) {
	s := &Segment{Begin: w.Next(), End: math.MaxInt64, Plan: w.plan, Topics: transform.NewPlanned(w, through, w.plan, repeats), writer: w}
	output := through.Partitioning().Output
	if repeats {
		s.repeat(output)
	}
	s.Outputs = transform.NewOutputs(s.Topics, func(to transform.Topic) transform.PartitionerOptions {
		return transform.PartitionerOptions{Sticky: true, Origin: int64(w.Number), Skip: s.skip(ctx, to), Pooled: true}
	})
	s.Output, err = s.Outputs.Topic(output) // first, because the plan must have room for it
	return s, err
}

// repeat prepares a segment of which a part may be written. It ends the segment where the routes cease to be complete.
func (s *Segment) repeat(output string) {
	var holders []metadata.TopicID
	complete := s.writer.saved
	for _, at := range s.writer.found {
		if at.next > s.Begin {
			holders = append(holders, at.topic.ID)
		}
		if s.Topics.IsFallback(at.topic.Name, output) {
			complete = max(complete, at.next)
		}
	}
	s.End = s.writer.until // later records are written nowhere yet, and may use another plan
	if complete > s.Begin {
		s.End = complete
	}
	s.Topics.Repeats(holders, complete > s.Begin)
}

// EndAtPosition ends the segment at the next position of an output, so that each partition has all of its results or none. It
// returns false if a position is unknown.
func (s *Segment) EndAtPosition() bool {
	for _, at := range s.writer.found {
		if at.next > s.Begin {
			s.End = min(s.End, at.next)
		}
	}
	return s.writer.unverified == nil
}

// skip omits the results that a partition of an output already has. Only this task moves the position, so a segment reads
// it once. A partition whose position cannot be read gets nothing, and Write then fails.
func (s *Segment) skip(ctx context.Context, to transform.Topic) func(number int32, index int) (bool, error) {
	reached := map[int32]int64{}
	last, next := int32(-1), int64(0) // most records go where the previous one did
	return func(number int32, sourceOffset int) (bool, error) {
		if number == last {
			return int64(sourceOffset) < next, nil
		}
		last = number
		var known bool
		if next, known = reached[number]; !known {
			var err error
			if next, err = s.reached(ctx, to, number); err != nil {
				s.fail(to, err)
				s.barrier.Note(s.Topics.IsFallback(to.Name, s.Output.Name), err)
				next = math.MaxInt64
			}
			reached[number] = next
		}
		return int64(sourceOffset) < next, nil
	}
}

// reached returns the source offset up to which a partition of an output has all results. A partition that has lost some
// must not get later ones, which would hide the loss.
func (s *Segment) reached(ctx context.Context, to transform.Topic, number int32) (int64, error) {
	w := s.writer
	at, err := w.positionIn(ctx, to, number, w.Origin)
	if isDeleted(err) {
		return 0, nil // the append fails, and ends the attempt
	}
	if err == nil && at.Next < w.unsynced[partitionOf(to, number)].next {
		err = errBehind
	}
	if err == nil && at.Next > w.saved {
		w.unsynced.note(to, number, at.Next)
	}
	return at.Next, err
}

func (s *Segment) fail(to transform.Topic, err error) {
	if s.failed == nil {
		s.failed = fmt.Errorf("derive into %q: %w", to.Name, err)
	}
}

// Finish returns the appends of a segment that ends before the source offset next, in their order.
//
// If it has only routes, the main output gets a position without records. A repetition learns from it that the routes
// were written, even if their topics are deleted by then.
func (s *Segment) Finish(ctx context.Context, next int64) ([]transform.Output, error) {
	outputs, err := s.Outputs.Finish()
	if err != nil {
		return nil, err
	}
	s.Topics.SortRoutesFirst(outputs, s.Output.Name)
	outputs = slices.DeleteFunc(outputs, func(o transform.Output) bool { return o.Deleted })
	if !s.Plan.Named || len(outputs) == 0 || outputs[len(outputs)-1].Fallback || s.failed != nil {
		return outputs, nil
	}
	mark := transform.Output{Topic: s.Output, Part: transform.Part{Number: s.writer.Number % s.Output.Partitions}, Fallback: true}
	if has, _ := s.skip(ctx, s.Output)(mark.Number, int(next-1)); has { // it leaves its error in s.failed
		return outputs, nil
	}
	return append(outputs, mark), nil
}

// Write appends the result of Finish. The plan of Topics must be active. After a failed append it continues as far as the
// barrier allows, because the next attempt omits the results that a partition already has.
//
// It ignores the cancellation of ctx. Another version of the derivation might send the missing results to partitions that
// already have their position, and would skip them.
func (s *Segment) Write(ctx context.Context, outputs []transform.Output, next int64) (err error) {
	w := s.writer
	w.refused = false
	outputs = slices.DeleteFunc(outputs, func(o transform.Output) bool { return s.barrier.Holds(o.Fallback) })
	if len(outputs) == 0 {
		return s.failed
	}
	ctx, end := w.options.Route(context.WithoutCancel(ctx))
	defer func() { end(err) }()
	write := w.options.Write
	if write == nil {
		write = w.appendAll
	}
	err = write(ctx, outputs, w.Fenced(nil, partition.OffsetPosition(w.Origin, next)), func(o transform.Output, err error) {
		if err != nil {
			s.fail(o.Topic, err)
			return
		}
		w.unsynced.note(o.Topic, o.Number, next)
	})
	if w.refused = err != nil; w.refused {
		return err
	}
	return s.failed
}

// appendAll is the default of Options.Write.
func (w *Writer) appendAll(
	ctx context.Context, outputs []transform.Output, by partition.Append, done func(transform.Output, error),
) error {
	barrier.Write(outputs, 1, func(i int) error {
		o := outputs[i]
		d, err := w.options.Topics.Destination(o.Topic, o.Number)
		if err == nil {
			by.Data = o.Data()
			_, err = d.Append(ctx, by)
		}
		return err
	}, func(i int, err error) { done(outputs[i], err) })
	return nil
}
