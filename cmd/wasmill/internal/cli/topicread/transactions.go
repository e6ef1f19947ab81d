package topicread

import (
	"context"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"

	client "github.com/wasmill/wasmill/sdk/client/go"
)

// OpenTransactions returns the offsets from which open transactions hide partitions; nil selects all partitions. Only a
// search reports them, so it searches the empty range at each end. It omits partitions that fail, which a read reports.
func OpenTransactions(ctx context.Context, c *client.Client, topic string, partitions []int32) map[int32]int64 {
	t, err := c.Topic(ctx, topic)
	if err != nil {
		return nil
	}
	starts := map[int32]int64{}
	var mu sync.Mutex // guards starts
	var g errgroup.Group
	g.SetLimit(8)
	for _, p := range t.State {
		if partitions != nil && !slices.Contains(partitions, p.Partition) {
			continue
		}
		g.Go(func() error {
			ctx, cancel := context.WithTimeout(ctx, leaderPatience)
			defer cancel()
			result, err := c.FetchPartition(ctx, client.PartitionFetch{
				Topic: topic, Partition: p.Partition, Offset: client.Latest, MaxBytes: 1, Where: "true",
			})
			if err != nil {
				return err
			}
			defer result.Release()
			if found := result.Partitions[0].Search; found != nil && found.OpenTransaction {
				mu.Lock()
				defer mu.Unlock()
				starts[p.Partition] = found.End
			}
			return nil
		})
	}
	_ = g.Wait()
	return starts
}
