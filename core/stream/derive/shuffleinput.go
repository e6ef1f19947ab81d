package derive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/storage/partition"
	"github.com/wasmill/wasmill/core/stream/account"
	"github.com/wasmill/wasmill/core/stream/derive/internal/commit"
	"github.com/wasmill/wasmill/core/stream/derive/internal/step"
	"github.com/wasmill/wasmill/core/stream/shuffle"
	"github.com/wasmill/wasmill/core/stream/transform"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// shuffleInput reads the shuffle topic of a repartitioned derivation; see metadata.Shuffle. The head has wrapped each key in
// an envelope, which the tail removes before its stages run. One task of a head has written each batch.
//
// An update can change both steps while the shuffle topic has records. The tail therefore runs a record through the latest
// version that has the head which the record has passed. Otherwise a redaction that the update moves into the head would
// miss those records.
type shuffleInput struct {
	step.Partition
	options *Options
	commit  *commit.Writer
	earlier map[uint64]*transform.Pipeline // by version: those that run the records of replaced heads
}

// ranksPerInput is more than a topic has partitions.
const ranksPerInput = 1 << 24

func (in *shuffleInput) pipelineFor(ctx context.Context, planned *transform.Pipeline, f partition.Fetched) (*transform.Pipeline, error) {
	if len(in.Meta.Retired) == 0 {
		return planned, nil
	}
	head, err := in.firstHead(ctx, f)
	if err != nil || head == 0 || head == planned.Partitioning().Head {
		return planned, err
	}
	for _, rev := range slices.Backward(in.Meta.Declared().Retired) {
		if rev.Version < in.commit.Plan().Version && rev.Shuffle != nil && rev.Shuffle.Head == head {
			return in.load(ctx, rev.Version)
		}
	}
	return nil, unknownHead(head)
}

func unknownHead(version uint64) error {
	return fmt.Errorf("version %d repartitioned the next record, but this broker does not run it yet; "+
		"if this persists, replay the derivation", version)
}

// firstHead returns 0 for a tick.
func (in *shuffleInput) firstHead(ctx context.Context, f partition.Fetched) (uint64, error) {
	x := transform.GetTransformer()
	defer transform.PutTransformer(x)
	batch, err := firstBatch(f.Batches)
	if err != nil || batch.IsControl() {
		return 0, err
	}
	if err := x.Decode(ctx, in.options.Budget, batch); err != nil {
		return 0, err
	}
	defer x.Release()
	if len(x.All()) == 0 {
		return 0, nil
	}
	var e shuffle.Envelope
	_, err = e.Unwrap(x.All()[0].Key)
	return e.Head, err
}

func firstBatch(batches []byte) (record.Batch, error) {
	for batch, err := range record.All(batches) {
		return batch, err
	}
	return nil, shuffle.ErrFormat
}

func (in *shuffleInput) load(ctx context.Context, version uint64) (*transform.Pipeline, error) {
	if p := in.earlier[version]; p != nil {
		return p, nil
	}
	p := in.Loader.Load(ctx, step.PipelineSpec(in.Meta, version))
	if err := p.Err(); err != nil {
		p.Release()
		return nil, fmt.Errorf("finish the repartitioned records of version %d: %w", version, err)
	}
	if in.earlier == nil {
		in.earlier = map[uint64]*transform.Pipeline{}
	}
	in.earlier[version] = p
	return p, nil
}

// open moves the envelopes from the keys to segment.envelopes.
func (in *shuffleInput) open(s *segment, x *transform.Transformer, batch record.Batch) (ok bool, err error) {
	s.envelopes = s.envelopes[:0]
	if batch.IsControl() {
		return s.pipeline.Version() == s.Plan.Version, nil
	}
	records := x.All()
	s.envelopes = slices.Grow(s.envelopes, len(records))[:len(records)]
	for i := range records {
		e := &s.envelopes[i]
		if records[i].Key, err = e.Unwrap(records[i].Key); err != nil {
			return false, err
		} else if e.Input >= max(len(in.Meta.Inputs), 1) {
			return false, shuffle.ErrFormat
		}
	}
	if ok = len(records) == 0 || s.envelopes[0].Head == s.pipeline.Partitioning().Head; !ok && s.base <= s.Begin {
		return false, unknownHead(s.envelopes[0].Head)
	}
	return ok, nil
}

// envelope returns that of a record of the part at hand. It returns false for a tick.
func (s *segment) envelope(source int) (shuffle.Envelope, bool) {
	if len(s.envelopes) == 0 {
		return shuffle.Envelope{}, false
	}
	return s.envelopes[s.partStart+source], true
}

