package broker

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/partition"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/txn"
)

const (
	// transactionsTopic is the internal topic of transactional ids.
	transactionsTopic = "__transactions"
	// transactionsVersion is the version of the cluster from which all brokers know markers.
	transactionsVersion = 4

	defaultTransactionTimeout = time.Minute
	minTransactionTimeout     = time.Second
	// maxTransactionTimeout bounds how long a producer can hold up readers (Kafka: transaction.max.timeout.ms).
	maxTransactionTimeout = 15 * time.Minute
)

// transactions are the coordinators of transactions, and the cluster as these see it.
type transactions struct {
	coordinators[*txn.Coordinator, txn.Request, txn.Answer]
	counts txn.Counts
	failed failedTransactions
}

func newTransactions(b *Broker) *transactions {
	x := new(transactions)
	x.topic, x.needs = transactionsTopic, transactionsVersion
	x.start = func(p *partition.Partition, logger *slog.Logger) *txn.Coordinator {
		c := txn.New(p, x, &x.counts, logger)
		c.UseBudget(b.stateBudget)
		return c
	}
	x.question = func(*txn.Request) question { return question{repeatable: true} }
	x.register(b)
	return x
}

// coordinate has a request carried out by the coordinator of its transactional id, or else of its transaction.
func (x *transactions) coordinate(ctx context.Context, r *txn.Request) (*txn.Answer, error) {
	find := x.find
	if r.Do == txn.Init {
		find = x.open
	}
	t, err := find(ctx)
	if errcode.Is(err, errcode.UnknownTopicOrPartition) {
		err = r.Unknown()
	}
	if err != nil {
		return nil, err
	}
	if r.ID == "" {
		return x.ask(ctx, t, partitionOfProducer(r.Transaction.ProducerID), r)
	}
	return x.ask(ctx, t, partitionOf(r.ID), r)
}

// serve is coordinate for a client's request, which names a transactional id.
func (x *transactions) serve(ctx context.Context, r *txn.Request) (*txn.Answer, error) {
	if err := metadata.CheckName(errcode.InvalidRequest, "transactional id", r.ID); err != nil {
		return nil, err
	}
	return x.coordinate(ctx, r)
}

// next is serve for a request that is answered with the producer's next transaction.
func (x *transactions) next(ctx context.Context, r *txn.Request) (record.Transaction, error) {
	answer, err := x.serve(ctx, r)
	if err != nil {
		return record.Transaction{}, err
	}
	return answer.Next, nil
}

// InitTransactions gives a transactional id to a producer, and returns its first transaction. Producers that had the id before are
// fenced, and what they left open is aborted.
func (b *Broker) InitTransactions(ctx context.Context, id string, init api.TransactionInit) (record.Transaction, error) {
	ms := cmp.Or(init.TimeoutMS, defaultTransactionTimeout.Milliseconds())
	if least, most := minTransactionTimeout.Milliseconds(), maxTransactionTimeout.Milliseconds(); ms < least || ms > most {
		return record.Transaction{}, errcode.New(errcode.InvalidTransactionTimeout, "timeout_ms is %d; it must be from %d to %d", ms, least, most)
	}
	return b.transactions.next(ctx, &txn.Request{Do: txn.Init, ID: id, Timeout: time.Duration(ms) * time.Millisecond})
}

// CommitTransaction commits a transaction, together with the position of a member of a group unless both are left out. It returns
// the next transaction when every partition has the marker. It may be repeated.
func (b *Broker) CommitTransaction(ctx context.Context, id string, t record.Transaction, group string, at *api.GroupPosition) (record.Transaction, error) {
	if (group == "") != (at == nil) {
		return record.Transaction{}, errcode.New(errcode.InvalidRequest, "commit transaction %v: give both group and position, or neither", t)
	}
	if at != nil {
		if err := metadata.CheckName(errcode.InvalidGroupID, "consumer group", group); err != nil {
			return record.Transaction{}, err
		}
	}
	if b.transactions.failed.has(t) {
		if err := b.transactions.reportFailure(ctx, t); err != nil {
			return record.Transaction{}, err
		}
	}
	return b.transactions.next(ctx, &txn.Request{Do: txn.Commit, ID: id, Transaction: t, Participant: txn.Participant{Group: group}, Position: at})
}

// AbortTransaction aborts a transaction, and returns the next one. It may be repeated, and may follow a timeout.
func (b *Broker) AbortTransaction(ctx context.Context, id string, t record.Transaction) (record.Transaction, error) {
	return b.transactions.next(ctx, &txn.Request{Do: txn.Abort, ID: id, Transaction: t})
}

// Transaction describes a transactional id.
func (b *Broker) Transaction(ctx context.Context, id string) (*api.TransactionState, error) {
	answer, err := b.transactions.serve(ctx, &txn.Request{Do: txn.Describe, ID: id})
	if err != nil {
		return nil, err
	}
	shape := transactionShape(id, answer.States[id])
	return &shape, nil
}

// Transactions lists the transactional ids by name, without partitions and groups.
func (b *Broker) Transactions(ctx context.Context) (all []api.TransactionState, err error) {
	t, err := b.transactions.find(ctx)
	if errcode.Is(err, errcode.UnknownTopicOrPartition) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	for number := range t.meta.Partitions {
		answer, err := b.transactions.ask(ctx, t, number, &txn.Request{Do: txn.List})
		if err != nil {
			return nil, err
		}
		for id, s := range answer.States {
			all = append(all, transactionShape(id, s))
		}
	}
	slices.SortFunc(all, func(a, b api.TransactionState) int { return strings.Compare(a.ID, b.ID) })
	return all, nil
}

func transactionShape(id string, s txn.State) api.TransactionState {
	shape := api.TransactionState{ID: id, State: string(s.Status), Transaction: s.Current.String(), TimeoutMS: s.Timeout.Milliseconds()}
	if s.Open() {
		shape.OpenSince = s.Since.Truncate(time.Millisecond)
	}
	for _, p := range s.Participants {
		if p.Group != "" {
			shape.Groups = append(shape.Groups, p.Group)
		} else {
			shape.Partitions = append(shape.Partitions, api.TransactionPartition{Topic: p.Topic, Partition: p.Partition})
		}
	}
	return shape
}

// TransactionFigures are those of the transactions that a broker coordinates.
type TransactionFigures struct {
	Committed, Aborted, TimedOut int64 // since its start; those that timed out are aborted too
	Open                         int64
	Oldest                       time.Duration // of the open ones
}

// TransactionFigures are for metrics.
func (b *Broker) TransactionFigures() TransactionFigures {
	counts := &b.transactions.counts
	f := TransactionFigures{Committed: counts.Committed.Load(), Aborted: counts.Aborted.Load(), TimedOut: counts.TimedOut.Load()}
	for c := range b.transactions.led {
		for _, s := range c.States() {
			if s.Open() {
				f.Open, f.Oldest = f.Open+1, max(f.Oldest, time.Since(s.Since))
			}
		}
	}
	return f
}
