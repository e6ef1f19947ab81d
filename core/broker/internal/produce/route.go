package produce

import (
	"context"

	"github.com/wasmill/wasmill/core/broker/internal/request"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/partition"
	"github.com/wasmill/wasmill/core/transform"
)

// route writes records to other topics and returns where they went; by has what all appends have in common. Of a duplicate
// they are only listed, with offset -1, as are those that were written before. With positions a failure keeps none of the other
// destinations from getting theirs, as the repetition will leave out what is there; without, it ends the
// attempt.
func (r *produceRequest) route(ctx context.Context, outputs []transform.Output, by partition.Append, duplicate bool) (routed []RoutedRecord, err error) {
	if len(outputs) == 0 {
		return nil, nil
	}
	ctx, ph := r.Phases.Begin(ctx, request.PhaseRoute, "", request.AnyPartition)
	defer func() { ph.End(err) }()
	var failed error // the first
	for _, o := range outputs {
		offset := int64(-1)
		if !duplicate {
			offset, err = r.routeTo(ctx, o, by)
		}
		switch {
		case err != nil && len(by.Positions) == 0:
			return nil, err
		case err != nil && failed == nil:
			failed = err
		}
		routed = appendPlaces(routed, o, offset)
	}
	return routed, failed
}

// routeTo writes to one partition and returns the first record's offset, -1 if it was there before.
func (r *produceRequest) routeTo(ctx context.Context, o transform.Output, by partition.Append) (int64, error) {
	d, err := r.Find(o.Topic, o.Number)
	var done partition.Appended
	if err == nil {
		by.Data, by.Guard = r.enlisted(transform.Join(o.Batches)), r.permit
		done, err = d.Append(ctx, by)
	}
	if err != nil {
		return -1, errcode.From(err).Reword("route to %q: %w", o.Topic.Name, err)
	}
	return done.BaseOffset, nil
}

// appendPlaces lists where the records of an output are, the first of them at offset.
func appendPlaces(list []RoutedRecord, o transform.Output, offset int64) []RoutedRecord {
	for _, b := range o.Batches {
		for _, index := range b.Index {
			list = append(list, RoutedRecord{Index: index, Topic: o.Topic.Name, Partition: o.Number, Offset: offset})
			if offset >= 0 {
				offset++
			}
		}
	}
	return list
}
