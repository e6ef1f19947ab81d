package admin

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/server/kafkaapi/internal/wire"
)

func (t topics) reassign(
	ctx context.Context, _ *wire.Request, q *kmsg.AlterPartitionAssignmentsRequest,
) (kmsg.Response, error) {
	resp := kmsg.NewPtrAlterPartitionAssignmentsResponse()
	resp.AllowReplicationFactorChange = q.AllowReplicationFactorChange
	for _, wanted := range q.Topics {
		var moves []broker.Reassignment
		for _, p := range wanted.Partitions {
			moves = append(moves, broker.Reassignment{Partition: p.Partition, Replicas: p.Replicas})
		}
		errs, err := t.changes.Reassign(ctx, wanted.Topic, moves, q.AllowReplicationFactorChange)
		if err != nil {
			resp.ErrorCode, resp.ErrorMessage = adminCodes.Of(err), wire.Message(err)
		}
		topic := kmsg.AlterPartitionAssignmentsResponseTopic{Topic: wanted.Topic}
		for i, m := range moves {
			if errs != nil {
				err = errs[i]
			}
			result := kmsg.AlterPartitionAssignmentsResponseTopicPartition{
				Partition: m.Partition, ErrorCode: adminCodes.Of(err), ErrorMessage: wire.Message(err),
			}
			if errcode.Is(err, errcode.NotFound) {
				result.ErrorCode = kerr.NoReassignmentInProgress.Code
			}
			topic.Partitions = append(topic.Partitions, result)
		}
		resp.Topics = append(resp.Topics, topic)
	}
	return resp, nil
}
