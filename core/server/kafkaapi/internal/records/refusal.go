package records

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
)

// preventCommit keeps the transaction of a refused batch from committing, unless clients send the records again after
// this code. Otherwise a client that ignores the error could commit the records that were routed before it.
func (h *handlers) preventCommit(ctx context.Context, batch record.Batch, err error, code int16) {
	if len(batch) < record.HeaderSize || !batch.IsTransactional() || batch.IsControl() {
		return
	}
	t := batch.Transaction()
	resent := kerr.IsRetriable(kerr.ErrorForCode(code)) || code == kerr.MessageTooLarge.Code || // split, then resent
		errcode.Is(err, errcode.OutOfOrderSequence) // after the batch before it
	if !resent && t.ProducerID >= 0 && t.Epoch >= 0 && t.Epoch <= record.MaxTransactionEpoch {
		h.Broker.FailTransaction(ctx, t)
	}
}
