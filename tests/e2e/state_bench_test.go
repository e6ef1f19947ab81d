package e2e

import (
	"fmt"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/recordtest"
	"github.com/wasmill/wasmill/plugins"
	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
)

// BenchmarkStateOfTenMillionKeys counts ten million distinct keys in one partition, kills the broker, and counts some of
// the keys again. It fails if either process exceeds 512 MiB. Run it with CGO_ENABLED=0, as releases are built.
func BenchmarkStateOfTenMillionKeys(b *testing.B) {
	const keys, again, limit = 10_000_000, 200_000, 512 << 20
	ctx, broker := b.Context(), harness.Start(b, harness.Options{Args: []string{"--memory-limit", "512MiB", "--state-memory-bytes", "64MiB"}})
	c := broker.Client(b)
	keyOf := func(n int) []byte { return fmt.Appendf(nil, "user-%08d", n*6_180_339%keys) } // a permutation
	send := func(count int) {
		records := make([]record.Record, 5000)
		for first := 0; first < count; first += len(records) {
			for i := range records {
				records[i] = record.Record{Key: keyOf(first + i), Value: []byte("x"), Timestamp: time.Now().UnixMilli()}
			}
			res := sure(c.ProduceBatches(ctx, "visits", 0, recordtest.Build(b, record.BuilderOptions{}, records...)))(b)
			sure(res, res.Err())(b)
		}
	}
	// await returns the seconds until the state includes the records before end, and checks the count of a key.
	await := func(end int64, key int, count string) float64 {
		for began := time.Now(); time.Since(began) < 20*time.Minute; <-time.After(100 * time.Millisecond) {
			s, err := client.ReadState(ctx, c, "count", client.StateQuery{Key: keyOf(key)})
			if err != nil || s.Partitions[0].NextOffset < end {
				continue
			}
			if found := s.Partitions[0].Entries; len(found) != 1 || countOf(*found[0].Value) != count {
				b.Fatalf("key %s: %+v, want the count %s", keyOf(key), found, count)
			}
			return time.Since(began).Seconds()
		}
		b.Fatalf("the state does not reach offset %d", end)
		return 0
	}
	reportPeak := func(unit string) {
		_, peak := broker.Memory(b)
		if b.ReportMetric(float64(peak>>20), unit); peak > limit {
			b.Errorf("%s: %d", unit, peak>>20)
		}
	}
	sure(c.PutModule(ctx, "aggregate", sure(plugins.Module("aggregate"))(b)))(b)
	for _, name := range []string{"visits", "counts"} {
		sure(c.CreateTopic(ctx, client.TopicSpec{Name: name, Partitions: 1}))(b)
	}
	send(keys)
	sure(c.PutDerivation(ctx, "count", client.DerivationSpec{
		Topic: "visits", Output: "counts", StartFrom: client.Earliest, Stages: []client.Stage{countStage},
	}))(b)
	b.ReportMetric(keys/await(keys, keys-1, "1"), "new-keys/s")
	reportPeak("peak-MiB")

	broker.Kill(b)
	broker = broker.Restart(b)
	c = broker.Client(b)
	b.ReportMetric(await(keys, 0, "1"), "reload-s")
	began := time.Now()
	send(again)
	await(keys+again, again-1, "2")
	b.ReportMetric(again/time.Since(began).Seconds(), "stored-keys/s")
	await(keys+again, again, "1")
	reportPeak("restart-peak-MiB")
}
