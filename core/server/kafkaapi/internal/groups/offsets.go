package groups

import (
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/server/kafkaapi/internal/wire"
)

// Offset converts one partition of a commit.
func Offset(topic string, partition int32, offset int64, leaderEpoch int32, metadata *string) broker.GroupOffset {
	return broker.GroupOffset{
		Partition: broker.GroupPartition{Topic: topic, Number: partition}, Offset: offset,
		Detail: broker.OffsetDetail{LeaderEpoch: leaderEpoch, Metadata: optional(metadata)},
	}
}

func (h *handlers) commitOffsets(
	ctx context.Context, _ *wire.Request, q *kmsg.OffsetCommitRequest,
) (kmsg.Response, error) {
	c := broker.OffsetCommit{Group: q.Group, By: Member(q.MemberID, q.InstanceID, q.Generation)}
	for _, t := range q.Topics {
		for _, p := range t.Partitions {
			c.Offsets = append(c.Offsets, Offset(t.Topic, p.Partition, p.Offset, p.LeaderEpoch, p.Metadata))
		}
	}
	errs, err := h.groups.Commit(ctx, c)
	out := kmsg.NewPtrOffsetCommitResponse()
	for _, t := range q.Topics {
		topic := kmsg.OffsetCommitResponseTopic{Topic: t.Topic}
		for _, p := range t.Partitions {
			result := kmsg.OffsetCommitResponseTopicPartition{Partition: p.Partition, ErrorCode: Code(err)}
			if err == nil {
				result.ErrorCode, errs = Code(errs[0]), errs[1:]
			}
			topic.Partitions = append(topic.Partitions, result)
		}
		out.Topics = append(out.Topics, topic)
	}
	return out, nil
}

func (h *handlers) fetchOffsets(
	ctx context.Context, r *wire.Request, q *kmsg.OffsetFetchRequest,
) (kmsg.Response, error) {
	out := kmsg.NewPtrOffsetFetchResponse()
	if r.Version >= 8 {
		seen := map[string]bool{} // a repeated group would multiply the response
		for _, asked := range q.Groups {
			if seen[asked.Group] {
				continue
			}
			g, err := h.groupOffsets(ctx, asked, q.RequireStable)
			if len(q.Groups) > 1 { // not a consumer
				g.ErrorCode = Code(err)
			} else if g.ErrorCode, err = offsetFetchCode(err); err != nil {
				return nil, err
			}
			seen[asked.Group], out.Groups = true, append(out.Groups, g)
		}
		return out, nil
	}
	asked := kmsg.OffsetFetchRequestGroup{Group: q.Group, MemberEpoch: -1}
	if q.Topics != nil || r.Version < 2 {
		asked.Topics = []kmsg.OffsetFetchRequestGroupTopic{}
	}
	for _, t := range q.Topics {
		asked.Topics = append(asked.Topics, kmsg.OffsetFetchRequestGroupTopic{Topic: t.Topic, Partitions: t.Partitions})
	}
	g, err := h.groupOffsets(ctx, asked, q.RequireStable)
	if out.ErrorCode, err = offsetFetchCode(err); err != nil {
		return nil, err
	}
	// Version 1 has no error code of its own. aiokafka ignores it in later versions, and resets the omitted partitions.
	refused := out.ErrorCode == kerr.GroupAuthorizationFailed.Code || out.ErrorCode == kerr.InvalidGroupID.Code
	if out.ErrorCode != 0 && (r.Version < 2 || !refused) {
		g.Topics = offsetTopics(
			asked.Topics, func(p broker.GroupPartition) offsetResult { return noOffset(p, out.ErrorCode) },
		)
	}
	for _, t := range g.Topics {
		topic := kmsg.OffsetFetchResponseTopic{Topic: t.Topic}
		for _, p := range t.Partitions {
			topic.Partitions = append(topic.Partitions, kmsg.OffsetFetchResponseTopicPartition(p))
		}
		out.Topics = append(out.Topics, topic)
	}
	return out, nil
}

// offsetFetchCode returns the code of a consumer's OffsetFetch, or an error if the connection must close.
//
// After NOT_COORDINATOR or COORDINATOR_NOT_AVAILABLE, librdkafka does not ask again and never reads the partitions. All
// clients retry COORDINATOR_LOAD_IN_PROGRESS, but at the same broker. If that broker may be cut off, only a closed
// connection makes them find the coordinator and retry.
func offsetFetchCode(err error) (int16, error) {
	code := Code(err)
	switch {
	case code == kerr.NotCoordinator.Code, errcode.Is(err, errcode.AuthenticationUnavailable):
		return 0, fmt.Errorf("cannot fetch committed offsets through this broker now: %w", err)
	case code == kerr.CoordinatorNotAvailable.Code:
		return kerr.CoordinatorLoadInProgress.Code, nil
	}
	return code, nil
}

