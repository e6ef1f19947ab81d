package derive

import (
	"bytes"
	"context"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/storage/partition"
	"github.com/wasmill/wasmill/core/stream/account"
	"github.com/wasmill/wasmill/core/stream/derive/internal/step"
	"github.com/wasmill/wasmill/core/stream/transform"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// input is the kind of a task's source: a topic of the user (topicInput), or the shuffle topic of a tail (shuffleInput).
// Its methods are listed in the order of their calls.
type input interface {
	// pipelineFor returns the pipeline for the first batch of f. planned is that of the plan's version.
	pipelineFor(ctx context.Context, planned *transform.Pipeline, f partition.Fetched) (*transform.Pipeline, error)

	// open prepares a decoded batch. It returns false if the batch needs another pipeline, which ends the segment.
	open(s *segment, x *transform.Transformer, batch record.Batch) (ok bool, err error)
	// batchOrigin and recordOrigin locate the batch at hand, and a record of the part at hand, in the derivation's source.
	batchOrigin(s *segment) batchOrigin
	recordOrigin(s *segment, source int) recordOrigin
	// relabel makes a dead letter name its record in the derivation's source.
	relabel(s *segment, l *pipeline.Leaving)
	// check may end the segment after a run, before its results are taken.
	check(ctx context.Context, s *segment, result *pipeline.Result) error
	// finish corrects the results and the tally for the records [first, end) of a run.
	finish(s *segment, result *pipeline.Result, first, end int) error
	// restore repeats the changes of state that finish made for the records before the offset next, after a rollback.
	restore(s *segment, result *pipeline.Result, next int64) error
	// partitionFor returns the partition of a result in the main output.
	partitionFor(s *segment, e *pipeline.Emitted) int32

	// beforeTick is eventtime.Options.BeforeTick.
	beforeTick(ctx context.Context, offset int64) error
	// trim follows a save. It deletes the records that only the task has needed.
	trim(ctx context.Context) error
	release()
}

// batchOrigin describes the source partition of a batch.
type batchOrigin struct {
	input int   // the index among the derivation's inputs
	rank  int32 // orders records with equal timestamps; see pipeline.State.Lane
}

// recordOrigin is the place of a record in the derivation's source.
type recordOrigin struct {
	account.Position        // it has a topic only if there are several inputs, or with shuffleTick
	head             uint64 // the version that has repartitioned the record, or 0
	shuffleTick      bool   // it is a tick of the shuffle topic, which has no place in the source
}

// topicInput reads records as they are.
type topicInput struct{}

func (topicInput) pipelineFor(_ context.Context, planned *transform.Pipeline, _ partition.Fetched) (*transform.Pipeline, error) {
	return planned, nil
}

func (topicInput) batchOrigin(s *segment) batchOrigin {
	return batchOrigin{input: step.Input(s.task.Meta), rank: s.task.Number}
}

func (topicInput) recordOrigin(s *segment, source int) recordOrigin {
	meta, at := s.task.Meta, account.Position{Partition: s.task.Number, Offset: s.offsetOf(source)}
	if len(meta.Inputs) > 0 {
		at.Topic = step.InputTopic(meta, step.Input(meta))
	}
	return recordOrigin{Position: at}
}

func (topicInput) partitionFor(s *segment, e *pipeline.Emitted) int32 {
	return s.keepPartition(e, s.Plan.Sources)
}

func (topicInput) open(*segment, *transform.Transformer, record.Batch) (bool, error) {
	return true, nil
}
func (topicInput) relabel(*segment, *pipeline.Leaving)                     {}
func (topicInput) check(context.Context, *segment, *pipeline.Result) error { return nil }
func (topicInput) finish(*segment, *pipeline.Result, int, int) error       { return nil }
func (topicInput) restore(*segment, *pipeline.Result, int64) error         { return nil }
func (topicInput) beforeTick(context.Context, int64) error                 { return nil }
func (topicInput) trim(context.Context) error                              { return nil }
func (topicInput) release()                                                {}

// keepPartition keeps a result in the partition of its number if the output has as many as the source, which preserves the
// order per key. Otherwise the key decides, as it does for a record with a new key, after rekey, and with several inputs.
func (s *segment) keepPartition(e *pipeline.Emitted, sources int32) int32 {
	rekeyed := s.Plan.ByKey || len(s.task.Meta.Inputs) > 0 || s.Plan.Rekey && !s.keepsKey(e)
	if s.onRows() { // the tombstone must reach the partition of its row, whatever has caused either
		rekeyed = !s.pipeline.Partitioning().KeepsPlaces
	}
	if s.Output.Partitions == sources && !rekeyed || e.Record.Key == nil {
		return s.task.Number % s.Output.Partitions
	}
	return transform.AnyPartition
}

// keepsKey reports whether a result has the key of its source record. A null key differs from an empty one.
func (s *segment) keepsKey(e *pipeline.Emitted) bool {
	if e.Intact {
		return true
	}
	key := s.source[e.Source].Key
	return (e.Key == nil) == (key == nil) && bytes.Equal(e.Key, key)
}
