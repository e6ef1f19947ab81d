package admin

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/server/kafkaapi/internal/wire"
)

const (
	brokerEndpoints     = 1
	controllerEndpoints = 2
	// maxPartitionsPerResponse is Kafka's max.request.partition.size.limit.
	maxPartitionsPerResponse = 2000
)

func (d describer) cluster(
	ctx context.Context, r *wire.Request, q *kmsg.DescribeClusterRequest,
) (kmsg.Response, error) {
	resp := kmsg.NewPtrDescribeClusterResponse()
	if r.Version >= 1 && q.EndpointType != brokerEndpoints {
		resp.ErrorCode, resp.ErrorMessage = kerr.MismatchedEndpointType.Code, new("there are only broker endpoints")
		if q.EndpointType != controllerEndpoints {
			resp.ErrorCode = kerr.UnsupportedEndpointType.Code
		}
		return resp, nil
	}
	layout, err := d.topology.Describe(ctx)
	if err != nil {
		resp.ErrorCode, resp.ErrorMessage = adminCodes.Of(err), wire.Message(err)
		return resp, nil
	}
	resp.EndpointType, resp.ClusterID, resp.ControllerID = brokerEndpoints, layout.ClusterID, layout.Controller
	for _, n := range layout.Nodes {
		resp.Brokers = append(resp.Brokers,
			kmsg.DescribeClusterResponseBroker{NodeID: n.ID, Host: n.Host, Port: n.Port, Rack: nullable(n.Rack)})
	}
	if q.IncludeClusterAuthorizedOperations {
		resp.ClusterAuthorizedOperations = d.clusterOperations(ctx)
	}
	return resp, nil
}

// describeSorted describes each named topic once, or all topics that the caller may see.
func (d describer) describeSorted(ctx context.Context, names []string, all bool) (*broker.Layout, error) {
	if all {
		var err error
		if names, err = d.topology.Names(ctx); err != nil {
			return nil, err
		}
	}
	slices.Sort(names)
	layout, err := d.topology.Describe(ctx, slices.Compact(names)...)
	if err == nil && all {
		layout.Topics = slices.DeleteFunc(layout.Topics, func(t broker.TopicLayout) bool { return t.Err != nil })
	}
	return layout, err
}

func (d describer) topicPartitions(
	ctx context.Context, _ *wire.Request, q *kmsg.DescribeTopicPartitionsRequest,
) (kmsg.Response, error) {
	var names []string
	for _, t := range q.Topics {
		names = append(names, t.Topic)
	}
	layout, err := d.describeSorted(ctx, names, len(names) == 0)
	if err != nil {
		return nil, err
	}
	resp := kmsg.NewPtrDescribeTopicPartitionsResponse()
	room := int(min(max(q.ResponsePartitionLimit, 1), maxPartitionsPerResponse))
	for _, t := range layout.Topics {
		first := 0
		if q.Cursor != nil && t.Name < q.Cursor.Topic {
			continue
		} else if q.Cursor != nil && t.Name == q.Cursor.Topic {
			first = min(max(int(q.Cursor.Partition), 0), len(t.Partitions))
		}
		end := min(first+room, len(t.Partitions))
		if room > 0 || t.Err != nil {
			resp.Topics = append(resp.Topics, d.partitionRange(ctx, t, layout.Nodes, first, end))
		}
		if room -= end - first; end < len(t.Partitions) {
			resp.NextCursor = &kmsg.DescribeTopicPartitionsResponseNextCursor{Topic: t.Name, Partition: int32(end)}
			break
		}
	}
	return resp, nil
}

func (d describer) partitionRange(
	ctx context.Context, t broker.TopicLayout, nodes []broker.Node, first, end int,
) kmsg.DescribeTopicPartitionsResponseTopic {
	topic := kmsg.NewDescribeTopicPartitionsResponseTopic()
	topic.Topic, topic.TopicID, topic.IsInternal, topic.ErrorCode = &t.Name, t.ID, t.Internal, metadataCodes.Of(t.Err)
	if t.Err == nil {
		topic.AuthorizedOperations = d.topicOperations(ctx, t)
	}
	for i, p := range t.Partitions[first:end] {
		topic.Partitions = append(topic.Partitions, kmsg.DescribeTopicPartitionsResponseTopicPartition{
			Partition: int32(first + i), LeaderID: p.Leader, LeaderEpoch: p.LeaderEpoch, Replicas: p.Replicas, ISR: p.InSync,
			EligibleLeaderReplicas: []int32{}, LastKnownELR: []int32{}, OfflineReplicas: offline(p, nodes),
		})
	}
	return topic
}

func (d describer) reassignments(
	ctx context.Context, _ *wire.Request, q *kmsg.ListPartitionReassignmentsRequest,
) (kmsg.Response, error) {
	resp := kmsg.NewPtrListPartitionReassignmentsResponse()
	var names []string
	wanted := map[string][]int32{}
	for _, t := range q.Topics {
		names, wanted[t.Topic] = append(names, t.Topic), append(wanted[t.Topic], t.Partitions...)
	}
	layout, err := d.describeSorted(ctx, names, q.Topics == nil)
	if err != nil {
		resp.ErrorCode, resp.ErrorMessage = adminCodes.Of(err), wire.Message(err)
		return resp, nil
	}
	for _, t := range layout.Topics {
		topic := kmsg.ListPartitionReassignmentsResponseTopic{Topic: t.Name}
		for i, p := range t.Partitions {
			if len(p.Adding)+len(p.Removing) > 0 && (q.Topics == nil || slices.Contains(wanted[t.Name], int32(i))) {
				topic.Partitions = append(topic.Partitions, kmsg.ListPartitionReassignmentsResponseTopicPartition{
					Partition: int32(i), Replicas: p.Replicas, AddingReplicas: p.Adding, RemovingReplicas: p.Removing,
				})
			}
		}
		if topic.Partitions != nil {
			resp.Topics = append(resp.Topics, topic)
		}
	}
	return resp, nil
}
