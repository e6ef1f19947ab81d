package txns

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/server/kafkaapi/internal/groups"
	"github.com/wasmill/wasmill/core/server/kafkaapi/internal/wire"
)

func (h *handlers) addOffsets(
	ctx context.Context, r *wire.Request, q *kmsg.AddOffsetsToTxnRequest,
) (kmsg.Response, error) {
	p, err := sender(r, q.TransactionalID, q.ProducerID, q.ProducerEpoch, true)
	if err == nil {
		err = h.service.AddGroup(ctx, p, q.Group)
	}
	resp := kmsg.NewPtrAddOffsetsToTxnResponse()
	resp.ErrorCode = coordinatorCode(q, err)
	return resp, nil
}

func (h *handlers) commitOffsets(
	ctx context.Context, r *wire.Request, q *kmsg.TxnOffsetCommitRequest,
) (kmsg.Response, error) {
	commit := broker.OffsetCommit{Group: q.Group, By: broker.GroupMember{Member: q.MemberID, Generation: q.Generation}}
	if q.InstanceID != nil {
		commit.By.Instance = *q.InstanceID
	}
	for _, t := range q.Topics {
		for _, p := range t.Partitions {
			commit.Offsets = append(commit.Offsets, groups.Offset(t.Topic, p.Partition, p.Offset, p.LeaderEpoch, p.Metadata))
		}
	}
	var errs []error
	p, err := sender(r, q.TransactionalID, q.ProducerID, q.ProducerEpoch, r.Version < kip890Version)
	if err == nil {
		errs, err = h.service.CommitOffsets(ctx, p, commit)
	}
	if errcode.Is(err, errcode.ConcurrentTransactions) { // older clients do not retry it in this response
		err = errcode.New(errcode.CoordinatorNotAvailable, "%w", err)
	}
	resp, code := kmsg.NewPtrTxnOffsetCommitResponse(), knownCode(q, groups.Code(err))
	for _, t := range q.Topics {
		topic := kmsg.TxnOffsetCommitResponseTopic{Topic: t.Topic}
		for _, p := range t.Partitions {
			if err == nil {
				code, errs = groups.Code(errs[0]), errs[1:]
			}
			topic.Partitions = append(topic.Partitions,
				kmsg.TxnOffsetCommitResponseTopicPartition{Partition: p.Partition, ErrorCode: code})
		}
		resp.Topics = append(resp.Topics, topic)
	}
	return resp, nil
}
