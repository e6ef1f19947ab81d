package records

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/server/kafkaapi/internal/wire"
	"github.com/wasmill/wasmill/core/stream/linkquery"
)

// lookupParallelism bounds the partitions of one request whose leadership is confirmed at the same time.
const lookupParallelism = 16

// The timestamps of ListOffsets that name a place.
const (
	latest        = -1
	earliest      = -2
	maxTimestamp  = -3
	earliestLocal = -4
	latestTiered  = -5
)

// landmarks has the first request version of each special timestamp.
var landmarks = map[int64]struct {
	landmark broker.Landmark
	since    int16
}{
	latest: {broker.LandmarkEnd, 0}, earliest: {broker.LandmarkStart, 0}, maxTimestamp: {broker.LandmarkNewest, 7},
	earliestLocal: {broker.LandmarkLocalStart, 8}, latestTiered: {broker.LandmarkLastTiered, 9},
}

func (h *handlers) listOffsets(
	ctx context.Context, _ *wire.Request, q *kmsg.ListOffsetsRequest,
) (kmsg.Response, error) {
	resp := kmsg.NewPtrListOffsetsResponse()
	var questions, lookups []func()
	for _, t := range q.Topics {
		outs := make([]kmsg.ListOffsetsResponseTopicPartition, len(t.Partitions))
		resp.Topics = append(resp.Topics, kmsg.ListOffsetsResponseTopic{Topic: t.Topic, Partitions: outs})
		question := linkquery.Tagged(&t.UnknownTags)
		var refusal error
		if n := len(resp.Topics) - 1; question != nil {
			questions = append(questions, func() { refusal = h.answerLink(ctx, question, &resp.Topics[n]) })
		}
		for i, p := range t.Partitions {
			lookups = append(lookups, func() {
				if outs[i] = h.listOffset(ctx, q, t.Topic, p); refusal != nil && outs[i].ErrorCode == 0 {
					outs[i].ErrorCode, outs[i].Offset = readCodes.Of(refusal), -1
				}
			})
		}
	}
	if _, err := runAll(resp, questions); err != nil {
		return nil, err
	}
	return runAll(resp, lookups)
}

func runAll(resp kmsg.Response, lookups []func()) (kmsg.Response, error) {
	if err := wire.Each(len(lookups), lookupParallelism, func(i int) { lookups[i]() }); err != nil {
		return nil, err
	}
	return resp, nil
}

func (h *handlers) listOffset(
	ctx context.Context, q *kmsg.ListOffsetsRequest, topic string, p kmsg.ListOffsetsRequestTopicPartition,
) kmsg.ListOffsetsResponseTopicPartition {
	out := kmsg.NewListOffsetsResponseTopicPartition()
	out.Partition = p.Partition
	query := broker.OffsetQuery{
		Target:   broker.Target{Topic: topic, Partition: p.Partition, LeaderEpoch: p.CurrentLeaderEpoch},
		Landmark: broker.LandmarkTime, Value: p.Timestamp, Uncommitted: uncommitted(q.IsolationLevel),
	}
	if p.Timestamp < 0 {
		special, ok := landmarks[p.Timestamp]
		if !ok || q.Version < special.since {
			out.ErrorCode = kerr.UnsupportedVersion.Code
			return out
		}
		query.Landmark = special.landmark
	}
	at, err := h.partitions.Locate(ctx, query)
	out.ErrorCode = readCode(err, p.CurrentLeaderEpoch, at.LeaderEpoch)
	out.Offset, out.Timestamp, out.LeaderEpoch = at.Offset, at.Timestamp, at.Epoch
	return out
}

func (h *handlers) offsetForLeaderEpoch(
	ctx context.Context, _ *wire.Request, q *kmsg.OffsetForLeaderEpochRequest,
) (kmsg.Response, error) {
	resp := kmsg.NewPtrOffsetForLeaderEpochResponse()
	var lookups []func()
	for _, t := range q.Topics {
		outs := make([]kmsg.OffsetForLeaderEpochResponseTopicPartition, len(t.Partitions))
		resp.Topics = append(resp.Topics, kmsg.OffsetForLeaderEpochResponseTopic{Topic: t.Topic, Partitions: outs})
		for i, p := range t.Partitions {
			lookups = append(lookups, func() {
				at, err := h.partitions.Locate(ctx, broker.OffsetQuery{
					Target:   broker.Target{Topic: t.Topic, Partition: p.Partition, LeaderEpoch: p.CurrentLeaderEpoch},
					Landmark: broker.LandmarkEpochEnd, Value: int64(p.LeaderEpoch),
				})
				outs[i].Default()
				outs[i].Partition, outs[i].ErrorCode = p.Partition, readCode(err, p.CurrentLeaderEpoch, at.LeaderEpoch)
				if p.LeaderEpoch >= 0 {
					outs[i].LeaderEpoch, outs[i].EndOffset = at.Epoch, at.Offset
				}
			})
		}
	}
	return runAll(resp, lookups)
}
