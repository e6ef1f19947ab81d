package broker

import (
	"context"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/access"
	"github.com/wasmill/wasmill/core/broker/internal/fetch"
	"github.com/wasmill/wasmill/core/guard/auth"
	"github.com/wasmill/wasmill/core/guard/quota"
	"github.com/wasmill/wasmill/core/record"
)

// admitWrite authorizes a write and charges its bytes. A refusal aborts the write's transaction like any other failure.
func (b *Broker) admitWrite(ctx context.Context, w access.Write) (context.Context, access.Tab, error) {
	if err := b.producers.Write(ctx, w); err != nil {
		if t, aborts := w.Aborts(err); aborts {
			b.FailTransaction(ctx, t)
		}
		return ctx, access.Tab{}, err
	}
	ctx, tab := b.quotas.Open(ctx)
	tab.ChargeWrite(w)
	return ctx, tab, nil
}

// ProduceBatches writes record batches that lie back to back in body, to one partition or, with
// AnyPartition, split by key as Kafka's clients do. body is patched in place and must be left alone
// until the call returns. Batches of one partition are written as a unit if none of their records is
// an idempotent producer's, else one by one in order. The result is valid although some partitions
// failed, which then carry their error; the call's error is for requests of which nothing was tried.
func (b *Broker) ProduceBatches(
	ctx context.Context, topicName string, number int32, body []byte,
) (*ProduceResult, error) {
	ctx, tab, err := b.admitWrite(ctx, access.Write{Topic: topicName, Batches: body})
	if err != nil {
		return nil, err
	}
	defer tab.ChargeFuel()
	return watchWrite(b.delays, topicName, number, func() (*ProduceResult, error) {
		return b.writer.ProduceBatches(ctx, topicName, number, body)
	})
}

// ProduceRecords writes records that came one by one. The rest is as with ProduceBatches.
func (b *Broker) ProduceRecords(ctx context.Context, topicName string, recs []InputRecord) (*ProduceResult, error) {
	ctx, tab, err := b.admitWrite(ctx, access.Write{Topic: topicName, Records: recs})
	if err != nil {
		return nil, err
	}
	defer tab.ChargeFuel()
	return watchWrite(b.delays, topicName, AnyPartition, func() (*ProduceResult, error) {
		return b.writer.ProduceRecords(ctx, topicName, recs)
	})
}

// ProduceOnce is ProduceRecords for a request that may have been made before, under the same key and with the same records.
func (b *Broker) ProduceOnce(ctx context.Context, topicName, key string, recs []InputRecord) (*ProduceResult, error) {
	ctx, tab, err := b.admitWrite(ctx, access.Write{Topic: topicName, Records: recs})
	if err != nil {
		return nil, err
	}
	defer tab.ChargeFuel()
	return watchWrite(b.delays, topicName, AnyPartition, func() (*ProduceResult, error) {
		return b.writer.ProduceOnce(ctx, topicName, b.producers.Key(ctx, key), recs)
	})
}

// ProduceBatchesIn is ProduceBatches in a transaction. After any error, also of one partition, that is to be aborted. Unless the
// write may be repeated, the broker sees to it that no commit succeeds.
func (b *Broker) ProduceBatchesIn(
	ctx context.Context, t record.Transaction, topicName string, number int32, body []byte,
) (*ProduceResult, error) {
	ctx, tab, err := b.admitWrite(ctx, access.Write{Topic: topicName, Batches: body, In: &t})
	if err != nil {
		return nil, err
	}
	defer tab.ChargeFuel()
	return watchWrite(b.delays, topicName, number, func() (*ProduceResult, error) {
		return b.writer.ProduceBatchesIn(ctx, t, topicName, number, body)
	})
}

// ProduceRecordsIn is ProduceRecords in a transaction. The rest is as with ProduceBatchesIn.
func (b *Broker) ProduceRecordsIn(
	ctx context.Context, t record.Transaction, topicName string, recs []InputRecord,
) (*ProduceResult, error) {
	ctx, tab, err := b.admitWrite(ctx, access.Write{Topic: topicName, Records: recs, In: &t})
	if err != nil {
		return nil, err
	}
	defer tab.ChargeFuel()
	return watchWrite(b.delays, topicName, AnyPartition, func() (*ProduceResult, error) {
		return b.writer.ProduceRecordsIn(ctx, t, topicName, recs)
	})
}

