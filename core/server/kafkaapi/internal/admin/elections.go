package admin

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/server/kafkaapi/internal/wire"
)

// Types of election.
const (
	preferredElection = 0
	uncleanElection   = 1
)

const maxElectionWait = 5 * time.Minute

// electLeaders succeeds for the partitions that return to their preferred leaders during the request.
func (d describer) electLeaders(
	ctx context.Context, _ *wire.Request, q *kmsg.ElectLeadersRequest,
) (kmsg.Response, error) {
	asked := map[string][]int32{}
	for _, t := range q.Topics {
		asked[t.Topic] = append(asked[t.Topic], t.Partitions...)
	}
	for name, numbers := range asked {
		slices.Sort(numbers)
		asked[name] = slices.Compact(numbers)
	}
	before, after, err := d.awaitElections(ctx, q, asked)
	resp := &kmsg.ElectLeadersResponse{ErrorCode: adminCodes.Of(err)}
	if err != nil { // version 0 has no error code of its own
		before = &broker.Layout{}
		for _, name := range slices.Sorted(maps.Keys(asked)) {
			before.Topics = append(before.Topics, broker.TopicLayout{Name: name, Err: err})
		}
		after = before
	}
	for i, t := range before.Topics {
		numbers := asked[t.Name]
		for n := 0; q.Topics == nil && !t.View && n < len(t.Partitions); n++ {
			numbers = append(numbers, int32(n))
		}
		topic := kmsg.ElectLeadersResponseTopic{Topic: t.Name}
		for _, n := range numbers {
			result := electionResult(q.ElectionType, t, after.Topics[i], int(n))
			if code := adminCodes.Of(result); q.Topics != nil || code != kerr.ElectionNotNeeded.Code {
				topic.Partitions = append(topic.Partitions,
					kmsg.ElectLeadersResponseTopicPartition{Partition: n, ErrorCode: code, ErrorMessage: wire.Message(result)})
			}
		}
		resp.Topics = append(resp.Topics, topic)
	}
	return resp, nil
}

func (d describer) awaitElections(
	ctx context.Context, q *kmsg.ElectLeadersRequest, asked map[string][]int32,
) (before, after *broker.Layout, err error) {
	if q.ElectionType != preferredElection && q.ElectionType != uncleanElection {
		return nil, nil, errcode.New(errcode.InvalidRequest, "election type %d is unknown", q.ElectionType)
	}
	names := slices.Sorted(maps.Keys(asked))
	if q.Topics == nil {
		if names, err = d.topology.Names(ctx); err != nil {
			return nil, nil, err
		}
	}
	wanted := func(topic string, partition int32) bool {
		_, found := slices.BinarySearch(asked[topic], partition)
		return q.ElectionType == preferredElection && (found || q.Topics == nil)
	}
	timeout := min(time.Duration(q.TimeoutMillis)*time.Millisecond, maxElectionWait)
	return d.topology.AwaitPreferred(ctx, names, wanted, timeout)
}

func electionResult(kind int8, before, after broker.TopicLayout, n int) error {
	switch {
	case before.Err != nil:
		return before.Err
	case n < 0 || n >= min(len(before.Partitions), len(after.Partitions)):
		return kerr.UnknownTopicOrPartition
	}
	was, is := broker.ElectionOf(before.Partitions[n]), broker.ElectionOf(after.Partitions[n])
	switch {
	case kind == uncleanElection && was == broker.Leaderless: // only a majority can elect a leader
		return kerr.EligibleLeadersNotAvailable
	case kind == uncleanElection, was == broker.PreferredLeads:
		return kerr.ElectionNotNeeded
	case is == broker.PreferredLeads:
		return nil
	case is == broker.PreferredIsDue:
		return kerr.RequestTimedOut
	}
	return kerr.PreferredLeaderNotAvailable
}
