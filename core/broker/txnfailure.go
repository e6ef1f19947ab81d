package broker

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/txn"
)

const (
	// reportFailureWait bounds how long the response to a failed write waits for the transaction coordinator.
	reportFailureWait = 2 * time.Second
	// maxUnreportedFailures bounds the memory of failedTransactions.
	maxUnreportedFailures = 100_000
)

// failedTransactions are transactions with a failed write that their coordinator does not know of yet.
type failedTransactions struct {
	mu  sync.Mutex
	set map[record.Transaction]bool
}

func (f *failedTransactions) add(t record.Transaction) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.set == nil {
		f.set = map[record.Transaction]bool{}
	}
	if len(f.set) < maxUnreportedFailures {
		f.set[t] = true
	}
}

func (f *failedTransactions) remove(t record.Transaction) {
	f.mu.Lock()
	defer f.mu.Unlock()
	delete(f.set, t)
}

func (f *failedTransactions) has(t record.Transaction) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.set[t]
}

func (f *failedTransactions) all() []record.Transaction {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Collect(maps.Keys(f.set))
}

// FailTransaction aborts a transaction because one of its writes failed, even if ctx has ended. Otherwise a client that
// ignores the error would commit in part, and a retry could commit records twice. A server calls it for a write that it
// refuses itself. If the coordinator is unavailable, the broker retries and forwards no commit until it succeeds.
func (b *Broker) FailTransaction(ctx context.Context, t record.Transaction) {
	b.transactions.failed.add(t)
	if err := b.transactions.reportFailure(context.WithoutCancel(ctx), t); err != nil {
		b.logger.Debug("cannot abort the transaction of a failed write; retrying", "transaction", t, "error", err)
	}
}

// reportFailure tells the coordinator of a failed write.
func (x *transactions) reportFailure(ctx context.Context, t record.Transaction) error {
	ctx, cancel := context.WithTimeout(ctx, reportFailureWait)
	defer cancel()
	_, err := x.coordinate(ctx, &txn.Request{Do: txn.Fail, Transaction: t})
	if err != nil && !errcode.Is(err, errcode.InvalidProducerIDMapping) {
		return err
	}
	x.failed.remove(t)
	return nil
}

// retryFailures reports the remaining failures. It skips a coordinator after its first error.
func (x *transactions) retryFailures(ctx context.Context) {
	unavailable := map[int32]bool{}
	for _, t := range x.failed.all() {
		if number := partitionOfProducer(t.ProducerID); !unavailable[number] {
			unavailable[number] = x.reportFailure(ctx, t) != nil
		}
	}
}

// afterBatches aborts the transaction that the first batch of a failed write names, if any.
func (x *transactions) afterBatches(ctx context.Context, body []byte, result *ProduceResult, err error) {
	if !anyFailed(result, err) {
		return
	}
	first, _, malformed := record.Split(body)
	if malformed == nil && first.IsTransactional() && first.ProducerID() >= 0 && !safeToRetry(body, result, err) {
		x.broker.FailTransaction(ctx, first.Transaction())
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
