package e2e

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"golang.org/x/sync/errgroup"

	"github.com/wasmill/wasmill/core/record"
	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
)

// BenchmarkViewConsumers reports the time in the module per stored record, for consumers that read a view at the same
// time. The topic is several times as large as the cache.
func BenchmarkViewConsumers(b *testing.B) {
	const batches, records = 2000, 200
	broker := harness.Start(b, harness.Options{})
	c := broker.Client(b)
	cliOutput(b, broker, "module", "push", "--builtin", "redact")
	cliOutput(b, broker, "topic", "create", "mail", "--partitions", "1", "--config", "flush=relaxed")
	var w record.Builder
	w.Reset(record.BuilderOptions{})
	for i := range records {
		value := fmt.Appendf(nil, `{"id":%d,"mail":"user%[1]d@example.org","note":%q}`, i, strings.Repeat("n", 250))
		w.Append(record.Record{Timestamp: 1, Value: value})
	}
	body, err := w.Build(nil)
	for i := 0; i < batches && err == nil; i++ {
		_, err = c.ProduceBatches(b.Context(), "mail", 0, body)
	}
	if err != nil {
		b.Fatal(err)
	}
	consume := func() error {
		k, err := client.NewConsumer(b.Context(), c, client.ConsumerOptions{Topic: "masked", End: client.Latest})
		if err != nil {
			return err
		}
		n := 0
		for r, err := range k.Records(b.Context()) {
			if err != nil || r.Offset != int64(n) || bytes.IndexByte(r.Value, '@') >= 0 {
				return fmt.Errorf("record %d is %v: %w", n, r, err)
			}
			n++
		}
		if n != batches*records {
			return fmt.Errorf("received %d records", n)
		}
		return nil
	}
	for _, consumers := range []int{1, 10} {
		b.Run(fmt.Sprint(consumers), func(b *testing.B) {
			var elapsed, runs int64
			for b.Loop() {
				cliOutput(b, broker, "view", "create", "masked", "--topic", "mail", "--stage", `redact,config={"mask":["mail"]}`)
				var all errgroup.Group
				for range consumers {
					all.Go(consume)
				}
				if err := all.Wait(); err != nil {
					b.Fatal(err)
				}
				view, err := c.View(b.Context(), "masked")
				if err == nil {
					err = c.DeleteView(b.Context(), "masked")
				}
				if err != nil {
					b.Fatal(err)
				}
				elapsed, runs = elapsed+view.Stats[0].ElapsedNS, runs+view.Stats[0].Records
			}
			b.ReportMetric(float64(elapsed)/float64(b.N*batches*records), "module-ns/record")
			b.ReportMetric(float64(runs)/float64(b.N*batches*records), "runs/record")
		})
	}
}
