package share

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/server/kafkaapi/internal/wire"
)

var offsetCode = wire.CoordinatorCodes.Of

func (h *handlers) describeOffsets(
	ctx context.Context, _ *wire.Request, q *kmsg.DescribeShareGroupOffsetsRequest,
) (kmsg.Response, error) {
	out, seen := kmsg.NewPtrDescribeShareGroupOffsetsResponse(), map[string]bool{}
	for _, g := range q.Groups {
		if seen[g.GroupID] { // a repeated group would multiply the response
			continue
		}
		seen[g.GroupID] = true
		positions, err := h.shares.Positions(ctx, g.GroupID)
		one := kmsg.DescribeShareGroupOffsetsResponseGroup{GroupID: g.GroupID, ErrorCode: offsetCode(err), ErrorMessage: message(err)}
		if g.Topics == nil {
			g.Topics = allOf(positions)
		}
		for i := 0; err == nil && i < len(g.Topics); i++ {
			one.Topics = append(one.Topics, h.describeTopic(ctx, g.Topics[i], positions[g.Topics[i].Topic]))
		}
		out.Groups = append(out.Groups, one)
	}
	return out, nil
}

// allOf asks for every partition that has a position.
func allOf(positions map[string][]broker.SharePosition) (topics []kmsg.DescribeShareGroupOffsetsRequestGroupTopic) {
	for _, name := range slices.Sorted(maps.Keys(positions)) {
		t := kmsg.DescribeShareGroupOffsetsRequestGroupTopic{Topic: name}
		for number := range positions[name] {
			t.Partitions = append(t.Partitions, int32(number))
		}
		topics = append(topics, t)
	}
	return topics
}

func (h *handlers) describeTopic(
	ctx context.Context, t kmsg.DescribeShareGroupOffsetsRequestGroupTopic, positions []broker.SharePosition,
) kmsg.DescribeShareGroupOffsetsResponseGroupTopic {
	id, err := h.topology.IDOf(ctx, t.Topic)
	if errcode.Is(err, errcode.UnknownTopicOrPartition) { // Kafka reports no position
		err = nil
	}
	out := kmsg.DescribeShareGroupOffsetsResponseGroupTopic{Topic: t.Topic, TopicID: id}
	for _, number := range t.Partitions {
		p := kmsg.DescribeShareGroupOffsetsResponseGroupTopicPartition{
			Partition: number, StartOffset: -1, LeaderEpoch: -1, Lag: -1, ErrorCode: offsetCode(err), ErrorMessage: message(err),
		}
		if err == nil && number >= 0 && int(number) < len(positions) {
			p.StartOffset, p.Lag = positions[number].Start, positions[number].Lag
		}
		out.Partitions = append(out.Partitions, p)
	}
	return out
}

func (h *handlers) alterOffsets(ctx context.Context, _ *wire.Request, q *kmsg.AlterShareGroupOffsetsRequest) (kmsg.Response, error) {
	out, offsets := kmsg.NewPtrAlterShareGroupOffsetsResponse(), map[string]map[int32]int64{}
	for _, t := range q.Topics {
		id, missing := h.topology.IDOf(ctx, t.Topic)
		topic, partitions := kmsg.AlterShareGroupOffsetsResponseTopic{Topic: t.Topic, TopicID: id}, h.shares.Partitions(ctx, t.Topic)
		for _, p := range t.Partitions {
			err := cmp.Or(missing, checkStart(p, partitions))
			topic.Partitions = append(topic.Partitions,
				kmsg.AlterShareGroupOffsetsResponseTopicPartition{Partition: p.Partition, ErrorCode: offsetCode(err), ErrorMessage: message(err)})
			if err != nil {
				continue
			}
			if offsets[t.Topic] == nil {
				offsets[t.Topic] = map[int32]int64{}
			}
			offsets[t.Topic][p.Partition] = p.StartOffset
		}
		out.Topics = append(out.Topics, topic)
	}
	errs, err := h.shares.Seek(ctx, q.GroupID, offsets)
	if err != nil {
		return &kmsg.AlterShareGroupOffsetsResponse{ErrorCode: offsetCode(err), ErrorMessage: message(err)}, nil
	}
	for _, t := range out.Topics {
		for i := range t.Partitions {
			if p := &t.Partitions[i]; p.ErrorCode == 0 {
				p.ErrorCode, p.ErrorMessage = offsetCode(errs[t.Topic]), message(errs[t.Topic])
			}
		}
	}
	return out, nil
}

func checkStart(p kmsg.AlterShareGroupOffsetsRequestTopicPartition, partitions int32) error {
	switch {
	case p.Partition < 0 || p.Partition >= partitions:
		return errcode.New(errcode.UnknownTopicOrPartition, "the topic has no partition %d", p.Partition)
	case p.StartOffset < 0:
		return invalid("the start offset must not be negative")
	}
	return nil
}

func (h *handlers) deleteOffsets(ctx context.Context, _ *wire.Request, q *kmsg.DeleteShareGroupOffsetsRequest) (kmsg.Response, error) {
	var names []string
	for _, t := range q.Topics {
		names = append(names, t.Topic)
	}
	errs, err := h.shares.Forget(ctx, q.GroupID, names)
	out := &kmsg.DeleteShareGroupOffsetsResponse{ErrorCode: offsetCode(err), ErrorMessage: message(err)}
	for i := 0; err == nil && i < len(names); i++ {
		var id [16]byte
		if errs[names[i]] == nil {
			id, _ = h.topology.IDOf(ctx, names[i]) // zero for a deleted topic, whose offsets can still be deleted
		}
		out.Topics = append(out.Topics, kmsg.DeleteShareGroupOffsetsResponseTopic{
			Topic: names[i], TopicID: id, ErrorCode: offsetCode(errs[names[i]]), ErrorMessage: message(errs[names[i]]),
		})
	}
	return out, nil
}
