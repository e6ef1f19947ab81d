package txns

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/server/kafkaapi/internal/wire"
)

// sender checks the producer id and epoch of a request, which must survive forwarding to the coordinator.
func sender(r *wire.Request, id string, producerID int64, epoch int16, keepsEpoch bool) (broker.TransactionalProducer, error) {
	p := broker.TransactionalProducer{
		ID: id, Transaction: record.Transaction{ProducerID: producerID, Epoch: epoch}, KeepsEpoch: keepsEpoch,
		Connection: wire.State[broker.ConnectionSerials](r.Session),
	}
	switch {
	case producerID < 0:
		return p, kerr.InvalidProducerIDMapping
	case epoch < 0 || epoch > record.MaxTransactionEpoch:
		return p, kerr.ProducerFenced
	}
	return p, nil
}

func (h *handlers) initProducerID(
	ctx context.Context, r *wire.Request, q *kmsg.InitProducerIDRequest,
) (kmsg.Response, error) {
	resp := kmsg.NewPtrInitProducerIDResponse()
	t, err := h.init(ctx, r, q)
	resp.ProducerID, resp.ProducerEpoch = t.ProducerID, t.Epoch
	if err != nil {
		resp.ErrorCode, resp.ProducerID, resp.ProducerEpoch = initCode(q, err), -1, -1
	}
	return resp, nil
}

func (h *handlers) init(ctx context.Context, r *wire.Request, q *kmsg.InitProducerIDRequest) (t record.Transaction, err error) {
	if q.TransactionalID == nil {
		t.ProducerID, err = h.broker.AllocateProducerID(ctx)
		return t, err
	}
	var previous *record.Transaction
	if (q.ProducerID < 0) != (q.ProducerEpoch < 0) {
		return t, kerr.InvalidRequest
	}
	if q.ProducerID >= 0 {
		p, err := sender(r, *q.TransactionalID, q.ProducerID, q.ProducerEpoch, false)
		if err != nil {
			return t, err
		}
		previous = &p.Transaction
	}
	return h.service.Init(ctx, *q.TransactionalID, time.Duration(q.TransactionTimeoutMillis)*time.Millisecond, previous)
}

func (h *handlers) addPartitions(
	ctx context.Context, r *wire.Request, q *kmsg.AddPartitionsToTxnRequest,
) (kmsg.Response, error) {
	var partitions []api.TransactionPartition
	for _, t := range q.Topics {
		for _, number := range t.Partitions {
			partitions = append(partitions, api.TransactionPartition{Topic: t.Topic, Partition: number})
		}
	}
	var refused []error
	p, err := sender(r, q.TransactionalID, q.ProducerID, q.ProducerEpoch, true)
	if err == nil {
		refused, err = h.service.AddPartitions(ctx, p, partitions)
	}
	resp, code := kmsg.NewPtrAddPartitionsToTxnResponse(), coordinatorCode(q, err)
	for _, t := range q.Topics {
		topic := kmsg.AddPartitionsToTxnResponseTopic{Topic: t.Topic}
		for _, number := range t.Partitions {
			if len(refused) > 0 {
				if code = codeFor(q, refused[0]); code == 0 {
					code = kerr.OperationNotAttempted.Code
				}
				refused = refused[1:]
			}
			topic.Partitions = append(topic.Partitions,
				kmsg.AddPartitionsToTxnResponseTopicPartition{Partition: number, ErrorCode: code})
		}
		resp.Topics = append(resp.Topics, topic)
	}
	return resp, nil
}

func (h *handlers) end(ctx context.Context, r *wire.Request, q *kmsg.EndTxnRequest) (kmsg.Response, error) {
	var next record.Transaction
	p, err := sender(r, q.TransactionalID, q.ProducerID, q.ProducerEpoch, r.Version < kip890Version)
	if err == nil {
		p.Connection.EndsOnce.Store(!r.Session.NamesSoftware()) // KafkaJS does not; clients that do all retry
		next, err = h.service.End(ctx, p, q.Commit)
	}
	resp := kmsg.NewPtrEndTxnResponse()
	resp.ProducerID, resp.ProducerEpoch = next.ProducerID, next.Epoch
	if err != nil {
		resp.ErrorCode, resp.ProducerID, resp.ProducerEpoch = coordinatorCode(q, err), -1, -1
	}
	return resp, nil
}
