package backup

import (
	"context"
	"fmt"
	"testing"

	"github.com/wasmill/wasmill/plugins"
	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
)

// startCounting derives the running count of each key of chain. A key is always in the same partition.
func startCounting(t *testing.T, c *client.Client) {
	t.Helper()
	harness.CreateTopic(t, c, client.TopicSpec{Name: "counted", Partitions: chainPartitions})
	must(c.PutModule(t.Context(), "aggregate", must(plugins.Module("aggregate"))(t)))(t)
	must(c.PutDerivation(t.Context(), "count", client.DerivationSpec{
		Topic: "chain", Output: "counted", StartFrom: client.Earliest, Stages: []client.Stage{{Module: "aggregate"}},
	}))(t)
}

// checkCounting writes each key once more to a restored chain, and expects its counts to continue without a gap.
func checkCounting(t *testing.T, c *client.Client, restored int64) {
	t.Helper()
	p := must(client.NewProducer(t.Context(), c, client.ProducerOptions{Topic: "chain"}))(t)
	for key := range int32(tableKeys) {
		r := client.Record{Key: fmt.Append(nil, key), Value: []byte("more")}
		must(r, p.SendTo(t.Context(), key%chainPartitions, r, nil))(t)
	}
	must(p, p.Close(t.Context()))(t)
	harness.Eventually(t, patience, func(ctx context.Context) error {
		counts, total := map[string]int{}, int64(0)
		for partition := range int32(chainPartitions) {
			d, err := read(ctx, t, c, "counted", partition)
			if err != nil {
				return err
			}
			for _, r := range d.records {
				total++
				counts[string(r.Key)]++
				if want := fmt.Sprintf(`{"count":%d}`, counts[string(r.Key)]); string(r.Value) != want {
					t.Fatalf("key %s has %s where %s belongs", r.Key, r.Value, want)
				}
			}
		}
		if total != restored+tableKeys {
			return fmt.Errorf("counted has %d records, chain has %d", total, restored+tableKeys)
		}
		return nil
	})
}
