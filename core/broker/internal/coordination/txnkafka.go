package coordination

import (
	"context"
	"math"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/consume/txn"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
)

// maxTransactionalIDBytes is the length of the longest string in Kafka's protocol.
const maxTransactionalIDBytes = math.MaxInt16

// KafkaTransactions serves producers that may keep their epoch, under transactional ids that are any text.
type KafkaTransactions struct{ *Transactions }

// Ask has a request carried out by the coordinator of its transactional id.
func (k KafkaTransactions) Ask(ctx context.Context, r *txn.Request) (*txn.Answer, error) {
	if r.ID == "" || len(r.ID) > maxTransactionalIDBytes || !utf8.ValidString(r.ID) {
		return nil, errcode.New(errcode.InvalidRequest,
			"transactional id %.40q must be 1 to %d bytes of UTF-8", r.ID, maxTransactionalIDBytes)
	}
	return k.coordinate(ctx, r)
}

// AskOver is Ask for a request that has arrived on a connection, which may be nil.
func (k KafkaTransactions) AskOver(ctx context.Context, connection *ConnectionSerials, r *txn.Request) (*txn.Answer, error) {
	if connection == nil || !r.KeepsEpoch {
		return k.Ask(ctx, r)
	}
	ends := r.Do == txn.Commit || r.Do == txn.Abort
	if ends {
		serial, known := connection.ends.find(r.Transaction)
		if !known && connection.EndsOnce.Load() {
			serial = k.localSerial(ctx, r.ID)
		}
		r.Serial, r.CheckSerial = serial, true
	}
	answer, err := k.Ask(ctx, r)
	if err != nil {
		return nil, err
	}
	if r.Do == txn.Enroll || answer.OtherSerial {
		connection.ends.set(r.Transaction, answer.Serial)
	} else if ends {
		connection.ends.forget(r.Transaction)
	}
	if answer.OtherSerial { // clients retry this error on the same connection
		return nil, errcode.New(errcode.ConcurrentTransactions,
			"the open transaction of producer %v was begun on another connection; retry the request to end it", r.Transaction)
	}
	return answer, nil
}

// localSerial returns the serial of the current transaction if this broker is its confirmed coordinator, and 0 otherwise.
func (k KafkaTransactions) localSerial(ctx context.Context, id string) int64 {
	t, err := k.find(ctx)
	if err != nil {
		return 0
	}
	answer, err := k.askLocally(ctx, t, partitionOf(id), &txn.Request{Do: txn.Describe, ID: id})
	if err != nil {
		return 0
	}
	return answer.States[id].Serial
}

// Init implements broker.TransactionService.Init.
func (k KafkaTransactions) Init(
	ctx context.Context, id string, timeout time.Duration, previous *record.Transaction,
) (record.Transaction, error) {
	if timeout <= 0 || timeout > maxTransactionTimeout {
		return record.Transaction{}, errcode.New(errcode.InvalidTransactionTimeout,
			"the transaction timeout is %v; it must be positive and at most %v", timeout, maxTransactionTimeout)
	}
	answer, err := k.Ask(ctx, &txn.Request{Do: txn.InitKafka, ID: id, Timeout: timeout, Previous: previous})
	if err != nil {
		return record.Transaction{}, err
	}
	return answer.Next, nil
}

// Participant resolves a partition that a producer is about to write to. With refresh, a miss is looked up again in
// the newest metadata.
func (k KafkaTransactions) Participant(
	ctx context.Context, p api.TransactionPartition, refresh bool,
) (txn.Participant, error) {
	find := func() (txn.Participant, error) {
		s, err := k.Catalog.Writable(p.Topic)
		if err != nil {
			return txn.Participant{}, err
		}
		_, err = s.Place(p.Partition)
		return txn.Participant{TopicID: uint64(s.ID), Topic: s.Name, Partition: p.Partition}, err
	}
	found, err := find()
	if refresh && k.Fresh.MayKnow(ctx, &err, p.Topic) {
		return find()
	}
	return found, err
}

// End implements broker.TransactionService.End. r is a commit or an abort.
func (k KafkaTransactions) End(ctx context.Context, connection *ConnectionSerials, r *txn.Request) (record.Transaction, error) {
	if t := r.Transaction; k.failed.has(t) { // also before an abort, or the failure would count for the next transaction of the epoch
		if err := k.reportFailure(ctx, t); err != nil {
			return record.Transaction{}, err
		}
	}
	answer, err := k.AskOver(ctx, connection, r)
	if err != nil {
		return record.Transaction{}, err
	}
	return answer.Next, nil
}

// Describe implements broker.TransactionService.Describe.
func (k KafkaTransactions) Describe(ctx context.Context, id string) (*api.TransactionState, error) {
	answer, err := k.Ask(ctx, &txn.Request{Do: txn.Describe, ID: id})
	if err != nil {
		return nil, err
	}
	return new(transactionShape(id, answer.States[id])), nil
}

// Coordinated implements broker.TransactionService.Coordinated.
func (k KafkaTransactions) Coordinated(ctx context.Context) (all []api.TransactionState, err error) {
	for c := range k.led {
		answer, err := c.Serve(ctx, &txn.Request{Do: txn.List})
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