func (in *shuffleInput) batchOrigin(s *segment) batchOrigin {
	if len(s.envelopes) == 0 {
		return batchOrigin{input: step.Input(in.Meta), rank: in.Number}
	}
	e := &s.envelopes[0]
	return batchOrigin{input: e.Input, rank: int32(e.Input)*ranksPerInput + e.Partition}
}

func (in *shuffleInput) recordOrigin(s *segment, source int) recordOrigin {
	e, ok := s.envelope(source)
	if !ok {
		return recordOrigin{Position: account.Position{Topic: in.Meta.Topic, Partition: in.Number, Offset: s.offsetOf(source)}, shuffleTick: true}
	}
	at := account.Position{Partition: e.Partition, Offset: e.Offset}
	if len(in.Meta.Inputs) > 0 {
		at.Topic = step.InputTopic(in.Meta, s.envelopes[0].Input)
	}
	return recordOrigin{Position: at, head: e.Head}
}

func (*shuffleInput) relabel(s *segment, l *pipeline.Leaving) {
	e, ok := s.envelope(l.Source)
	if !ok {
		return
	}
	l.Headers = slices.Clone(l.Headers)
	for i := range slices.Backward(l.Headers) { // the record's own headers may have the same names
		switch h := &l.Headers[i]; string(h.Key) {
		case pipeline.HeaderRekeyed:
			e.Rekeyed = false
		case pipeline.HeaderOffset:
			h.Value = strconv.AppendInt(nil, e.Offset, 10)
		case pipeline.HeaderPartition:
			h.Value = strconv.AppendInt(nil, int64(e.Partition), 10)
			if e.Rekeyed {
				l.Headers = append(l.Headers, record.RecordHeader{Key: []byte(pipeline.HeaderRekeyed), Value: []byte("true")})
			}
			return
		}
	}
}

func (in *shuffleInput) finish(s *segment, result *pipeline.Result, first, end int) error {
	omitted, err := in.dropOvertaken(s, result, first, end)
	return errors.Join(err, in.mergeParts(s, result, first, end, omitted))
}

// mergeParts corrects the tally, which has counted each part of a split record. The parts are adjacent in a partition. The
// partition of the first part counts the record. Another one counts it again if it refuses a part, so that no dead letter is
// missing from the account. omitted is the result of dropOvertaken.
func (*shuffleInput) mergeParts(s *segment, result *pipeline.Result, first, end int, omitted map[int]bool) error {
	for i := first; i < end && len(s.envelopes) > 0; i++ {
		e := &s.envelopes[s.partStart+i]
		before, err := account.DecodePartial(e.Before)
		if err != nil {
			return err
		}
		part := account.Partial{Outcome: result.Outcome(i), Discarded: s.discards[i]}
		if omitted[i] {
			part.Outcome = pipeline.OutcomeFiltered
		}
		s.parts = s.tally.Merge(s.parts.With(before), part)
		if e.More {
			continue
		}
		if !e.Counted || s.parts.Outcome >= pipeline.OutcomeDeadLettered {
			s.tally.Count(s.parts.Outcome)
		}
		s.parts = account.Partial{}
	}
	return nil
}

// partitionFor gives records the places that they would have without the repartitioning, unless they are totals, or rows
// that it puts in order.
func (in *shuffleInput) partitionFor(s *segment, e *pipeline.Emitted) int32 {
	by, partitions := s.pipeline.Partitioning(), s.Output.Partitions
	if by.ByPartition || by.ForeignKeys {
		return s.keepPartition(e, cmp.Or(by.Inherited, s.Plan.Sources))
	}
	from, ok := s.envelope(e.Source)
	if e.Key != nil {
		if ok && by.KeepsPlaces && !by.Orders && from.Sources == partitions && !from.Rekeyed && s.keepsKey(e) {
			return from.Partition % partitions
		}
		return transform.AnyPartition
	}
	if ok && !by.Aggregates {
		return from.Partition % partitions
	}
	return in.Number % partitions
}

// trim deletes the records that no restart reads again. The deletion follows the saved position in the same log, so it
// cannot be durable without it.
func (in *shuffleInput) trim(ctx context.Context) error {
	source, ok := in.Source.(AnswerLog) // it can delete records
	before, bounds := min(in.commit.Saved(), in.commit.Next()), in.Source.Bounds()
	if !ok || before <= bounds.LogStart {
		return nil
	}
	if _, err := source.DeleteRecords(ctx, before); err != nil {
		return fmt.Errorf("delete the processed records of the repartition topic: %w", err)
	}
	if before == bounds.HighWatermark {
		in.release()
	}
	if len(in.Meta.Retired) > 0 {
		in.options.OnSettled()
	}
	return nil
}

func (in *shuffleInput) release() {
	for _, p := range in.earlier {
		p.Release()
	}
	in.earlier = nil
}
