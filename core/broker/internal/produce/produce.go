package produce

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"sync/atomic"

	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/broker/internal/intake"
	"github.com/wasmill/wasmill/core/broker/internal/lease"
	"github.com/wasmill/wasmill/core/broker/internal/reconcile"
	"github.com/wasmill/wasmill/core/broker/internal/remote"
	"github.com/wasmill/wasmill/core/broker/internal/request"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/errcode/remedy"
	"github.com/wasmill/wasmill/core/guard/admission"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/storage/partition"
	"github.com/wasmill/wasmill/core/stream/transform"
)

// ProduceBatches implements broker.Broker.ProduceBatches.
func (w *Writer) ProduceBatches(ctx context.Context, topicName string, number int32, body []byte) (*ProduceResult, error) {
	result, err := w.produceBatches(ctx, nil, topicName, number, body)
	w.afterBatches(ctx, body, result, err)
	return result, err
}

func (w *Writer) produceBatches(ctx context.Context, in *record.Transaction, topicName string, number int32, body []byte) (*ProduceResult, error) {
	r, err := w.openProduceIn(ctx, topicName, in, body)
	if err != nil {
		return nil, err
	}
	defer r.close()
	r.transaction = in
	if result, err := r.passOn(ctx, number, body); !errors.Is(err, remote.ErrHere) {
		return result, err
	}
	batches, err := r.check(ctx, number, body)
	if err != nil {
		return nil, err
	}
	r.copies = w.Bodies.Reserve(len(body))
	parts, err := r.distribute(ctx, number, batches)
	if err != nil {
		return nil, err
	}
	last := batches[len(batches)-1]
	return r.produce(ctx, parts, size{batches: len(batches), records: last.First + last.Count(), bytes: len(body)})
}

// ProduceRecords implements broker.Broker.ProduceRecords.
func (w *Writer) ProduceRecords(ctx context.Context, topicName string, recs []InputRecord) (*ProduceResult, error) {
	return w.produceRecords(ctx, nil, topicName, recs, record.CodecNone)
}

func (w *Writer) produceRecords(ctx context.Context, in *record.Transaction, topicName string, recs []InputRecord, codec record.Codec) (*ProduceResult, error) {
	r, err := w.openProduceIn(ctx, topicName, in, nil)
	if err != nil {
		return nil, err
	}
	defer r.close()
	r.transaction = in
	parts, err := r.collect(recs, r.partitioner(codec, true))
	if err != nil {
		return nil, err
	}
	return r.produce(ctx, parts, sizeOfRecords(parts, len(recs)))
}

// openProduce begins a client's request by metadata that is new enough for it.
func (w *Writer) openProduce(ctx context.Context, topicName string) (*produceRequest, error) {
	return w.openProduceIn(ctx, topicName, nil, nil)
}

// openProduceIn is openProduce for a request that may belong to a transaction: in, or else the one that its batches name.
func (w *Writer) openProduceIn(ctx context.Context, topicName string, in *record.Transaction, batches []byte) (*produceRequest, error) {
	if err := w.Fresh.AwaitCurrent(ctx); err != nil {
		return nil, err
	}
	r, err := w.open(ctx, topicName)
	if w.Fresh.MayKnow(ctx, &err, topicName) {
		r, err = w.open(ctx, topicName)
	}
	if err == nil && r.held() {
		r, err = w.openReleased(ctx, r, cmp.Or(in, transactionOf(batches)))
	}
	if check, ok := ctx.Value(conditionKey{}).(func() error); ok && err == nil {
		if err := check(); err != nil {
			r.close()
			return nil, err
		}
		r.conditional = true
	}
	return r, err
}

// maxRequestRecords bounds what must be remembered of each record of a request, as for its answer. Very many fit into a body when
// they are compressed.
const maxRequestRecords = 1 << 20

// size is what a request brought, for the observer.
type size struct{ batches, records, bytes int }

// sizeOfRecords is the size of records that came one by one.
func sizeOfRecords(parts []transform.Part, records int) size {
	came := size{records: records}
	for _, p := range parts {
		came.batches += len(p.Batches)
		for i := range p.Batches {
			came.bytes += p.Batches[i].Bytes()
		}
	}
	return came
}

