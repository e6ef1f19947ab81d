package e2e

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
	"github.com/wasmill/wasmill/tests/harness"
)

// TestKafkaProducersDuringSwitches changes a write pipeline and the derivation behind it, which holds the producers.
func TestKafkaProducersDuringSwitches(t *testing.T) {
	t.Parallel()
	b := harness.Start(t, harness.Options{Args: []string{"--kafka", "127.0.0.1:0"}})
	apply := func(version int) {
		path := filepath.Join(t.TempDir(), "flow.yaml")
		must(0, os.WriteFile(path, fmt.Appendf(nil, `
topics: [{name: in, partitions: 2}, {name: out, partitions: 1}]
pipelines: [{topic: in, stages: [{module: rename, config: {fields: {a: v%[1]d}}}]}]
derivations: [{name: d, topic: in, output: out, stages: [{module: rename, config: {fields: {v%[1]d: done}}}]}]
`, version), 0o600))(t)
		if r := harness.Run(t, nil, "apply", "--no-trial", "--hold-timeout", "1m", "--drain-timeout", "1m", "-f", path, "--server", b.URL); r.Code != 0 {
			t.Fatal(r.Stderr)
		}
	}
	apply(0)

	ctx, stop := context.WithCancel(t.Context())
	var producers sync.WaitGroup
	defer producers.Wait()
	defer stop()
	var sent atomic.Int64
	var rounds [3]atomic.Int64
	for i, option := range []kgo.Opt{kgo.DisableIdempotentWrite(), kgo.ClientID("idempotent"), kgo.TransactionalID("writer")} {
		k := must(kgo.NewClient(option, kgo.SeedBrokers(b.Kafka), kgo.DefaultProduceTopic("in"), kgo.RecordPartitioner(kgo.RoundRobinPartitioner())))(t)
		t.Cleanup(k.Close)
		round := func() (err error) {
			for n := 0; n < 5 && err == nil; n++ {
				err = k.ProduceSync(deadline(t), kgo.StringRecord(fmt.Sprintf(`{"a":%d}`, sent.Add(1)))).FirstErr()
			}
			return err
		}
		producers.Go(func() {
			for transactional := i == 2; ctx.Err() == nil; rounds[i].Add(1) {
				var err error
				if transactional {
					err = k.BeginTransaction()
				}
				if err == nil {
					err = round()
				}
				if err == nil && transactional {
					err = k.EndTransaction(deadline(t), kgo.TryCommit)
				}
				if err != nil {
					t.Errorf("producer %d: %v", i, err)
					return
				}
			}
		})
	}
	for version := 1; version <= 3; version++ {
		for i := range rounds {
			before := rounds[i].Load()
			replicatest.Await(t, "the producer continues", func() bool { return rounds[i].Load() > before || t.Failed() })
		}
		apply(version)
	}
	stop()
	producers.Wait()
	apply(4) // it drains the flow

	var want []string
	for n := range sent.Load() {
		want = append(want, fmt.Sprintf(`{"done":%d}`, n+1))
	}
	got := values(rows(t, b.Client(t), "out", 0))
	slices.Sort(got)
	if !slices.Equal(got, slices.Sorted(slices.Values(want))) {
		t.Errorf("%d records were acknowledged, and out has %d: %.500q", len(want), len(got), strings.Join(got, " "))
	}
}
