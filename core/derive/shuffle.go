package derive

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"sync/atomic"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/internal/transforms/account"
	"github.com/wasmill/wasmill/core/internal/transforms/shuffle"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/partition"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/transform"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// The steps of a repartitioned derivation are ordinary derivations, apart from this file; see metadata.Shuffle. The head
// wraps each key in an envelope, and the tail removes it before its stages run.
//
// An update can change both steps while the shuffle topic has records. The tail therefore runs a record through the latest
// version that has the head which the record has passed. Otherwise a redaction that the update moves into the head would
// miss those records.

// stepTopics adds the shuffle topic of a derivation to the topics that clients and modules may name.
type stepTopics struct{ task *task }

// Topic implements transform.Topics.
func (s stepTopics) Topic(name string) (transform.Topic, error) {
	if own := s.task.meta.Declared().Shuffle; own == nil || name != own.Topic() {
		return s.task.Topics.Topic(name)
	}
	t := s.task.Loader.Image().Topic(name)
	if t == nil {
		return transform.Topic{}, errcode.New(errcode.UnknownTopicOrPartition, "the derivation was deleted or replayed")
	}
	return transform.Topic{
		ID: t.ID, Name: name, Partitions: t.Partitions, MaxMessageBytes: metadata.ShuffleMessageBytes, Turn: new(atomic.Uint32),
	}, nil
}

// head writes the records of a stretch to the shuffle topic.
type head struct{ *stretch }

// fits refuses a record that leaves no room for its envelope.
func (h head) fits(r *record.Record) error {
	if size, limit := record.SizeAlone(r), metadata.ShuffleMessageBytes-shuffle.MaxOverhead; size > limit {
		return errcode.New(errcode.MessageTooLarge, "the record has %d bytes, and at most %d can be repartitioned", size, limit)
	}
	if h.through.Partitioning().BareTail { // the tail has no stage that could fail on it
		output, err := h.Topics.Topic(h.meta.Declared().Output)
		if err == nil {
			return output.Fits(r, h.outputs.Codec())
		}
	}
	return h.output.Fits(r, record.CodecNone)
}

// assign chooses the partitions of a run's results. It pauses at a large record if there is no stage to fail on it.
func (h head) assign(ctx context.Context, result *pipeline.Result) error {
	if h.through.StageName(0) == "" {
		if err := transform.PauseAtRefused(ctx, h.through, result, func(l *pipeline.Leaving) error { return h.fits(l.Record) }); err != nil {
			return err
		}
	}
	return h.through.Partitioning().Assign(ctx, result.Own, h.compared, h.number, h.output.Partitions)
}

// forward adds the parts of one source record to the shuffle topic. The partition of the first part counts the record.
func (h head) forward(parts []pipeline.Emitted, offset int64, before account.Partial) error {
	var last map[int32]int // the index of each partition's last part
	if len(parts) > 1 {
		last = map[int32]int{}
		for i, e := range parts {
			last[e.Partition] = i
		}
		if h.through.Partitioning().BareTail { // no partition can tell whether all parts are overtaken
			before = before.With(account.Partial{Outcome: pipeline.OutcomeStored})
		}
	}
	envelope := shuffle.Envelope{Head: h.through.Partitioning().Head, Input: inputOf(h.meta), Partition: h.number, Offset: offset, Sources: h.plan.Sources}
	for i := range parts {
		e := &parts[i]
		envelope.Rekeyed = !e.Intact && !sameKey(e.Key, h.source[e.Source].Key)
		envelope.Counted, envelope.More, envelope.Before = e.Partition != parts[0].Partition, last != nil && i < last[e.Partition], before.Byte()
		if envelope.Counted {
			envelope.Before = account.Partial{Discarded: before.Discarded}.Byte()
		}
		wrapped := *e.Record
		h.wrappedKey = envelope.Wrap(h.wrappedKey[:0], e.Key)
		wrapped.Key = h.wrappedKey
		h.backpressure.note(record.SizeAlone(&wrapped) - record.HeaderSize)
		if err := h.outputs.AddRef(h.output.Name, e.Partition, &wrapped, int(offset)); err != nil {
			return err
		}
	}
	return nil
}

// handOver leaves the counting of a source record to the tail. It returns the outcome of the parts that do not go there.
func (h head) handOver(result *pipeline.Result, source int, routed bool) account.Partial {
	outcome := result.Outcome(source)
	h.tally.Omit(outcome)
	if outcome == pipeline.OutcomeStored && !routed {
		return account.Partial{}
	}
	return account.Partial{Outcome: outcome, Discarded: h.discards[source]}
}

// tail reads the records of a stretch from the shuffle topic.
type tail struct{ *stretch }

// unwrap removes the envelopes from the batch at hand. It returns false if the batch needs another pipeline, which ends
// the stretch.
func (t tail) unwrap(x *transform.Transformer, batch record.Batch) (ok bool, err error) {
	t.envelopes = t.envelopes[:0]
	if batch.IsControl() {
		return t.through.Version() == t.plan.Version, nil
	}
	records := x.All()
	t.envelopes = slices.Grow(t.envelopes, len(records))[:len(records)]
	for i := range records {
		e := &t.envelopes[i]
		if records[i].Key, err = e.Unwrap(records[i].Key); err != nil {
			return false, err
		} else if e.Input >= max(len(t.meta.Inputs), 1) {
			return false, shuffle.ErrFormat
		}
	}
	if ok = len(records) == 0 || t.envelopes[0].Head == t.through.Partitioning().Head; !ok && batch.BaseOffset() <= t.begin {
		return false, unknownHead(t.envelopes[0].Head)
	}
	return ok, nil
}

