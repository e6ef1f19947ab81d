package coordination

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/wasmill/wasmill/core/consume/txn"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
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

// FailTransaction implements broker.Broker.FailTransaction.
func (x *Transactions) FailTransaction(ctx context.Context, t record.Transaction) {
	x.failed.add(t)
	if err := x.reportFailure(context.WithoutCancel(ctx), t); err != nil {
		x.Logger.Debug("cannot abort the transaction of a failed write; retrying", "transaction", t, "error", err)
	}
}

// reportFailure tells the coordinator of a failed write.
func (x *Transactions) reportFailure(ctx context.Context, t record.Transaction) error {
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
func (x *Transactions) retryFailures(ctx context.Context) {
	unavailable := map[int32]bool{}
	for _, t := range x.failed.all() {
		if number := partitionOfProducer(t.ProducerID); !unavailable[number] {
			unavailable[number] = x.reportFailure(ctx, t) != nil
		}
	}
}
