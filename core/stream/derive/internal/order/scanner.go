package order

import (
	"context"
	"fmt"
	"time"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/stream/derive/internal/step"
	"github.com/wasmill/wasmill/core/stream/transform"
)

// scanner reads the records of a task's source before the task derives them.
type scanner struct {
	source   step.Source
	budget   *record.Budget
	position func() int64 // of the task

	next, end int64
}

// visitor gets a decoded batch and its base offset. It returns false to stop.
type visitor func(x *transform.Transformer, base int64) (bool, error)

// isDone also skips the records that the task or retention has passed.
func (s *scanner) isDone() bool {
	s.next = max(s.next, s.position(), s.source.Bounds().LogStart)
	return s.next >= s.end
}

// read visits the batches of one fetch. After an error or a stop, the next call repeats them.
func (s *scanner) read(ctx context.Context, deadline time.Time, visit visitor) (done bool, _ error) {
	if s.isDone() {
		return true, nil
	}
	x, buf := transform.GetTransformer(), step.GetBuffer()
	defer transform.PutTransformer(x)
	defer step.PutBuffer(buf)
	f, err := s.source.FetchDurable((*buf)[:0], s.next, step.SegmentBytes)
	if err != nil || f.Next == s.next && !f.Pending {
		return err == nil, err
	}
	*buf = f.Batches
	if f.Next == s.next {
		select {
		case <-s.source.Advanced(s.next):
		case <-time.After(time.Until(deadline)):
		}
	}
	for batch, err := range record.All(f.Batches) {
		if err == nil && batch.IsControl() {
			continue
		}
		if err == nil {
			err = x.Decode(ctx, s.budget, batch)
		}
		if err != nil {
			return false, fmt.Errorf("check the backlog from offset %d: %w", s.next, err)
		}
		more, err := visit(x, batch.BaseOffset())
		x.Release()
		if err != nil || !more {
			return false, err
		}
	}
	s.next = f.Next
	return s.next >= s.end, nil
}