func unknownHead(version uint64) error {
	return fmt.Errorf("version %d repartitioned the next record, but this broker does not run it yet; "+
		"if this persists, replay the derivation", version)
}

// envelope returns that of a record of the part at hand. It is false in any other step, and for a tick.
func (t tail) envelope(source int) (shuffle.Envelope, bool) {
	if len(t.envelopes) == 0 {
		return shuffle.Envelope{}, false
	}
	return t.envelopes[t.partStart+source], true
}

// mergeParts corrects the tally, which has counted each part of a split record. The parts are adjacent in a partition. The
// partition of the first part counts the record. Another one counts it again if it refuses a part, so that no dead letter is
// missing from the account. omitted is the result of dropOvertaken.
func (t tail) mergeParts(result *pipeline.Result, first, end int, omitted map[int]bool) error {
	for i := first; i < end && len(t.envelopes) > 0; i++ {
		e := &t.envelopes[t.partStart+i]
		before, err := account.DecodePartial(e.Before)
		if err != nil {
			return err
		}
		part := account.Partial{Outcome: result.Outcome(i), Discarded: t.discards[i]}
		if omitted[i] {
			part.Outcome = pipeline.OutcomeFiltered
		}
		t.parts = t.tally.Merge(t.parts.With(before), part)
		if e.More {
			continue
		}
		if !e.Counted || t.parts.Outcome >= pipeline.OutcomeDeadLettered {
			t.tally.Count(t.parts.Outcome)
		}
		t.parts = account.Partial{}
	}
	return nil
}

// relabel makes a dead letter name its record in the derivation's source.
func (t tail) relabel(l *pipeline.Leaving) {
	e, ok := t.envelope(l.Source)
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

// partition returns the output partition of a result. Records keep their places as they would without the repartitioning, unless
// they are totals, or rows that it puts in order.
func (t tail) partition(e *pipeline.Emitted) int32 {
	by := t.through.Partitioning()
	from, ok := t.envelope(e.Source)
	if e.Key != nil {
		if ok && by.KeepsPlaces && !by.Orders && from.Sources == t.output.Partitions && !from.Rekeyed &&
			(e.Intact || sameKey(e.Key, t.source[e.Source].Key)) {
			return from.Partition % t.output.Partitions
		}
		return transform.AnyPartition
	}
	if ok && !by.Aggregates {
		return from.Partition % t.output.Partitions
	}
	return t.number % t.output.Partitions
}

// shuffleReader is the part of a tail's task that outlasts its stretches.
type shuffleReader struct {
	task    *task
	earlier map[uint64]*transform.Pipeline // by version: those that run the records of replaced heads
}

// pipelineFor returns the pipeline for the first batch of f. planned is that of the plan's version.
func (r *shuffleReader) pipelineFor(ctx context.Context, planned *transform.Pipeline, f partition.Fetched) (*transform.Pipeline, error) {
	t := r.task
	if !t.meta.IsTail() || len(t.meta.Retired) == 0 {
		return planned, nil
	}
	head, err := r.firstHead(ctx, f)
	if err != nil || head == 0 || head == planned.Partitioning().Head {
		return planned, err
	}
	for _, rev := range slices.Backward(t.meta.Declared().Retired) {
		if rev.Version < t.plan.Version && rev.Shuffle != nil && rev.Shuffle.Head == head {
			return r.load(ctx, rev.Version)
		}
	}
	return nil, unknownHead(head)
}

// firstHead returns 0 for a tick.
func (r *shuffleReader) firstHead(ctx context.Context, f partition.Fetched) (uint64, error) {
	x := transform.GetTransformer()
	defer transform.PutTransformer(x)
	batch, err := firstBatch(f.Batches)
	if err != nil || batch.IsControl() {
		return 0, err
	}
	if err := x.Decode(ctx, r.task.Budget, batch); err != nil {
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

func (r *shuffleReader) load(ctx context.Context, version uint64) (*transform.Pipeline, error) {
	if p := r.earlier[version]; p != nil {
		return p, nil
	}
	p := r.task.Loader.Load(ctx, pipelineSpec(r.task.meta, version))
	if err := p.Err(); err != nil {
		p.Release()
		return nil, fmt.Errorf("finish the repartitioned records of version %d: %w", version, err)
	}
	if r.earlier == nil {
		r.earlier = map[uint64]*transform.Pipeline{}
	}
	r.earlier[version] = p
	return p, nil
}

func (r *shuffleReader) release() {
	for _, p := range r.earlier {
		p.Release()
	}
	r.earlier = nil
}

// trim deletes the records of the shuffle topic that no restart reads again. The deletion follows the saved position in
// the same log, so it cannot be durable without it.
func (r *shuffleReader) trim(ctx context.Context) error {
	t := r.task
	if !t.meta.IsTail() {
		return nil
	}
	source, ok := t.source.(AnswerLog) // it can delete records
	before, bounds := min(t.saved, t.next.Load()), t.source.Bounds()
	if !ok || before <= bounds.LogStart {
		return nil
	}
	if _, err := source.DeleteRecords(ctx, before); err != nil {
		return fmt.Errorf("delete the processed records of the repartition topic: %w", err)
	}
	if before == bounds.HighWatermark {
		r.release()
	}
	if len(t.meta.Retired) > 0 {
		t.OnSettled()
	}
	return nil
}
