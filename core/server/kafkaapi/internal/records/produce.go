package records

import (
	"context"
	"fmt"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/server/kafkaapi/internal/wire"
)

const (
	minProduce     = 3 // the first version with record batches
	minProduceZstd = 7
	// appendParallelism bounds the partitions of one request that are written at the same time.
	appendParallelism = 32
	// maxRecordErrors bounds the rejected records that a response lists per partition.
	maxRecordErrors = 1000
)

// produceCodes sends temporary errors as the codes that all clients retry.
var produceCodes = wire.Codes{
	errcode.Overloaded:                kerr.NotEnoughReplicas,
	errcode.CoordinatorNotAvailable:   kerr.NotEnoughReplicas,
	errcode.ConcurrentTransactions:    kerr.NotEnoughReplicas,
	errcode.AuthenticationUnavailable: kerr.NotEnoughReplicas,
	errcode.AuthenticationFailed:      kerr.NotEnoughReplicas, // expired during the request; the retry reconnects
	errcode.UnknownModule:             kerr.NotEnoughReplicas,
	errcode.InvalidModule:             kerr.NotEnoughReplicas,
	errcode.InvalidPipeline:           kerr.NotEnoughReplicas,
	errcode.FencedLeaderEpoch:         kerr.NotLeaderForPartition,
	errcode.ProducerFenced:            kerr.InvalidProducerEpoch,
	errcode.InvalidRequest:            kerr.InvalidRecord,

	// After UNKNOWN_PRODUCER_ID, clients keep the id and retry each record until its delivery timeout.
	errcode.UnknownProducerID: kerr.InvalidProducerIDMapping,
	// After OUT_OF_ORDER_SEQUENCE_NUMBER, the Java client resends the batch in a new epoch and duplicates the routed part.
	errcode.RoutingChanged: kerr.UnknownServerError,
}

// write is one partition of a request.
type write struct {
	topic   string
	in      *kmsg.ProduceRequestTopicPartition
	out     *kmsg.ProduceResponseTopicPartition
	turn    *turn
	retries *retries

	overtakes bool // see attempt
}

// produce gives each partition its turn, in arrival order.
func (h *handlers) produce(r *wire.Request, q *kmsg.ProduceRequest) wire.Finish {
	r.Abandonable = q.Acks != 0 // without acknowledgments, the producer does not retry
	resp := kmsg.NewPtrProduceResponse()
	resp.Topics = make([]kmsg.ProduceResponseTopic, len(q.Topics))
	order, retries := wire.State[order](r.Session), wire.State[retries](r.Session)
	var writes []write
	for i, t := range q.Topics {
		out := make([]kmsg.ProduceResponseTopicPartition, len(t.Partitions))
		resp.Topics[i] = kmsg.ProduceResponseTopic{Topic: t.Topic, Partitions: out}
		for j := range t.Partitions {
			in := &t.Partitions[j]
			writes = append(writes, write{t.Topic, in, &out[j], order.next(t.Topic, in.Partition), retries, r.Session.UsesLibrdkafka()})
		}
	}
	return func(ctx context.Context) (kmsg.Response, error) {
		if err := wire.Each(len(writes), appendParallelism, func(i int) { h.write(ctx, q, writes[i]) }); err != nil {
			return nil, err
		}
		if q.Acks != 0 {
			return resp, nil
		}
		for _, w := range writes {
			if w.out.ErrorCode != 0 { // a closed connection is the only signal that such a producer gets
				return nil, fmt.Errorf("a write with acks=0 failed: %s", *w.out.ErrorMessage)
			}
		}
		return nil, nil
	}
}

func (h *handlers) write(ctx context.Context, q *kmsg.ProduceRequest, w write) {
	defer w.turn.end()
	pass := sync.OnceFunc(w.turn.pass)
	defer pass()
	w.turn.wait()
	a := attemptOf(w.turn.key, w.in.Records, w.overtakes)
	done, err := broker.DirectAppended{BaseOffset: -1, LogStart: -1}, checkProduce(q, w.in.Records)
	defer func() { w.retries.note(a, w.out.ErrorCode, causedByGap(err)) }()
	if err == nil {
		done, err = h.append(ctx, w, a, pass)
	}
	w.out.Default()
	w.out.Partition, w.out.BaseOffset, w.out.LogStartOffset = w.in.Partition, done.BaseOffset, done.LogStart
	if err == nil {
		w.out.LogAppendTime = h.partitions.AppendTime(w.topic, w.in.Partition, done.BaseOffset)
		return
	}
	w.out.ErrorCode, w.out.ErrorMessage = produceCode(err, q.Version), wire.Message(err)
	h.preventCommit(ctx, w.in.Records, err, w.out.ErrorCode)
	for _, rejected := range done.Rejected[:min(len(done.Rejected), maxRecordErrors)] {
		w.out.ErrorRecords = append(w.out.ErrorRecords, kmsg.ProduceResponseTopicPartitionErrorRecord{
			RelativeOffset: int32(rejected.Index), ErrorMessage: new(wire.Clip(rejected.Message)),
		})
	}
	// Most clients do not show the reason. A module's message may quote the record.
	if len(done.Rejected) > 0 && done.Rejected[0].Module != "" {
		h.refusals.Do(func() {
			h.Logger.Warn("refused a Kafka batch with rejected records; on_error=dead_letter would accept the others",
				"topic", w.topic, "partition", w.in.Partition, "rejected", len(done.Rejected),
				"module", done.Rejected[0].Module)
		})
	}
}

// append writes a batch, unless it follows one that the client must send again.
func (h *handlers) append(ctx context.Context, w write, a attempt, submitted func()) (broker.DirectAppended, error) {
	inherited, retried := w.retries.check(a)
	if inherited == 0 {
		done, err := h.partitions.Append(ctx, broker.DirectAppend{
			Topic: w.topic, Partition: w.in.Partition, Batch: w.in.Records, Submitted: submitted, Retried: retried,
		})
		if err == nil || !a.sequenced {
			return done, err
		}
		w.turn.waitForOutcome() // the previous batch can fail after it was submitted
		inherited, _ = w.retries.check(a)
		gap := errcode.Is(err, errcode.OutOfOrderSequence)
		if gap && inherited == 0 && a.overtakes && !retried {
			return done, errcode.New(errcode.Overloaded, "an earlier batch may still be in flight; retry in order: %w", err)
		}
		if inherited == 0 || !gap {
			return done, err
		}
	}
	return broker.DirectAppended{BaseOffset: -1, LogStart: -1},
		fmt.Errorf("the producer's previous batch failed; retry both: %w", kerr.ErrorForCode(inherited))
}

func checkProduce(q *kmsg.ProduceRequest, batch record.Batch) error {
	switch {
	case q.Version < minProduce:
		return kerr.UnsupportedVersion
	case q.Acks < -1 || q.Acks > 1:
		return kerr.InvalidRequiredAcks
	case q.Version < minProduceZstd && len(batch) >= record.HeaderSize && batch.Codec() == record.CodecZstd:
		return kerr.UnsupportedCompressionType
	}
	return nil
}

// produceCode replaces the codes that a version does not know.
func produceCode(err error, version int16) int16 {
	code := produceCodes.Of(err)
	switch {
	case isMalformed(err):
		return kerr.InvalidRecord.Code
	case code == kerr.KafkaStorageError.Code && version < 4:
		return kerr.NotLeaderForPartition.Code
	case code == kerr.TransactionAbortable.Code && version < 11:
		return kerr.InvalidTxnState.Code
	}
	return code
}
