package produce

import (
	"context"
	"slices"

	"github.com/wasmill/wasmill/core/broker/internal/peerapi"
	"github.com/wasmill/wasmill/core/broker/internal/remote"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/errcode/remedy"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/storage/partition"
)

// Transactions connects writes to the coordinators of their transactions.
type Transactions interface {
	// Append writes to a partition that this broker leads, and registers it with the batches' transaction, if any.
	Append(context.Context, *partition.Partition, peerapi.Partition, partition.Append) (partition.Appended, error)
	// FailTransaction aborts a transaction because one of its writes failed.
	FailTransaction(context.Context, record.Transaction)
}

// A request belongs to a transaction if it names one, or if its batches do, as Kafka's clients send them. All that it writes is a
// part of that: also what a pipeline adds, routes, or sends to a dead-letter topic. Batches are put into the transaction when they
// are appended, so that everything before is as for any request. Only those with a sequence of their own may be repeated.

// ProduceBatchesIn implements broker.Broker.ProduceBatchesIn.
func (w *Writer) ProduceBatchesIn(ctx context.Context, t record.Transaction, topicName string, number int32, body []byte) (*ProduceResult, error) {
	result, err := w.produceBatches(ctx, &t, topicName, number, body)
	if anyFailed(result, err) && !safeToRetry(body, result, err) {
		w.Transactions.FailTransaction(ctx, t)
	}
	return result, err
}

// ProduceRecordsIn implements broker.Broker.ProduceRecordsIn.
func (w *Writer) ProduceRecordsIn(ctx context.Context, t record.Transaction, topicName string, recs []InputRecord) (*ProduceResult, error) {
	result, err := w.produceRecords(ctx, &t, topicName, recs, record.CodecNone)
	if anyFailed(result, err) {
		w.Transactions.FailTransaction(ctx, t)
	}
	return result, err
}

// checkTransaction refuses a batch that cannot be in the request's transaction, which the first batch may name.
func (r *produceRequest) checkTransaction(b record.Batch, index int) error {
	if b.IsTransactional() && r.transaction == nil && index == 0 && b.ProducerEpoch() <= record.MaxTransactionEpoch {
		t := b.Transaction()
		r.transaction = &t
	}
	fits := !b.IsTransactional()
	if r.transaction != nil {
		fits = b.ProducerID() < 0 || b.IsTransactional() && b.Transaction() == *r.transaction
	}
	if fits {
		return nil
	}
	return remedy.SeparateBatches.New(errcode.InvalidRequest,
		"produce to %q: batch %d has another producer, epoch or transaction than the request",
		r.topic.Name, index).With("batch", index)
}

// enlisted is batches as they are appended: as a part of the request's transaction, if it has one.
func (r *produceRequest) enlisted(batches []byte) []byte {
	if r.transaction == nil {
		return batches
	}
	return r.transaction.Enlist(batches)
}

// relay is what has another broker write batches of the request.
func (r *produceRequest) relay(m peerapi.Produce) remote.Question {
	// Also without a pipeline here: the leader may already have one.
	q := remote.Question{ForClient: true}
	if r.conditional { // a deployment waits no longer than the permit lasts
		q.Guard = r.permit
	}
	if r.transaction == nil {
		q.Call, q.Message = peerapi.CallProduce, &m
	} else {
		q.Call, q.Message = peerapi.CallProduceIn, &peerapi.ProduceIn{Produce: m, Transaction: *r.transaction}
	}
	return q
}

// afterBatches aborts the transaction that the first batch of a failed write names, if any.
func (w *Writer) afterBatches(ctx context.Context, body []byte, result *ProduceResult, err error) {
	if !anyFailed(result, err) {
		return
	}
	if in := transactionOf(body); in != nil && !safeToRetry(body, result, err) {
		w.Transactions.FailTransaction(ctx, *in)
	}
}

// anyFailed reports whether any record of a write failed or was rejected by a pipeline.
func anyFailed(result *ProduceResult, err error) bool {
	return err != nil || len(result.Rejected) > 0 ||
		slices.ContainsFunc(result.Partitions, func(p ProducedPartition) bool { return p.Error != nil })
}

// safeToRetry reports whether a failed write can be completed within its transaction: all batches have sequence
// numbers, and all errors are temporary.
func safeToRetry(batches []byte, result *ProduceResult, failure error) bool {
	for b, err := range record.All(batches) {
		if err != nil || !b.HasSequence() {
			return false
		}
	}
	permanent := func(e *errcode.Error) bool {
		return e != nil && e.Code != errcode.OutOfOrderSequence &&
			(!e.Retriable() || e.Code == errcode.UnknownTopicOrPartition)
	}
	if failure != nil {
		return !permanent(errcode.From(failure))
	}
	return len(result.Rejected) == 0 &&
		!slices.ContainsFunc(result.Partitions, func(p ProducedPartition) bool { return permanent(p.Error) })
}
