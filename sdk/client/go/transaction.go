package client

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/record"
)

// transactionBufferBytes is about how much a transaction keeps back until it writes.
const transactionBufferBytes = 512 << 10

var errTransactionOver = errors.New("the transaction is over")

// Transaction takes records that readers get together or not at all. After its first error it cannot be committed. Not for
// concurrent use.
type Transaction struct {
	c       *Client
	limits  *batchLimits
	timeout time.Duration // how long a write waits for admission
	commit  api.TransactionCommit
	batches map[partitionKey]*record.Builder // not written yet
	bytes   int                              // of these
	err     error
}

// Send adds a copy of a record, for the partition that its key decides. Without a timestamp it gets the present time. It is written
// when enough has gathered, and before the commit.
func (tx *Transaction) Send(ctx context.Context, topic string, r Record) error {
	return tx.SendTo(ctx, topic, AnyPartition, r)
}

// SendTo is Send to one partition. There is no order between its records and those of Send.
func (tx *Transaction) SendTo(ctx context.Context, topic string, partition int32, r Record) error {
	if tx.err != nil || tx.bytes+len(r.Key)+len(r.Value) > transactionBufferBytes {
		if err := tx.Flush(ctx); err != nil {
			return err
		}
	}
	to := partitionKey{topic, partition}
	if tx.batches[to] == nil {
		tx.batches[to] = new(record.Builder)
	}
	if r.Timestamp == 0 {
		r.Timestamp = time.Now().UnixMilli()
	}
	w := tx.batches[to]
	before := w.Bytes()
	w.Append(r)
	tx.bytes += w.Bytes() - before
	return nil
}

// Flush writes what was sent. A record that a pipeline rejects is an error, with CodeInvalidRecord.
func (tx *Transaction) Flush(ctx context.Context) error {
	if tx.err != nil {
		return tx.err
	}
	outcomes := make(chan error)
	for to, w := range tx.batches {
		go func() { outcomes <- tx.write(ctx, to, w) }()
	}
	for range len(tx.batches) {
		// A write that fails aborts the transaction, for which the others may be refused: its error is the one to tell.
		if err := <-outcomes; tx.err == nil || IsCode(tx.err, CodeInvalidProducerEpoch) {
			tx.err = cmp.Or(err, tx.err)
		}
	}
	clear(tx.batches)
	tx.bytes = 0
	return tx.err
}
