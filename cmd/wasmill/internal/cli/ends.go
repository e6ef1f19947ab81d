package cli

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/wasmill/wasmill/core/errcode"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

// leaderPatience is how long a command that reads to the end waits for a partition to get a leader.
const leaderPatience = 10 * time.Second

const lostLeader = "Start any missing brokers; 'wasmill cluster status' lists them. " +
	"If they are lost for good, 'wasmill recover --help' explains how to continue with the surviving brokers."

// logEnds are the ends of partitions as their leaders reported them. Without a leader, a replica serves the records
// that it knows to be committed, and a consumer takes the last of those for the end.
type logEnds struct {
	topic string
	until string          // client.ConsumerOptions.End
	known map[int32]int64 // by partition
	cause error           // why some are not known
}

// leaderEnds asks for the ends of partitions. It gives up on all at the first one without a leader.
func leaderEnds(ctx context.Context, c *client.Client, topic string, partitions []int32) logEnds {
	offsets, errs := make([]int64, len(partitions)), make([]error, len(partitions))
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(8)
	for n, partition := range partitions {
		g.Go(func() error {
			offsets[n], errs[n] = leaderEnd(ctx, c, topic, partition)
			if client.IsCode(errs[n], errcode.NotLeaderOrFollower) || errors.Is(errs[n], context.DeadlineExceeded) {
				return errs[n]
			}
			return nil
		})
	}
	ends := logEnds{topic: topic, known: map[int32]int64{}, cause: g.Wait()}
	for n, partition := range partitions {
		if errs[n] == nil {
			ends.known[partition] = offsets[n]
		} else if ends.cause == nil {
			ends.cause = errs[n]
		}
	}
	return ends
}

func leaderEnd(ctx context.Context, c *client.Client, topic string, partition int32) (int64, error) {
	if err := ctx.Err(); err != nil {
		return 0, err
	}
	ctx, cancel := context.WithTimeout(ctx, leaderPatience)
	defer cancel()
	result, err := c.FetchPartition(ctx, client.PartitionFetch{
		Topic: topic, Partition: partition, Offset: client.Latest, MaxBytes: 1,
	})
	if err != nil {
		return 0, err
	}
	defer result.Release()
	if p := result.Partitions[0]; p.Error != nil {
		return 0, p.Error
	}
	return result.Partitions[0].HighWatermark, nil
}

// endsFor returns the ends that a consumer must reach. Call it before the first poll.
func endsFor(ctx context.Context, c *client.Client, k *client.Consumer, o client.ConsumerOptions) logEnds {
	if o.End == "" || o.End == client.Earliest {
		return logEnds{}
	}
	var partitions []int32
	for _, p := range k.Positions() {
		partitions = append(partitions, p.Partition)
	}
	ends := leaderEnds(ctx, c, o.Topic, partitions)
	ends.until = o.End
	return ends
}

// check returns an error unless a consumer that has finished has read all that it was asked for.
func (e logEnds) check(k *client.Consumer) error {
	if e.until == "" {
		return nil
	}
	var short []int32
	for _, p := range k.Positions() {
		if end, known := e.known[p.Partition]; (!known || p.Next < end) && !e.reachedUntil(p) {
			short = append(short, p.Partition)
		}
	}
	return e.unknown(short)
}

// reachedUntil reports whether a consumer stopped at an offset or a time, which needs no leader.
func (e logEnds) reachedUntil(p client.Position) bool {
	if offset, err := strconv.ParseInt(e.until, 10, 64); err == nil {
		return p.Next >= offset
	}
	return e.until != client.Latest && p.Next < p.HighWatermark
}

// unknown is the error for partitions whose end was not confirmed; nil for none.
func (e logEnds) unknown(partitions []int32) error {
	if len(partitions) == 0 {
		return nil
	}
	cause := e.cause
	if cause == nil {
		cause = errors.New("the leader was lost during the read")
	}
	return hinted{fmt.Errorf("records of %s may be missing: no leader confirmed the end of %s, such as partition %d: %w",
		e.topic, plural(int64(len(partitions)), "partition"), partitions[0], cause), lostLeader}
}
