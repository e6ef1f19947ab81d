package e2e

import (
	"context"
	"fmt"
	"os"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/wasmill/wasmill/tests/harness"
)

const benchCustomers = 100_000

// benchJoin is a join of orders with customers, whose rows are written to origin.
type benchJoin struct {
	b                      *testing.B
	k                      *kgo.Client
	origin, orders, joined string
}

func newBenchJoin(b *testing.B, broker *harness.Broker, name string, filled bool) benchJoin {
	j, table := benchJoin{b: b, origin: name + "-customers", orders: name + "-orders", joined: name + "-joined"}, name+"-customers"
	run := func(args ...string) { cliOutput(b, broker, args...) }
	run("topic", "create", table, "--cleanup", "compact", "--partitions", "4")
	if filled {
		j.origin = name + "-changes"
		run("topic", "create", j.origin, "--partitions", "4")
		run("derive", "create", j.origin, "--topic", j.origin, "--output", table, "--stage", "pass")
	}
	run("topic", "create", j.orders, "--partitions", "4")
	run("topic", "create", j.joined, "--partitions", "4")
	run("derive", "create", name, "--topic", j.orders, "--output", j.joined, "--stage", `lookup,config={"table":"`+table+`","into":"customer"}`)
	var err error
	if j.k, err = kgo.NewClient(kgo.SeedBrokers(broker.Kafka), kgo.ConsumeTopics(j.joined), kgo.ProducerLinger(0)); err != nil {
		b.Fatal(err)
	}
	b.Cleanup(j.k.Close)
	j.send(j.origin, benchCustomers)
	return j
}

// send writes n records, and waits for their acknowledgments.
func (j benchJoin) send(topic string, n int) {
	var failure kgo.FirstErrPromise
	for i := range n {
		r := &kgo.Record{Topic: topic, Key: fmt.Append(nil, i%benchCustomers), Value: fmt.Appendf(nil, `{"id":%d,"name":"Ann"}`, i)}
		j.k.Produce(j.b.Context(), r, failure.Promise())
	}
	if err := failure.Err(); err != nil {
		j.b.Error(err)
	}
}

// join returns the time from the first of n orders until the last result is read.
func (j benchJoin) join(n int) time.Duration {
	began := time.Now()
	var sending sync.WaitGroup
	sending.Go(func() { j.send(j.orders, n) })
	defer sending.Wait()
	for read := 0; read < n; {
		fetches := j.k.PollFetches(j.b.Context())
		if err := fetches.Err(); err != nil {
			j.b.Fatal(err)
		}
		read += fetches.NumRecords()
	}
	return time.Since(began)
}

// joinWhileRowsChange is join while ten rows change every 10 ms.
func (j benchJoin) joinWhileRowsChange(n int) time.Duration {
	ctx, stop := context.WithCancel(j.b.Context())
	var changing sync.WaitGroup
	defer changing.Wait()
	defer stop()
	changing.Go(func() {
		for tick := time.Tick(10 * time.Millisecond); ctx.Err() == nil; <-tick {
			j.send(j.origin, 10)
		}
	})
	return j.join(n)
}

// BenchmarkJoinBehindAFiller compares a join whose table a derivation fills with one whose table producers write. The two
// alternate, and the results are medians. WASMILL_BENCH_BASE adds the first of them on another binary.
func BenchmarkJoinBehindAFiller(b *testing.B) {
	const orders = 500_000
	start := func(binary string) *harness.Broker {
		broker := harness.Start(b, harness.Options{Binary: binary})
		for _, plugin := range []string{"pass", "lookup"} {
			cliOutput(b, broker, "module", "push", "--builtin", plugin)
		}
		return broker
	}
	joins := []benchJoin{newBenchJoin(b, start(""), "direct", false), newBenchJoin(b, start(""), "filled", true)}
	if base := os.Getenv("WASMILL_BENCH_BASE"); base != "" {
		joins = append(joins, newBenchJoin(b, start(base), "base", true))
	}
	for _, j := range joins {
		j.joinWhileRowsChange(orders) // warms up
	}
	var seconds, latencies [3][]float64
	for b.Loop() {
		for i, j := range joins {
			seconds[i] = append(seconds[i], j.joinWhileRowsChange(orders).Seconds())
			for range 50 {
				j.send(j.origin, 1)
				latencies[i] = append(latencies[i], j.join(1).Seconds()*1000)
			}
		}
	}
	median := func(values []float64) float64 { return slices.Sorted(slices.Values(values))[len(values)/2] }
	for i, name := range []string{"direct", "filled", "base"}[:len(joins)] {
		b.ReportMetric(orders/median(seconds[i]), name+"-records/s")
		b.ReportMetric(median(latencies[i]), name+"-ms")
	}
}
