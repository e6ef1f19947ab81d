package broker

import (
	"context"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/peerapi"
	"github.com/wasmill/wasmill/core/record"
)

// A request belongs to a transaction if it names one, or if its batches do, as Kafka's clients send them. All that it writes is a
// part of that: also what a pipeline adds, routes, or sends to a dead-letter topic. Batches are put into the transaction when they
// are appended, so that everything before is as for any request. Only those with a sequence of their own may be repeated.

// ProduceBatchesIn is ProduceBatches in a transaction. After any error, also of one partition, that is to be aborted. Unless the
// write may be repeated, the broker sees to it that no commit succeeds.
func (b *Broker) ProduceBatchesIn(ctx context.Context, t record.Transaction, topicName string, number int32, body []byte) (*ProduceResult, error) {
	result, err := b.produceBatches(ctx, &t, topicName, number, body)
	if anyFailed(result, err) && !safeToRetry(body, result, err) {
		b.FailTransaction(ctx, t)
	}
	return result, err
}

// ProduceRecordsIn is ProduceRecords in a transaction. The rest is as with ProduceBatchesIn.
func (b *Broker) ProduceRecordsIn(ctx context.Context, t record.Transaction, topicName string, recs []InputRecord) (*ProduceResult, error) {
	result, err := b.produceRecords(ctx, &t, topicName, recs, record.CodecNone)
	if anyFailed(result, err) {
		b.FailTransaction(ctx, t)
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