// Fetch reads from every partition asked for. It answers as soon as MinBytes of batches are there, a
// partition has more than one read takes, fails or is deleted, or Wait is over; a request that waits holds no buffer. The answer's
// buffers belong to the caller until Release. The call's own error is for requests that name nothing or
// when the broker is out of memory for answers; what fails in one partition is that partition's error.
func (b *Broker) Fetch(ctx context.Context, req FetchRequest) (_ *FetchResponse, err error) {
	if req.Partitions, err = b.stageTables.completeFetch(ctx, req.Partitions); err != nil {
		return nil, err
	}
	if b.guard.Off() {
		return b.reader.Fetch(ctx, req)
	}
	ctx, tab := b.quotas.Open(ctx)
	if req.Wait > 0 || tab.Limited() {
		return b.watchedFetch(ctx, tab, req)
	}
	if err := b.readers.Partitions(ctx, req.Partitions); err != nil {
		return nil, err
	}
	resp, err := b.reader.Fetch(ctx, req)
	if err != nil {
		return nil, err
	}
	if err := b.readers.Partitions(ctx, req.Partitions); err != nil { // a name may be new here
		resp.Release()
		return nil, err
	}
	return resp, nil
}

// watchedFetch is Fetch for a request that can wait for records or for its quota.
func (b *Broker) watchedFetch(ctx context.Context, tab access.Tab, req FetchRequest) (*FetchResponse, error) {
	defer tab.ChargeFuel()
	req.Partitions = tab.Limit(req.Partitions)
	check := func() error { return b.readers.Partitions(ctx, req.Partitions) }
	resp, err := access.Watched(ctx, b.guard, check, func(ctx context.Context) (*FetchResponse, error) {
		b.quotas.Pace(ctx)
		return b.reader.Fetch(ctx, req)
	}, (*FetchResponse).Release)
	if err == nil {
		tab.Charge(quota.FetchedBytes, fetch.BatchBytes(resp))
	}
	return resp, err
}

// ResolveOffset turns earliest, latest or a time into an offset of a topic's or view's partition.
func (b *Broker) ResolveOffset(ctx context.Context, name string, number int32, spec OffsetSpec) (int64, error) {
	if err := b.guard.AllowSource(ctx, auth.Describe, name); err != nil {
		return 0, err
	}
	result, err := b.reader.ResolveOffset(ctx, name, number, spec)
	if err := b.guard.AllowSource(ctx, auth.Describe, name); err != nil { // the name may be new here
		return 0, err
	}
	return result, err
}

// InitTransactions gives a transactional id to a producer, and returns its first transaction. Producers that had the id before are
// fenced, and what they left open is aborted.
func (b *Broker) InitTransactions(
	ctx context.Context, id string, init api.TransactionInit,
) (record.Transaction, error) {
	if err := b.guard.Allow(ctx, auth.Write, auth.TransactionalID.Named(id)); err != nil {
		return record.Transaction{}, err
	}
	return b.transactions.InitTransactions(ctx, id, init)
}

// CommitTransaction commits a transaction, together with the position of a member of a group unless both are left out. It returns
// the next transaction when every partition has the marker. It may be repeated.
func (b *Broker) CommitTransaction(
	ctx context.Context, id string, t record.Transaction, group string, at *api.GroupPosition,
) (record.Transaction, error) {
	if err := b.guard.Allow(ctx, auth.Write, auth.TransactionalID.Named(id)); err != nil {
		return record.Transaction{}, err
	}
	if at != nil {
		if err := b.readers.Position(ctx, group, at); err != nil {
			return record.Transaction{}, err
		}
	}
	if b.producers.Refused(ctx, t) {
		if err := b.producers.Transaction(ctx, t); err != nil {
			return record.Transaction{}, err
		}
		b.transactions.FailTransaction(ctx, t)
	}
	return b.transactions.CommitTransaction(ctx, id, t, group, at)
}

// AbortTransaction aborts a transaction, and returns the next one. It may be repeated, and may follow a timeout.
func (b *Broker) AbortTransaction(ctx context.Context, id string, t record.Transaction) (record.Transaction, error) {
	if err := b.guard.Allow(ctx, auth.Write, auth.TransactionalID.Named(id)); err != nil {
		return record.Transaction{}, err
	}
	return b.transactions.AbortTransaction(ctx, id, t)
}

// Transaction describes a transactional id.
func (b *Broker) Transaction(ctx context.Context, id string) (*api.TransactionState, error) {
	if err := b.guard.Allow(ctx, auth.Describe, auth.TransactionalID.Named(id)); err != nil {
		return nil, err
	}
	return b.transactions.Transaction(ctx, id)
}

// Transactions lists the transactional ids by name, without partitions and groups.
func (b *Broker) Transactions(ctx context.Context) (all []api.TransactionState, err error) {
	return access.List(ctx, b.guard, auth.TransactionalID, b.transactions.Transactions,
		func(x api.TransactionState) string { return x.ID })
}

// FailTransaction aborts a transaction because one of its writes failed, even if ctx has ended. Otherwise a client that
// ignores the error would commit in part, and a retry could commit records twice. A server calls it for a write that it
// refuses itself. If the coordinator is unavailable, the broker retries and forwards no commit until it succeeds.
func (b *Broker) FailTransaction(ctx context.Context, t record.Transaction) {
	if b.producers.MayFail(ctx, t) {
		b.transactions.FailTransaction(ctx, t)
	}
}
