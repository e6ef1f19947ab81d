// Package tables connects the copies of lookup tables to the partitions of the cluster, describes them, and reads
// their rows for clients.
package tables

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/wasmill/wasmill/core/broker/internal/fetch"
	"github.com/wasmill/wasmill/core/broker/internal/position"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/stream/lookup"
)

const (
	fetchBytes        = 2 << 20 // for all partitions together
	minPartitionBytes = 16 << 10
)

// Log implements lookup.Log.
type Log struct{ Positions *position.Validator }

// Fetch implements lookup.Log.
func (l Log) Fetch(
	ctx context.Context, topic *metadata.Topic, offsets []int64, wait time.Duration, visit func(int32, *lookup.Fetched) error,
) (failure error) {
	req := fetch.FetchRequest{Wait: wait, Partitions: make([]fetch.FetchPartition, len(offsets))}
	for number, offset := range offsets {
		req.Partitions[number] = fetch.FetchPartition{
			Topic: topic.Name, Partition: int32(number), Offset: offset, MaxBytes: max(fetchBytes/len(offsets), minPartitionBytes),
		}
	}
	resp, err := l.Positions.Reader.FetchUncounted(ctx, fetch.WithEpochs(req))
	if err != nil {
		return err
	}
	defer resp.Release()
	for number := range resp.Partitions {
		got, err := fetched(topic, &resp.Partitions[number], offsets[number])
		if err == nil {
			err = visit(int32(number), &got)
		}
		failure = cmp.Or(failure, err)
	}
	return failure
}

// fetched converts the response to a fetch at an offset.
func fetched(topic *metadata.Topic, p *fetch.FetchedPartition, offset int64) (lookup.Fetched, error) {
	epoch := fetch.EpochOf(p)
	got := lookup.Fetched{LogStart: p.LogStartOffset, Next: offset, End: p.HighWatermark, LeaderEpoch: epoch.LeaderEpoch}
	switch {
	case p.Provisional:
		return got, fmt.Errorf("partition %d has no leader", p.Partition)
	case epoch.TopicID != 0 && epoch.TopicID != uint64(topic.ID):
		return got, fetch.ErrReplaced(p)
	case fetch.IsOutOfRange(p):
		got.PastEnd = offset >= p.LogStartOffset
	case p.Err != nil:
		return got, p.Err
	default:
		got.Batches, got.Next = p.Batches, p.NextOffset
	}
	return got, nil
}

// End implements lookup.Log.
func (l Log) End(ctx context.Context, topic string, partition int32, open bool) (int64, error) {
	spec := fetch.OffsetSpec{At: fetch.OffsetConfirmedEnd}
	if open {
		spec.At = fetch.OffsetConfirmedLogEnd
	}
	return l.Positions.Reader.ResolveOffset(ctx, topic, partition, spec)
}

// Truncated implements lookup.Log.
func (l Log) Truncated(ctx context.Context, topic string, partition, epoch int32, offset int64) (bool, error) {
	valid, err := l.Positions.Validate(ctx, position.Position{Topic: topic, Partition: partition, Offset: offset, LeaderEpoch: epoch})
	return err == nil && valid.Offset < offset, err
}
