package broker

import (
	"context"
	"slices"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/access"
	"github.com/wasmill/wasmill/core/broker/internal/coordination"
	"github.com/wasmill/wasmill/core/broker/internal/kafkagroups"
	"github.com/wasmill/wasmill/core/consume/txn"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/guard/auth"
	"github.com/wasmill/wasmill/core/record"
)

// TransactionService is the part of the facade for producers that run the steps of a transaction themselves, as Kafka's
// clients do. Any broker serves them. It is safe for concurrent use.
type TransactionService struct {
	b            *Broker
	coordinators coordination.KafkaTransactions
}

// NewTransactionService returns the transaction service of a broker.
func NewTransactionService(b *Broker) *TransactionService {
	return &TransactionService{b: b, coordinators: coordination.KafkaTransactions{Transactions: b.transactions}}
}

// TransactionalProducer identifies the sender of a request.
type TransactionalProducer struct {
	ID          string // the transactional id
	Transaction record.Transaction
	// KeepsEpoch says that the producer runs several transactions in one epoch and adds their participants itself.
	KeepsEpoch bool
	// Connection keeps a delayed End or CommitOffsets of such a producer out of its next transaction. Pass the same one
	// for all requests of a client connection. If it is nil, they apply to whichever transaction is open.
	Connection *ConnectionSerials
}

// ConnectionSerials is the state of a client connection for TransactionalProducer. The zero value is ready for use.
type ConnectionSerials = coordination.ConnectionSerials

func (s *TransactionService) allowWrite(ctx context.Context, id string) error {
	return s.b.guard.Allow(ctx, auth.Write, auth.TransactionalID.Named(id))
}

// Init is Broker.InitTransactions for any id. With previous it fences nobody: it aborts that producer's transaction and
// returns its next epoch, or fails with PRODUCER_FENCED if another producer has the id.
func (s *TransactionService) Init(
	ctx context.Context, id string, timeout time.Duration, previous *record.Transaction,
) (record.Transaction, error) {
	if err := s.allowWrite(ctx, id); err != nil {
		return record.Transaction{}, err
	}
	return s.coordinators.Init(ctx, id, timeout, previous)
}

// AddPartitions adds all partitions to the producer's transaction, or none. If refused is not nil, it has the error of
// each partition that is denied or does not exist.
func (s *TransactionService) AddPartitions(
	ctx context.Context, p TransactionalProducer, partitions []api.TransactionPartition,
) (refused []error, err error) {
	if err := s.allowWrite(ctx, p.ID); err != nil {
		return nil, err
	}
	if len(partitions) > txn.MaxKafkaParticipants {
		return nil, errcode.New(errcode.InvalidTxnState,
			"a transaction has at most %d partitions; use smaller transactions", txn.MaxKafkaParticipants)
	}
	participants := make([]txn.Participant, len(partitions))
	for i, partition := range partitions {
		err := s.b.guard.Allow(ctx, auth.Write, auth.Topic.Named(partition.Topic))
		if err == nil {
			participants[i], err = s.coordinators.Participant(ctx, partition, refused == nil)
		}
		if err != nil && refused == nil {
			refused = make([]error, len(partitions))
		}
		if err != nil {
			refused[i] = err
		}
	}
	if refused == nil {
		_, err = s.ask(ctx, txn.Enroll, p, participants...)
	}
	return refused, err
}

// AddGroup adds a consumer group to the producer's transaction.
func (s *TransactionService) AddGroup(ctx context.Context, p TransactionalProducer, group string) error {
	_, err := s.askGroup(ctx, txn.Enroll, p, group)
	return err
}

func (s *TransactionService) askGroup(
	ctx context.Context, do txn.Do, p TransactionalProducer, group string,
) (*txn.Answer, error) {
	if err := s.allowWrite(ctx, p.ID); err != nil {
		return nil, err
	}
	if err := s.b.readers.Group(ctx, group); err != nil {
		return nil, err
	}
	if err := coordination.CheckGroupID(group); err != nil {
		return nil, err
	}
	return s.ask(ctx, do, p, txn.Participant{Group: group})
}

func (s *TransactionService) ask(
	ctx context.Context, do txn.Do, p TransactionalProducer, participants ...txn.Participant,
) (*txn.Answer, error) {
	r := &txn.Request{Do: do, ID: p.ID, Transaction: p.Transaction, KeepsEpoch: p.KeepsEpoch}
	if len(participants) > 0 {
		r.Participants = &participants
	}
	return s.coordinators.AskOver(ctx, p.Connection, r)
}

// CommitOffsets commits offsets together with the producer's transaction. A producer that keeps its epoch calls
// AddGroup first. errs[i] is the result of c.Offsets[i]; err refuses all.
func (s *TransactionService) CommitOffsets(
	ctx context.Context, p TransactionalProducer, c OffsetCommit,
) (errs []error, err error) {
	do := txn.Enroll
	if p.KeepsEpoch {
		do = txn.Verify
	}
	answer, err := s.askGroup(ctx, do, p, c.Group)
	if err != nil {
		return nil, err
	}
	if err := ctx.Err(); err != nil { // the caller may have begun the transaction that the answer names after it gave up
		return nil, err
	}
	t := record.Numbered{Transaction: p.Transaction, Serial: answer.Serial}
	stage := kafkagroups.Staging{Transaction: t.String()}
	if p.KeepsEpoch && p.Connection != nil {
		stage.LocalOnly = !coordination.LearnSerial(p.Connection, t)
	}
	return NewGroupService(s.b).commit(ctx, c, stage)
}

// End commits or aborts the producer's transaction. It returns the next one when every participant has the outcome.
// It may be repeated.
func (s *TransactionService) End(ctx context.Context, p TransactionalProducer, commit bool) (record.Transaction, error) {
	if err := s.allowWrite(ctx, p.ID); err != nil {
		return record.Transaction{}, err
	}
	refused := s.b.producers.Refused(ctx, p.Transaction)
	if commit && refused {
		if err := s.b.producers.Transaction(ctx, p.Transaction); err != nil {
			return record.Transaction{}, err
		}
		s.b.transactions.FailTransaction(ctx, p.Transaction)
	}
	r := &txn.Request{Do: txn.Abort, ID: p.ID, Transaction: p.Transaction, KeepsEpoch: p.KeepsEpoch}
	if commit {
		r.Do = txn.Commit
	}
	next, err := s.coordinators.End(ctx, p.Connection, r)
	if err == nil && refused {
		s.b.producers.ClearRefusal(ctx, p.Transaction)
	}
	return next, err
}

// Describe is Broker.Transaction for any id. It omits the partitions of topics that the caller may not describe.
func (s *TransactionService) Describe(ctx context.Context, id string) (*api.TransactionState, error) {
	if err := s.b.guard.Allow(ctx, auth.Describe, auth.TransactionalID.Named(id)); err != nil {
		return nil, err
	}
	state, err := s.coordinators.Describe(ctx, id)
	if err == nil {
		state.Partitions = slices.DeleteFunc(state.Partitions, func(p api.TransactionPartition) bool {
			return !s.b.guard.Permits(ctx, auth.Describe, auth.Topic.Named(p.Topic))
		})
	}
	return state, err
}

// Coordinated is Broker.Transactions for the ids that this broker coordinates.
func (s *TransactionService) Coordinated(ctx context.Context) ([]api.TransactionState, error) {
	return access.List(ctx, s.b.guard, auth.TransactionalID, s.coordinators.Coordinated,
		func(x api.TransactionState) string { return x.ID })
}