// Writer is the way of records in.
type Writer struct {
	Destinations
	Observer Observer
	Bodies   *admission.Budget
	Unpack   *record.Budget
	Guests   *catalog.GuestShares
	Loader   *transform.Loader // for versions of pipelines that were replaced
	Fresh    *reconcile.Freshness
	Lanes    *intake.Lanes
	Changes  *reconcile.Proposer
	// ManualTime is that of broker.Options.
	ManualTime bool

	routing *routingLocks
	claims  *claims
	stalls  *stalls
}

// NewWriter completes w, whose dependencies must be set.
func NewWriter(w *Writer) *Writer {
	w.routing, w.claims, w.stalls = new(routingLocks), new(claims), new(stalls)
	return w
}

// Observer is the part of broker.Observer that counts produce requests.
type Observer interface {
	Received(topic string, batches, records, bytes int)
	Produced(topic string, result *ProduceResult)
}

// produceRequest is a request to one topic. It sees one state of the topic and one version of its pipeline.
type produceRequest struct {
	*Writer
	topic     *catalog.TopicState
	pipeline  *transform.Pipeline // nil: the topic has none
	permit    *lease.Permit       // guards every append
	unpacked  *record.Unpacked    // the batches' records, if they are needed; nil if not
	budget    *record.Budget      // for the batches to be unpacked in
	rewriting atomic.Int32        // parts that have not yet been through the pipeline
	release   func()              // gives back what is held for the pipeline; nil if nothing is
	relayed   bool                // it comes from another broker or is direct, and goes to none
	keyed     bool                // the batches name the producers that the request's key stands for
	out       outcome

	copies admission.Reservation // memory of batches that are split by partition

	transaction *record.Transaction // of all that it writes; nil for none
	direct      *Direct             // nil unless the request is one
	conditional bool                // see WithCondition

	// few is room for what the usual request has: one batch for one partition.
	few struct {
		batches [1]transform.Batch
		parts   [1]transform.Part
		writes  [1]write
	}
}

var unpackedRequests = sync.Pool{New: func() any { return new(record.Unpacked) }}

// enter finds a topic and a permit to write to it. It waits briefly for the lease, or for a pipeline that is loading.
func (w *Writer) enter(ctx context.Context, topicName string) (*catalog.TopicState, *lease.Permit, error) {
	for {
		t, err := w.Writable(topicName)
		if err != nil {
			return nil, nil, err
		}
		if permit, err := t.Permits.Enter(ctx); permit != nil || err != nil {
			return t, permit, err
		}
	}
}

// open begins a request; close must end it.
func (w *Writer) open(ctx context.Context, topicName string) (*produceRequest, error) {
	t, permit, err := w.enter(ctx, topicName) // before Acquire: the pipeline must not be older than the permit
	if err != nil {
		return nil, err
	}
	r := &produceRequest{
		Writer: w, topic: t, permit: permit, pipeline: t.Write.Acquire(), budget: w.Unpack,
		out: outcome{result: ProduceResult{Topic: t.Name}},
	}
	if r.pipeline != nil {
		r.budget = w.Guests.Of(&t.Guests).Unpack
	}
	return r, nil
}

// hold counts a body of n bytes, or as many of records, among what waits for modules, if it will.
func (r *produceRequest) hold(n int) (err error) {
	if r.pipeline != nil && r.release == nil {
		r.release, err = r.Guests.Of(&r.topic.Guests).Hold(n)
	}
	return err
}

func (r *produceRequest) close() {
	r.permit.Leave()
	r.pipeline.Release()
	r.copies.Release()
	if r.release != nil {
		r.release()
	}
	if r.unpacked != nil {
		r.unpacked.Release()
		unpackedRequests.Put(r.unpacked)
	}
}

