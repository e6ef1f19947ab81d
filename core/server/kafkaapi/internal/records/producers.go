package records

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/server/kafkaapi/internal/wire"
)

func (h *handlers) describeProducers(
	ctx context.Context, _ *wire.Request, q *kmsg.DescribeProducersRequest,
) (kmsg.Response, error) {
	resp := kmsg.NewPtrDescribeProducersResponse()
	seen := map[partitionKey]bool{} // a repeated partition would multiply the response
	for _, t := range q.Topics {
		topic := kmsg.DescribeProducersResponseTopic{Topic: t.Topic}
		for _, number := range t.Partitions {
			if seen[partitionKey{t.Topic, number}] {
				continue
			}
			seen[partitionKey{t.Topic, number}] = true
			all, err := h.partitions.Producers(ctx, broker.Target{Topic: t.Topic, Partition: number, LeaderEpoch: -1})
			out := kmsg.DescribeProducersResponseTopicPartition{
				Partition: number, ErrorCode: readCodes.Of(err), ErrorMessage: wire.Message(err),
			}
			for _, p := range all {
				out.ActiveProducers = append(out.ActiveProducers, kmsg.DescribeProducersResponseTopicPartitionActiveProducer{
					ProducerID: p.ID, ProducerEpoch: int32(p.Epoch), LastSequence: p.LastSequence,
					LastTimestamp: p.LastWriteMs, CoordinatorEpoch: -1, CurrentTxnStartOffset: p.OpenSince,
				})
			}
			topic.Partitions = append(topic.Partitions, out)
		}
		resp.Topics = append(resp.Topics, topic)
	}
	return resp, nil
}
