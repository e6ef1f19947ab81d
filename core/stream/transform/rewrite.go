package transform

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/hopcount"
	"github.com/wasmill/wasmill/core/stream/account"
	"github.com/wasmill/wasmill/core/stream/streamtime"
	"github.com/wasmill/wasmill/wasm/abi"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// Rejected is a record that a transform refused.
type Rejected struct {
	Index   int // its place in the request
	Code    int // the module's own number; 0 when the broker refused it
	Message string
	Module  string // name@version of the stage
}

// Rewritten is what a unit of batches became.
type Rewritten struct {
	Data     []byte // batches for the unit's own partition; empty when nothing is left for it
	Written  int    // how many records Data has
	Added    bool   // Data has a record that does not replace one of the unit, so offsets do not follow from positions
	Routed   []Output
	Dropped  []int
	Rejected []Rejected
	Keyless  []int // with Unit.NeedKeys, the records that became one without a key in Data, by ascending index
	Times    streamtime.Times

	memory *[]byte // of Data, unless that is the unit's own; nil when it was given back

	tally     account.Tally
	countedBy *Pipeline
}

// CountWritten adds the outcomes of the unit's records to the account of its pipeline.
func (r *Rewritten) CountWritten() { r.countedBy.Count(r.tally) }

// CountRefused replaces CountWritten if the unit is refused because of its rejected records.
func (r *Rewritten) CountRefused() { r.countedBy.Count(r.tally.Refused()) }

// rewrittenPool has memory for what pipelines make of batches: as much again as what is written, for every request.
var rewrittenPool = sync.Pool{New: func() any { return new([]byte) }}

// maxPooledBytes keeps a rare large unit from occupying memory for good.
const maxPooledBytes = 4 << 20

// Release gives the memory of Data back, which is void then. It may be left out, and called again.
func (r *Rewritten) Release() {
	if r.memory != nil && cap(*r.memory) <= maxPooledBytes {
		rewrittenPool.Put(r.memory)
	}
	r.memory, r.Data = nil, nil
}

// Unit is a unit of batches, see Units, that a write pipeline is run over.
type Unit struct {
	Pipeline *Pipeline
	Topic    Topic // where the batches are written
	Number   int32
	Batches  []Batch
	Topics   Topics // that records may be routed to
	Span     bool   // keep an offset for every record of encoded batches, whatever is left of them
	NeedKeys bool   // fill Rewritten.Keyless

	inbound bool // the records come from another pipeline; see Receive
}

// maxUnitBytes bounds what a unit becomes: what records unpack to is bounded batch by batch, and a request may
// bring very many small batches that unpack to large ones.
const maxUnitBytes = 64 << 20

// Rewriter runs write pipelines. Safe for concurrent use.
type Rewriter struct{ budget *record.Budget }

// NewRewriter makes a rewriter that unpacks within the budget.
func NewRewriter(budget *record.Budget) *Rewriter { return &Rewriter{budget: budget} }

// Rewrite runs a unit through its pipeline. Data may be the unit's own bytes when nothing was changed. The result is to be
// released when it has been written.
func (w *Rewriter) Rewrite(ctx context.Context, unit Unit) (Rewritten, error) {
	x := GetTransformer()
	defer PutTransformer(x)
	r := rewriting{Unit: unit, source: x, outputs: NewOutputs(unit.Topics, unit.routeOptions)}
	r.done.memory, r.done.countedBy = rewrittenPool.Get().(*[]byte), unit.Pipeline
	r.done.Data, r.done.Times = (*r.done.memory)[:0], streamtime.NewTimes(streamtime.NewLane(), unit.Pipeline.TimeTraits(), streamtime.Present())
	for i := range unit.Batches {
		if err := w.rewrite(ctx, x, &r, &unit.Batches[i]); err != nil {
			r.done.Release()
			return Rewritten{}, err
		}
		if n := len(r.done.Data) + r.outputs.Held(); n > maxUnitBytes {
			return Rewritten{}, errcode.New(errcode.RecordListTooLarge,
				"produce to %q: the pipeline's output for %d of the request's batches is %d bytes, the limit is %d; send fewer batches per request",
				unit.Topic.Name, i+1, n, maxUnitBytes).With("limit", maxUnitBytes)
		}
	}
	var err error
	r.done.Routed, err = r.outputs.Finish()
	return r.done, err
}