// check validates the batches against the topic's limits. Their records stay decoded if they are needed
// again: to be split by key, or for the pipeline.
func (r *produceRequest) check(ctx context.Context, number int32, body []byte) ([]transform.Batch, error) {
	name := r.topic.Name
	if len(body) == 0 {
		return nil, errcode.New(errcode.InvalidRequest, "produce to %q: the body holds no record batch", name)
	}
	if err := r.hold(len(body)); err != nil {
		return nil, err
	}
	if r.pipeline != nil || r.splits(number) {
		r.unpacked = unpackedRequests.Get().(*record.Unpacked)
	}
	limits := record.DefaultLimits()
	limits.MaxBatchBytes, limits.Timestamps = r.topic.Config.MaxMessageBytes, r.timestamps()
	batches := r.few.batches[:0]
	position, records := 0, 0
	for data, err := range record.All(body) {
		if err == nil {
			err = r.validate(ctx, data, limits)
		}
		if err != nil {
			return nil, transform.BatchError(name, len(batches), position, err)
		}
		if err := r.checkTransaction(data, len(batches)); err != nil {
			return nil, err
		}
		if err := r.checkProducer(ctx, data.ProducerID(), len(batches)); err != nil {
			return nil, err
		}
		batches = append(batches, transform.Batch{Data: data, First: records})
		position += len(data)
		if records += int(data.Count()); records > maxRequestRecords && r.unpacked != nil {
			return nil, errcode.New(errcode.RecordListTooLarge,
				"produce to %q: the request has %d records or more, the limit is %d when records are processed individually; send fewer per request",
				name, records, maxRequestRecords).With("limit", maxRequestRecords)
		}
	}
	if r.unpacked != nil && r.unpacked.Kept() {
		for i := range batches {
			batches[i].Decoded = r.unpacked.Batch(i)
		}
	}
	return batches, nil
}

// checkProducer refuses the id of a batch's producer unless the cluster has given it out, perhaps a moment ago, or the
// request's key stands for it.
func (r *produceRequest) checkProducer(ctx context.Context, id int64, batch int) error {
	if id < 0 || r.Image().GaveProducerID(id) || r.keyed && id >= partition.FirstKeyID {
		return nil
	}
	if err := r.Fresh.Refresh(ctx); err != nil {
		return err
	}
	if r.Image().GaveProducerID(id) {
		return nil
	}
	if r.transaction != nil {
		return remedy.InitTransactions.New(errcode.InvalidProducerIDMapping,
			"produce to %q: batch %d belongs to a transaction of producer %d, which this cluster does not know",
			r.topic.Name, batch, id).With("batch", batch)
	}
	return remedy.AllocateProducerID.New(errcode.UnknownProducerID,
		"produce to %q: batch %d has producer id %d, which this cluster has not issued",
		r.topic.Name, batch, id).With("batch", batch)
}

func (r *produceRequest) validate(ctx context.Context, data record.Batch, limits record.Limits) error {
	if r.unpacked == nil {
		return r.budget.ValidateProduced(ctx, data, limits)
	}
	return r.unpacked.Add(ctx, r.budget, data, limits)
}

// splits says whether batches for a partition number must be taken apart.
func (r *produceRequest) splits(number int32) bool {
	return number == request.AnyPartition && r.topic.Meta.Partitions > 1
}

// distribute assigns the batches to partitions: as they are, or taken apart into one batch per partition, in
// the codec that they came in.
func (r *produceRequest) distribute(ctx context.Context, number int32, batches []transform.Batch) ([]transform.Part, error) {
	if !r.splits(number) {
		if number == request.AnyPartition {
			number = 0
		}
		return append(r.few.parts[:0], transform.Part{Number: number, Batches: batches}), nil
	}
	for i := range batches {
		if batches[i].ProducerID() >= 0 {
			return nil, remedy.NamePartition.New(errcode.InvalidRequest,
				"produce to %q: batches of an idempotent producer must name their partition", r.topic.Name)
		}
	}
	return r.partitioner(batches[0].Data.Codec(), batches[0].Decoded != nil).Split(ctx, r.budget, batches)
}

// partitioner sorts the request's own records. With a pipeline to come they are not encoded before it, if
// they stay in memory until then.
func (r *produceRequest) partitioner(codec record.Codec, stay bool) *transform.Partitioner {
	return transform.NewPartitioner(r.topic.Routing(), transform.PartitionerOptions{
		Codec: codec, Drafts: stay && r.pipeline != nil, Reserve: r.copies.Add,
	})
}

// collect sorts records that came one by one into batches.
func (r *produceRequest) collect(recs []InputRecord, p *transform.Partitioner) ([]transform.Part, error) {
	if len(recs) == 0 {
		return nil, errcode.New(errcode.InvalidRequest, "produce to %q: the request holds no records", r.topic.Name)
	}
	timestamps := r.timestamps()
	for i, rec := range recs {
		if err := timestamps.Check(rec.Timestamp); err != nil {
			return nil, errcode.New(errcode.InvalidTimestamp, "produce to %q: record %d: %w", r.topic.Name, i, err).With("record", i)
		}
		if err := p.Add(rec.Record, rec.Partition, i); err != nil {
			return nil, err
		}
	}
	return p.Finish()
}
