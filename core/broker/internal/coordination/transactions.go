package coordination

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/broker/internal/remote"
	"github.com/wasmill/wasmill/core/consume/txn"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/storage/partition"
)

const (
	defaultTransactionTimeout = time.Minute
	minTransactionTimeout     = time.Second
	// maxTransactionTimeout bounds how long a producer can hold up readers (Kafka: transaction.max.timeout.ms).
	maxTransactionTimeout = 15 * time.Minute
)

// Transactions are the coordinators of transactions, and the cluster as these see it.
type Transactions struct {
	coordinators[*txn.Coordinator, txn.Request, txn.Answer]
	groups *Groups
	counts txn.Counts
	failed failedTransactions
}

var _ txn.RecoveryCounter = (*Transactions)(nil)

// Connect completes the zero value and registers it with h. It is not a constructor, because the writer of h needs x.
func (x *Transactions) Connect(h *Host, g *Groups) {
	x.groups = g
	x.topic = catalog.TransactionsTopic
	x.start = func(p *partition.Partition, logger *slog.Logger) *txn.Coordinator {
		c := txn.New(p, x, &x.counts, logger)
		c.UseBudget(h.StateBudget)
		return c
	}
	x.question = func(*txn.Request) remote.Question { return remote.Question{Repeatable: true} }
	x.register(h)
}

// coordinate has a request carried out by the coordinator of its transactional id, or else of its transaction.
func (x *Transactions) coordinate(ctx context.Context, r *txn.Request) (*txn.Answer, error) {
	find := x.find
	if r.Do == txn.Init || r.Do == txn.InitKafka {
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
func (x *Transactions) serve(ctx context.Context, r *txn.Request) (*txn.Answer, error) {
	if err := metadata.CheckName(errcode.InvalidRequest, "transactional id", r.ID); err != nil {
		return nil, err
	}
	return x.coordinate(ctx, r)
}

// next is serve for a request that is answered with the producer's next transaction.
func (x *Transactions) next(ctx context.Context, r *txn.Request) (record.Transaction, error) {
	answer, err := x.serve(ctx, r)
	if err != nil {
		return record.Transaction{}, err
	}
	return answer.Next, nil
}

// InitTransactions implements broker.Broker.InitTransactions.
func (x *Transactions) InitTransactions(ctx context.Context, id string, init api.TransactionInit) (record.Transaction, error) {
	ms := cmp.Or(init.TimeoutMS, defaultTransactionTimeout.Milliseconds())
	if least, most := minTransactionTimeout.Milliseconds(), maxTransactionTimeout.Milliseconds(); ms < least || ms > most {
		return record.Transaction{}, errcode.New(errcode.InvalidTransactionTimeout, "timeout_ms is %d; it must be from %d to %d", ms, least, most)
	}
	return x.next(ctx, &txn.Request{Do: txn.Init, ID: id, Timeout: time.Duration(ms) * time.Millisecond})
}

// CommitTransaction implements broker.Broker.CommitTransaction.
func (x *Transactions) CommitTransaction(ctx context.Context, id string, t record.Transaction, group string, at *api.GroupPosition) (record.Transaction, error) {
	if (group == "") != (at == nil) {
		return record.Transaction{}, errcode.New(errcode.InvalidRequest, "commit transaction %v: give both group and position, or neither", t)
	}
	if at != nil {
		if err := metadata.CheckName(errcode.InvalidGroupID, "consumer group", group); err != nil {
			return record.Transaction{}, err
		}
	}
	if x.failed.has(t) {
		if err := x.reportFailure(ctx, t); err != nil {
			return record.Transaction{}, err
		}
	}
	return x.next(ctx, &txn.Request{Do: txn.Commit, ID: id, Transaction: t, Participant: txn.Participant{Group: group}, Position: at})
}

// AbortTransaction implements broker.Broker.AbortTransaction.
func (x *Transactions) AbortTransaction(ctx context.Context, id string, t record.Transaction) (record.Transaction, error) {
	return x.next(ctx, &txn.Request{Do: txn.Abort, ID: id, Transaction: t})
}

// Transaction implements broker.Broker.Transaction.
func (x *Transactions) Transaction(ctx context.Context, id string) (*api.TransactionState, error) {
	answer, err := x.serve(ctx, &txn.Request{Do: txn.Describe, ID: id})
	if err != nil {
		return nil, err
	}
	shape := transactionShape(id, answer.States[id])
	return &shape, nil
}

// TransactionalID returns the transactional id that has the producer id of t.
func (x *Transactions) TransactionalID(ctx context.Context, t record.Transaction) (string, error) {
	answer, err := x.coordinate(ctx, &txn.Request{Do: txn.Identify, Transaction: t})
	if err != nil {
		return "", err
	}
	return answer.ID, nil
}

// Transactions implements broker.Broker.Transactions.
func (x *Transactions) Transactions(ctx context.Context) (all []api.TransactionState, err error) {
	t, err := x.find(ctx)
	if errcode.Is(err, errcode.UnknownTopicOrPartition) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	for number := range t.Meta.Partitions {
		answer, err := x.ask(ctx, t, number, &txn.Request{Do: txn.List})
		if err != nil {
			return nil, err
		}
		for id, s := range answer.States {
			all = append(all, transactionShape(id, s))
		}
	}
	slices.SortFunc(all, func(a, x api.TransactionState) int { return strings.Compare(a.ID, x.ID) })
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

// TransactionFigures implements broker.Broker.TransactionFigures.
func (x *Transactions) TransactionFigures() TransactionFigures {
	counts := &x.counts
	f := TransactionFigures{Committed: counts.Committed.Load(), Aborted: counts.Aborted.Load(), TimedOut: counts.TimedOut.Load()}
	for c := range x.led {
		for _, s := range c.States() {
			if s.Open() {
				f.Open, f.Oldest = f.Open+1, max(f.Oldest, time.Since(s.Since))
			}
		}
	}
	return f
}
