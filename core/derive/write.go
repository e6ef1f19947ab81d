package derive

import (
	"context"
	"fmt"
	"slices"

	"github.com/wasmill/wasmill/core/internal/transforms/barrier"
	"github.com/wasmill/wasmill/core/partition"
	"github.com/wasmill/wasmill/core/transform"
)

// withMark adds a position without records for the main output to a stretch that has only routes. A repetition learns
// from it that the routes were written, even if their topics are deleted by then.
func (s *stretch) withMark(ctx context.Context, outputs []transform.Output, next int64) []transform.Output {
	if !s.plan.Named || len(outputs) == 0 || outputs[len(outputs)-1].Fallback || s.failed != nil {
		return outputs
	}
	mark := transform.Output{Topic: s.output, Part: transform.Part{Number: s.number % s.output.Partitions}, Fallback: true}
	if has, _ := s.skip(ctx, s.output)(mark.Number, int(next-1)); has { // it leaves its error in s.failed
		return outputs
	}
	return append(outputs, mark)
}

// write appends what the stretch became. After a failed append it continues as far as the barrier allows,
// because the next attempt omits the records that a partition already has.
func (s *stretch) write(ctx context.Context, outputs []transform.Output, next int64) (err error) {
	s.refused = false
	outputs = slices.DeleteFunc(outputs, func(o transform.Output) bool { return s.barrier.Holds(o.Fallback) })
	if len(outputs) == 0 {
		return s.failed
	}
	ctx, end := s.Route(ctx)
	defer func() { end(err) }()
	write := s.Write
	if write == nil {
		write = s.appendAll
	}
	by := partition.Append{Positions: []partition.Position{partition.OffsetPosition(s.origin, next)}, Fence: s.fence, Guard: s.guard}
	err = write(ctx, outputs, by, func(o transform.Output, err error) {
		if err != nil {
			s.fail(fmt.Errorf("derive into %q: %w", o.Topic.Name, err))
			return
		}
		s.written.note(o.Topic, o.Number, next)
	})
	if s.refused = err != nil; s.refused {
		return err
	}
	return s.failed
}

// appendAll is the default of Options.Write.
func (s *stretch) appendAll(
	ctx context.Context, outputs []transform.Output, by partition.Append, done func(transform.Output, error),
) error {
	barrier.Write(outputs, 1, func(i int) error {
		o := outputs[i]
		d, err := s.Topics.Destination(o.Topic, o.Number)
		if err == nil {
			by.Data = o.Data()
			_, err = d.Append(ctx, by)
		}
		return err
	}, func(i int, err error) { done(outputs[i], err) })
	return nil
}
