package rows

import (
	"context"
	"flag"
	"fmt"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/tests/harness"
)

var affected = flag.Int("rows-affected", 200_000, "the rows of TestOneChangeAffectsManyRows")

// All orders belong to one customer, who moves. Their state is larger than the memory for it.
func TestOneChangeAffectsManyRows(t *testing.T) {
	if testing.Short() {
		t.Skip("it joins many rows")
	}
	const limit, perBatch = 512 << 20, 5000
	s := siteWith(t, harness.Options{Args: []string{"--memory-limit=512MiB"}})
	for _, name := range []string{"orders", "customers", "payments"} {
		s.table(name, 2)
	}
	s.derive("regions", from("orders", addRegion, sumBy("value.region"), onlySum), 1)
	s.derive("paid", from("payments", sumBy("value.customer"), onlySum), 1)
	s.write("customers", row("ann", `{"region":"north"}`))
	lag := func(ctx context.Context) (all int64) {
		for _, p := range harness.Must(s.c.Derivation(ctx, "regions"))(t).Progress {
			all += p.Lag
		}
		return all
	}
	for first := 0; first < *affected; first += perBatch {
		var orders []record.Record
		for id := first; id < min(first+perBatch, *affected); id++ {
			orders = append(orders, row(fmt.Sprint(id), fmt.Sprintf(`{"customer":"ann","amount":1,"note":"%0100d"}`, id)))
		}
		s.write("orders", orders...)
	}
	s.settle()
	s.expect("regions", map[string]any{"north": *affected})

	began := time.Now()
	s.write("customers", row("ann", `{"region":"south"}`))
	s.retry(func(ctx context.Context) error {
		if lag(ctx) == 0 {
			return fmt.Errorf("the change does not show as lag after %v", time.Since(began))
		}
		return nil
	})
	paid := time.Now()
	s.write("payments", row("1", `{"customer":"ann","amount":5}`))
	s.expect("paid", map[string]any{"ann": 5})
	delay := time.Since(paid)
	if lag(t.Context()) == 0 {
		t.Errorf("another derivation has waited for all rows, for %v", delay)
	}
	s.settle()
	took := time.Since(began)
	s.expect("regions", map[string]any{"south": *affected})
	_, peak := s.cluster.Brokers[0].Memory(t)
	t.Logf("%d rows in %v, another derivation's result in %v, and at most %d MiB", *affected, took, delay, peak>>20)
	if peak > limit {
		t.Error("the broker has exceeded its memory limit")
	}
}
