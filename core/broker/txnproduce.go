package broker

import (
	"context"
	"slices"
	"time"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/peerapi"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/txn"
)

// A request belongs to a transaction if it names one, or if its batches do, as Kafka's clients send them. All that it writes is a
// part of that: also what a pipeline adds, routes, or sends to a dead-letter topic. Batches are put into the transaction when they
// are appended, so that everything before is as for any request. Only those with a sequence of their own may be repeated.

// abortFailedWait bounds how long the answer to a failed write waits for the transaction's coordinator.
const abortFailedWait = 2 * time.Second

// ProduceBatchesIn is ProduceBatches in a transaction. After any error, also of one partition, that is to be aborted. Unless the
// write may be repeated, the broker sees to it that no commit succeeds, if it reaches the coordinator.
func (b *Broker) ProduceBatchesIn(ctx context.Context, t record.Transaction, topicName string, number int32, body []byte) (*ProduceResult, error) {
	result, err := b.produceBatches(ctx, &t, topicName, number, body)
	if anyFailed(result, err) && !allSequenced(body) {
		b.transactions.abortFailed(ctx, t)
	}
	return result, err
}

// ProduceRecordsIn is ProduceRecords in a transaction. The rest is as with ProduceBatchesIn.
func (b *Broker) ProduceRecordsIn(ctx context.Context, t record.Transaction, topicName string, recs []InputRecord) (*ProduceResult, error) {
	result, err := b.produceRecords(ctx, &t, topicName, recs, record.CodecNone)
	if anyFailed(result, err) {
		b.transactions.abortFailed(ctx, t)
	}
	return result, err
}

// afterBatches aborts the transaction that the first batch of a failed write names, if any.
func (x *transactions) afterBatches(ctx context.Context, body []byte, result *ProduceResult, err error) {
	if !anyFailed(result, err) {
		return
	}
	if first, _, malformed := record.Split(body); malformed == nil && first.IsTransactional() && !allSequenced(body) {
		x.abortFailed(ctx, first.Transaction())
	}
}

func anyFailed(result *ProduceResult, err error) bool {
	return err != nil || slices.ContainsFunc(result.Partitions, func(p ProducedPartition) bool { return p.Error != nil })
}

func allSequenced(batches []byte) bool {
	for b, err := range record.All(batches) {
		if err != nil || !b.HasSequence() {
			return false
		}
	}
	return true
}

// abortFailed aborts the transaction of a write that has failed, perhaps because ctx has ended. Else a client that takes no notice
// would commit a part of the write, and one that repeats it, as proxies do after a 503, would commit that part twice.
func (x *transactions) abortFailed(ctx context.Context, t record.Transaction) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), abortFailedWait)
	defer cancel()
	if _, err := x.coordinate(ctx, &txn.Request{Do: txn.Fail, Transaction: t}); err != nil {
		x.broker.logger.Debug("the transaction of a failed write is left to its producer", "transaction", t, "error", err)
	}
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
	return errcode.New(errcode.InvalidRequest,
		"produce to %q: batch %d has another producer, epoch or transaction than the request; send it in one of its own, or copies with ?producer=none",
		r.topic.name, index).With("batch", index)
}

// enlisted is batches as they are appended: as a part of the request's transaction, if it has one.
func (r *produceRequest) enlisted(batches []byte) []byte {
	if r.transaction == nil {
		return batches
	}
	return r.transaction.Enlist(batches)
}

// relay is what has another broker write batches of the request.
func (r *produceRequest) relay(m peerapi.Produce) question {
	if r.transaction == nil {
		return question{call: peerapi.CallProduce, message: &m}
	}
	return question{call: peerapi.CallProduceIn, message: &peerapi.ProduceIn{Produce: m, Transaction: *r.transaction}}
}

func (a *answerer) produceIn(ctx context.Context, m *peerapi.ProduceIn, body []byte) (*peerapi.Produced, error) {
	return a.write(ctx, &m.Transaction, &m.Produce, body)
}