// routeOptions makes an idempotent producer's retry choose the partitions of the first attempt.
func (u Unit) routeOptions(Topic) PartitionerOptions {
	producer := u.Batches[0].ProducerID()
	if producer < 0 {
		return PartitionerOptions{}
	}
	return PartitionerOptions{Sticky: true, Origin: producer + int64(u.Number)}
}

// rewriting is a unit on its way through the pipeline.
type rewriting struct {
	Unit
	source   *Transformer // has the records in the pipeline
	outputs  *Outputs
	done     Rewritten
	asCame   bool // done.Data is the first batch's own bytes
	messages int  // bytes of those of rejected records
}

// maxMessageBytes is what the messages of a unit's rejected records may take together, as each may have a long one.
const maxMessageBytes = 4 << 20

// message is what a rejected record's producer is told.
func (r *rewriting) message(v *pipeline.Verdict) string {
	if r.messages += len(v.Message); r.messages > maxMessageBytes {
		return "(omitted: the messages of earlier records reached the size limit)"
	}
	return v.Message
}

func (w *Rewriter) rewrite(ctx context.Context, x *Transformer, r *rewriting, b *Batch) error {
	if err := x.take(ctx, w.budget, b); err != nil {
		return BatchError(r.Topic.Name, 0, 0, err)
	}
	defer x.Release()
	r.outputs.SetCodec(x.Codec())
	if r.asCame { // another one follows
		r.done.Data, r.asCame = append((*r.done.memory)[:0], r.done.Data...), false
	}
	x.Begin(r.done.Data, RebuildOptions{MaxBatchBytes: r.Topic.MaxMessageBytes, Span: r.spans(b)})
	in := Input{Topic: r.Topic.Name, Partition: r.Number, Place: abi.PlaceWrite, Leave: r.leave, MayStay: true, Brief: true}
	for size := r.Pipeline.partBytes(x.Codec()); x.next(size); {
		r.outputs.BeginRun()
		if err := x.Run(ctx, r.Pipeline, in); err != nil {
			return codedError(err, "produce to %q: %w", r.Topic.Name, err)
		}
		if err := r.take(x, b); err != nil {
			return err
		}
	}
	return r.finish(x, b)
}

// leave refuses what cannot be stored where it is to go: that is the failure of the stage on that record alone.
func (r *rewriting) leave(l *pipeline.Leaving) error {
	source := &r.source.Records()[l.Source]
	hopcount.Sinks.Keep(l.Record, source)
	if r.inbound {
		if err := leaveInbound(l, source); err != nil {
			return err
		}
	}
	if l.Topic != "" {
		if err := r.Pipeline.CheckRoute(l); err != nil {
			return err
		}
		return r.outputs.Check(l)
	}
	return r.Topic.Fits(l.Record, r.outputs.codec)
}

// take takes over what became of the part at hand.
func (r *rewriting) take(x *Transformer, b *Batch) error {
	r.verdicts(x, b)
	r.done.tally.AddResult(&x.Result, 0, len(x.Records()))
	r.done.Times.Observe(x.Records(), &x.Result, 0, len(x.Records()), false)
	var inserted []pipeline.Emitted
	for _, e := range x.Result.Routed {
		overtakes, err := r.overtakes(x, e)
		if overtakes {
			inserted = append(inserted, e)
		} else if err == nil {
			err = r.outputs.AddRef(e.Topic, e.Partition, e.Record, b.RequestIndex(x.Place(e.Source)))
		}
		if err != nil {
			return err
		}
	}
	r.done.Written += x.Result.Left() + len(inserted)
	r.done.Added = r.done.Added || len(inserted) > 0 ||
		!x.Result.OnlyFiltered() && slices.ContainsFunc(x.Result.Own, func(e pipeline.Emitted) bool { return e.Extra })
	if r.NeedKeys {
		r.noteKeyless(x, b, inserted)
	}
	if err := x.keep(inserted); err != nil {
		return fmt.Errorf("produce to %q: %w", r.Topic.Name, err)
	}
	return nil
}

