package e2e

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/record"
	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
)

// startCluster starts brokers that belong together, each at an address that it keeps.
func startCluster(t *testing.T, n int) []*harness.Broker {
	t.Helper()
	return harness.StartCluster(t, n, harness.Options{}, harness.FixedHosts()).Brokers
}

// awaitSound waits until every partition of a cluster has a leader and all of its replicas.
func awaitSound(t *testing.T, c *client.Client, partitions int) {
	t.Helper()
	harness.AwaitReplicas(t, patience, c, harness.Health{Partitions: partitions, InSync: true})
}

// TestRollingRestart restarts the brokers of a cluster one after the other, as docs/operations.md says, while producers are at
// work: none of their records fails, and each is there once.
func TestRollingRestart(t *testing.T) {
	if testing.Short() {
		t.Skip("slow; make test-full runs it")
	}
	t.Parallel()
	const partitions, writers = 6, 12
	brokers := startCluster(t, 3)
	c := brokers[0].ClientWith(t, client.Options{Others: []string{brokers[1].URL, brokers[2].URL}})
	topic(t, c, "t", partitions)
	awaitSound(t, c, partitions)
	p := must(client.NewProducer(t.Context(), c, client.ProducerOptions{Topic: "t", Linger: -1}))(t)
	var mu sync.Mutex // covers the fields below
	var took []time.Duration
	var failed error
	stop := make(chan struct{})
	var work sync.WaitGroup
	for w := range writers {
		work.Go(func() {
			for n := 0; ; n++ {
				select {
				case <-stop:
					return
				default:
				}
				began, done := time.Now(), make(chan error, 1)
				err := p.SendTo(t.Context(), int32(w%partitions), record.Record{Value: fmt.Append(nil, w, "/", n)}, func(r client.Report) { done <- r.Err })
				if err == nil {
					err = <-done
				}
				mu.Lock()
				took = append(took, time.Since(began))
				if err != nil && failed == nil {
					failed = err
				}
				mu.Unlock()
			}
		})
	}
	for i, b := range brokers {
		b.Stop(t)
		brokers[i] = b.Restart(t)
		awaitSound(t, c, partitions)
	}
	close(stop)
	work.Wait()
	if err := p.Close(t.Context()); err != nil || failed != nil {
		t.Errorf("records failed: %v, %v", failed, err)
	}
	slices.Sort(took)
	t.Logf("%d records, half of them within %v, 99 %% within %v, all within %v", len(took), took[len(took)/2], took[len(took)*99/100], took[len(took)-1])
	seen := map[string]int{}
	for partition := range int32(partitions) {
		for _, value := range values(rows(t, c, "t", partition)) {
			seen[value]++
		}
	}
	for value, times := range seen {
		if times != 1 {
			t.Errorf("%q is there %d times", value, times)
		}
	}
	if len(seen) != len(took) {
		t.Errorf("%d records are there, %d were acknowledged", len(seen), len(took))
	}
}
