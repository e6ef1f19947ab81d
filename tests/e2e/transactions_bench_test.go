package e2e

import (
	"fmt"
	"testing"

	"golang.org/x/sync/errgroup"

	"github.com/wasmill/wasmill/core/record"
	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
)

// BenchmarkTransactions commits transactions with records of 100 bytes in two partitions, on disk at every replica.
func BenchmarkTransactions(b *testing.B) {
	for _, brokers := range []int{1, 3} {
		b.Run(fmt.Sprint("brokers=", brokers), func(b *testing.B) {
			c := harness.StartCluster(b, brokers, harness.Options{Args: []string{"--peer", "127.0.0.1:0"}}).Brokers[0].Client(b)
			if _, err := c.CreateTopic(b.Context(), client.TopicSpec{Name: "load", Partitions: 2}); err != nil {
				b.Fatal(err)
			}
			for _, load := range [][2]int{{1, 2}, {64, 2}, {8, 1000}} {
				b.Run(fmt.Sprintf("producers=%d/records=%d", load[0], load[1]), func(b *testing.B) { transact(b, c, load[0], load[1]) })
			}
		})
	}
}

func transact(b *testing.B, c *client.Client, producers, records int) {
	ctx, r := b.Context(), record.Record{Value: make([]byte, 100)}
	work := func(tx *client.Transaction) (err error) {
		for n := 0; n < records && err == nil; n++ {
			err = tx.SendTo(ctx, "load", int32(n%2), r)
		}
		return err
	}
	var all errgroup.Group
	begin := make(chan struct{})
	for i := range producers {
		p, err := client.NewTransactionalProducer(ctx, c, client.TransactionOptions{ID: fmt.Sprint("p", i)})
		all.Go(func() error {
			<-begin
			for n := i; n < b.N && err == nil; n += producers {
				err = p.Transact(ctx, work)
			}
			return err
		})
	}
	b.ResetTimer()
	close(begin)
	if err := all.Wait(); err != nil {
		b.Fatal(err)
	}
	b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "transactions/s")
}