func (r *rewriting) noteKeyless(x *Transformer, b *Batch, inserted []pipeline.Emitted) {
	for _, e := range x.emitted(inserted) {
		index, n := b.RequestIndex(x.Place(e.Source)), len(r.done.Keyless)
		if e.Key == nil && (n == 0 || r.done.Keyless[n-1] != index) {
			r.done.Keyless = append(r.done.Keyless, index)
		}
	}
}

// overtakes reports whether a record is routed to the unit's own partition after an earlier record has stayed there.
// Routed records are written first, so such a record must be stored with the unit's own to keep its place.
func (r *rewriting) overtakes(x *Transformer, e pipeline.Emitted) (bool, error) {
	own := x.Result.Own
	if e.Topic != r.Topic.Name || r.done.Written == 0 && (len(own) == 0 || own[0].Source >= e.Source) {
		return false, nil
	}
	if e.Partition != AnyPartition {
		return e.Partition == r.Number, nil
	}
	t, err := r.outputs.Topic(e.Topic) // a retry must use the partition count of its plan
	if err != nil {
		return false, err
	}
	return t.Partitions == 1 || e.Key != nil && record.PartitionForKey(e.Key, t.Partitions) == r.Number, nil
}

// verdicts notes the records that are not simply written.
func (r *rewriting) verdicts(x *Transformer, b *Batch) {
	if x.Result.Unchanged() {
		return
	}
	if gone := len(x.Records()) - x.Result.Left(); gone > 0 { // most of them are dropped, if any
		r.done.Dropped = slices.Grow(r.done.Dropped, gone)
	}
	if x.Result.Brief() {
		next := 0
		for _, s := range x.Result.Kept {
			r.dropped(x, b, next, s.First)
			next = s.End
		}
		r.dropped(x, b, next, len(x.Records()))
		return
	}
	for i := range x.Result.Verdicts {
		switch v := &x.Result.Verdicts[i]; v.Kind {
		case pipeline.Dropped:
			r.done.Dropped = append(r.done.Dropped, b.RequestIndex(x.Place(i)))
		case pipeline.Rejected:
			r.done.Rejected = append(r.done.Rejected, Rejected{
				Index: b.RequestIndex(x.Place(i)), Code: int(v.Code), Message: r.message(v), Module: r.Pipeline.StageName(v.Stage),
			})
		}
	}
}

// dropped notes records [from, to) of the part at hand.
func (r *rewriting) dropped(x *Transformer, b *Batch, from, to int) {
	for i := from; i < to; i++ {
		r.done.Dropped = append(r.done.Dropped, b.RequestIndex(x.Place(i)))
	}
}

// finish adds the bytes of what is left for the topic itself.
func (r *rewriting) finish(x *Transformer, b *Batch) (err error) {
	if len(r.done.Data) == 0 && x.Untouched() {
		r.done.Data, r.asCame = b.Data, true // the usual case: no copy
		return nil
	}
	if r.done.Data, err = x.End(); err != nil {
		return fmt.Errorf("produce to %q: %w", r.Topic.Name, err)
	}
	*r.done.memory = r.done.Data
	return nil
}

// spans reports whether a batch keeps all its offsets, whatever is left of it: when others of the unit follow it, whose
// offsets must be what their producer counts on, or when an idempotent producer counts on its sequence.
func (r *rewriting) spans(b *Batch) bool {
	return b.ProducerID() >= 0 || b.Data != nil && (r.Span || b != &r.Batches[len(r.Batches)-1])
}