type offsetResult = kmsg.OffsetFetchResponseGroupTopicPartition

func noOffset(p broker.GroupPartition, code int16) offsetResult {
	return offsetResult{Partition: p.Number, Offset: -1, LeaderEpoch: -1, Metadata: new(""), ErrorCode: code}
}

func (h *handlers) groupOffsets(
	ctx context.Context, q kmsg.OffsetFetchRequestGroup, requireStable bool,
) (kmsg.OffsetFetchResponseGroup, error) {
	var names []string
	if q.Topics != nil {
		names = []string{}
	}
	asked := map[broker.GroupPartition]bool{}
	for _, t := range q.Topics {
		names = append(names, t.Topic)
		for _, number := range t.Partitions {
			asked[broker.GroupPartition{Topic: t.Topic, Number: number}] = true
		}
	}
	got, err := h.groups.OffsetsWhere(ctx, q.Group, Member(optional(q.MemberID), nil, q.MemberEpoch), names,
		func(p broker.GroupPartition) bool { return names == nil || asked[p] })
	if err != nil {
		return kmsg.OffsetFetchResponseGroup{Group: q.Group}, err
	}
	for _, refusal := range got.Refused {
		if !errcode.Is(refusal, errcode.TopicAuthorizationFailed) { // clients retry only the group's error
			return kmsg.OffsetFetchResponseGroup{Group: q.Group}, refusal
		}
	}
	if q.Topics == nil {
		for _, o := range got.Offsets {
			if len(q.Topics) == 0 || q.Topics[len(q.Topics)-1].Topic != o.Topic {
				q.Topics = append(q.Topics, kmsg.OffsetFetchRequestGroupTopic{Topic: o.Topic})
			}
			last := &q.Topics[len(q.Topics)-1]
			last.Partitions = append(last.Partitions, o.Number)
		}
	}
	topics := offsetTopics(q.Topics, func(p broker.GroupPartition) offsetResult {
		i, committed := slices.BinarySearchFunc(got.Offsets, p, broker.GroupOffset.Compare)
		switch {
		case requireStable && got.Unstable[p]:
			return noOffset(p, kerr.UnstableOffsetCommit.Code)
		case !committed:
			return noOffset(p, Code(got.Refused[p.Topic]))
		}
		o := &got.Offsets[i]
		return offsetResult{
			Partition: p.Number, Offset: o.Offset, LeaderEpoch: o.Detail.LeaderEpoch, Metadata: &o.Detail.Metadata,
		}
	})
	return kmsg.OffsetFetchResponseGroup{Group: q.Group, Topics: topics}, nil
}

// offsetTopics answers each partition once, because four bytes of a request can yield 4 KiB of metadata.
func offsetTopics(
	asked []kmsg.OffsetFetchRequestGroupTopic, result func(broker.GroupPartition) offsetResult,
) (out []kmsg.OffsetFetchResponseGroupTopic) {
	seen := map[broker.GroupPartition]bool{}
	for _, t := range asked {
		topic := kmsg.OffsetFetchResponseGroupTopic{Topic: t.Topic}
		for _, number := range t.Partitions {
			if p := (broker.GroupPartition{Topic: t.Topic, Number: number}); !seen[p] {
				seen[p], topic.Partitions = true, append(topic.Partitions, result(p))
			}
		}
		out = append(out, topic)
	}
	return out
}

func (h *handlers) deleteOffsets(
	ctx context.Context, _ *wire.Request, q *kmsg.OffsetDeleteRequest,
) (kmsg.Response, error) {
	var partitions []broker.GroupPartition
	for _, t := range q.Topics {
		for _, p := range t.Partitions {
			partitions = append(partitions, broker.GroupPartition{Topic: t.Topic, Number: p.Partition})
		}
	}
	errs, err := h.groups.DeleteOffsets(ctx, q.Group, partitions)
	out := kmsg.NewPtrOffsetDeleteResponse()
	if out.ErrorCode = Code(err); out.ErrorCode != 0 {
		return out, nil
	}
	for _, t := range q.Topics {
		topic := kmsg.OffsetDeleteResponseTopic{Topic: t.Topic}
		for _, p := range t.Partitions {
			result := kmsg.OffsetDeleteResponseTopicPartition{Partition: p.Partition, ErrorCode: Code(errs[0])}
			topic.Partitions, errs = append(topic.Partitions, result), errs[1:]
		}
		out.Topics = append(out.Topics, topic)
	}
	return out, nil
}
