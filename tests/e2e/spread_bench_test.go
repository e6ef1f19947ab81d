package e2e

import (
	"fmt"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/recordtest"
	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
)

// BenchmarkDeriveIntoManyPartitions spreads a backlog of one partition over 64, with fsync. An operation is the whole backlog.
func BenchmarkDeriveIntoManyPartitions(b *testing.B) {
	const count, partitions = 200_000, 64
	for _, brokers := range []int{1, 3} {
		b.Run(fmt.Sprint("brokers=", brokers), func(b *testing.B) {
			ctx, broker := b.Context(), harness.StartCluster(b, brokers, harness.Options{}).Brokers[0]
			c := broker.Client(b)
			cliOutput(b, broker, "module", "push", "--builtin", "pass")
			harness.CreateTopic(b, c, client.TopicSpec{Name: "in", Partitions: 1})
			harness.CreateTopic(b, c, client.TopicSpec{Name: "out", Partitions: partitions})
			records := make([]record.Record, 2000)
			for first := 0; first < count; first += len(records) {
				for i := range records {
					records[i] = record.Record{Key: fmt.Append(nil, first+i), Value: make([]byte, 250), Timestamp: time.Now().UnixMilli()}
				}
				res := must(c.ProduceBatches(ctx, "in", 0, recordtest.Build(b, record.BuilderOptions{}, records...)))(b)
				must(res, res.Err())(b)
			}
			spec := client.DerivationSpec{Topic: "in", Output: "out", StartFrom: client.Earliest, Stages: []client.Stage{{Module: "pass"}}}
			for round := 0; b.Loop(); round++ {
				name := fmt.Sprint("spread-", round)
				must(c.PutDerivation(ctx, name, spec))(b)
				for done := false; !done; <-time.After(20 * time.Millisecond) {
					progress := must(c.Derivation(ctx, name))(b).Progress
					done = len(progress) == 1 && progress[0].NextOffset == count
				}
			}
			b.ReportMetric(float64(b.N*count)/b.Elapsed().Seconds(), "records/s")
		})
	}
}
