package client

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/wasmill/wasmill/core/record"
)

// errCheckpointDue interrupts the processing of a fetch between two records.
var errCheckpointDue = errors.New("a checkpoint is due")

// begin moves the position to the start of a fetch, so that it never covers a record that was not processed.
func (g *GroupConsumer) begin(got *fetched) {
	g.moving = got.Position.Generation != g.at.Generation
	g.at, g.dirty = got.Position, true
	g.at.Offsets = slices.Clone(g.at.Offsets)
	for i, from := range got.From {
		g.at.Offsets[i].Offset = from
	}
}

// process passes the records of a fetch to handle, starting at the position and advancing it. If a checkpoint is due
// first, it returns with more set, and another call continues.
func (g *GroupConsumer) process(
	ctx context.Context, got *fetched, handle func(*ConsumedRecord) error,
) (n int, more bool, err error) {
	var due atomic.Bool
	defer time.AfterFunc(g.o.checkpointInterval(), func() { due.Store(true) }).Stop()
	next := func(r *ConsumedRecord) error {
		if err := ctx.Err(); err != nil {
			return err
		}
		if n > 0 && due.Load() || g.at.Offsets == nil { // nil after a refused Commit in the handler
			return errCheckpointDue
		}
		err := handle(r)
		if err == nil {
			n++
		}
		return err
	}
	offsets := g.at.Offsets
	for i := range got.Partitions {
		if p := &got.Partitions[i]; p.Error == nil {
			if err := g.processPartition(p, &offsets[i], next); errors.Is(err, errCheckpointDue) {
				return n, true, nil
			} else if err != nil {
				return n, false, err
			}
			offsets[i], g.dirty = got.Position.Offsets[i], true
		}
	}
	return n, false, nil
}

// processPartition passes the records from at onwards to handle, and advances at after each one.
func (g *GroupConsumer) processPartition(
	p *FetchedPartition, at *GroupOffset, handle func(*ConsumedRecord) error,
) error {
	out := &ConsumedRecord{Topic: p.Topic, Partition: p.Partition}
	for b, err := range record.All(p.Batches) {
		if err == nil {
			err = b.CheckHeader(record.StoredLimits())
		}
		if err == nil {
			if b.IsControl() || b.NextOffset() <= at.Offset {
				continue
			}
			g.records, err = g.decoder.Decode(b, g.records[:0])
		}
		if err != nil {
			return &PartitionError{p.Topic, p.Partition, at.Offset, fmt.Errorf("%w: %w", ErrBadAnswer, err)}
		}
		for i := range g.records {
			r := &g.records[i]
			offset := b.BaseOffset() + int64(r.OffsetDelta)
			if offset < at.Offset {
				continue
			}
			out.Offset, out.Timestamp, out.Key, out.Value, out.Headers = offset, r.Timestamp, r.Key, r.Value, r.Headers
			at.Offset = offset
			if err := handle(out); err != nil {
				return err
			}
			at.Offset, g.dirty = offset+1, true
		}
	}
	return nil
}

// partitionErrors returns the permanent errors of a group fetch. If the fetch has only retriable errors and no records,
// it returns one of those, so that the consumer backs off.
func (f *fetched) partitionErrors() error {
	var permanent []error
	var temporary error
	bytes := 0
	for i := range f.Partitions {
		p := &f.Partitions[i]
		if bytes += len(p.Batches); p.Error == nil {
			continue
		}
		if err := (&PartitionError{p.Topic, p.Partition, f.From[i], p.Error}); transient(p.Error) {
			temporary = retriable{err}
		} else {
			permanent = append(permanent, err)
		}
	}
	if len(permanent) == 0 && bytes == 0 {
		return temporary
	}
	return errors.Join(permanent...)
}
