//go:build unix

package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/wasmill/wasmill/benchmarks/internal/sqlbench"
	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/launch"
)

// cluster is brokers with the default settings and the topics of the tables.
type cluster struct {
	*sqlbench.Wasmill
	client *client.Client
}

func startCluster(t *testing.T, brokers, partitions int) *cluster {
	options := launch.Options{Binary: os.Getenv("TEST_BROKER_BINARY"), DataDir: t.TempDir()}
	w, err := sqlbench.StartWasmill(context.WithoutCancel(t.Context()), manifests, options, brokers, partitions)
	check(t, err)
	t.Cleanup(func() { check(t, w.StopAll()) })
	var urls []string
	for _, b := range w.Brokers {
		urls = append(urls, b.URL)
	}
	c, err := client.New(client.Options{Server: urls[0], Others: urls[1:]})
	check(t, err)
	t.Cleanup(func() { check(t, c.Close()) })
	started := &cluster{Wasmill: w, client: c}
	started.awaitReplicas(t)
	return started
}

func (c *cluster) awaitReplicas(t *testing.T) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), *patience)
	defer cancel()
	want := launch.Health{Brokers: len(c.Brokers), InSync: true, NoLearners: true}
	check(t, launch.Poll(ctx, 50*time.Millisecond, func() (bool, error) {
		state, err := c.client.Cluster(ctx)
		return err == nil && want.Check(state) == nil, nil
	}))
}

func (c *cluster) deploy(t *testing.T) {
	t.Helper()
	var names []string
	for n := range queryCount {
		names = append(names, fmt.Sprint("q", n+1))
	}
	check(t, c.Deploy(t.Context(), names...))
}

// write returns when the changes are acknowledged. Each small part is flushed, so that the tables change side by side.
func (c *cluster) write(t *testing.T, changes []change) {
	t.Helper()
	producers := map[string]*client.Producer{}
	for part := range slices.Chunk(changes, 500) {
		for _, ch := range part {
			if producers[ch.Topic] == nil {
				options := client.ProducerOptions{Topic: ch.Topic, DeliveryTimeout: *patience}
				p, err := client.NewProducer(t.Context(), c.client, options)
				check(t, err)
				producers[ch.Topic] = p
			}
			check(t, producers[ch.Topic].Send(t.Context(), client.Record{Key: []byte(ch.Key), Value: ch.Value}, nil))
		}
		for _, p := range producers {
			check(t, p.Flush(t.Context()))
		}
	}
	for _, p := range producers {
		check(t, p.Close(t.Context()))
	}
}

// await waits until no derivation lags and all results are right. The lags are not read at one moment, so a change can
// be on its way between two derivations while both report none. A wrong result therefore fails only at the deadline.
func (c *cluster) await(t *testing.T, results []result) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), *patience)
	defer cancel()
	if launch.Poll(ctx, 500*time.Millisecond, func() (bool, error) { return c.lag(ctx, t) == nil && c.compare(ctx, results) == nil, nil }) == nil {
		return
	}
	ctx, cancel = context.WithTimeout(t.Context(), *patience)
	defer cancel()
	t.Fatalf("the results are not right after %v:\n%v", *patience, errors.Join(c.lag(ctx, t), c.compare(ctx, results)))
}

// lag describes the derivations that have not processed their inputs. It fails the test if one has paused or lost a record.
func (c *cluster) lag(ctx context.Context, t *testing.T) error {
	t.Helper()
	list, err := c.client.Derivations(ctx)
	for _, d := range list {
		switch {
		case d.Paused:
			t.Fatalf("%s has paused: %s", d.Name, d.PauseReason)
		case d.Account == nil || d.Account.Partial:
			err = errors.Join(err, fmt.Errorf("%s does not report all its partitions: %+v", d.Name, d.Progress))
		case d.Account.Discarded.Records > 0:
			t.Fatalf("%s has discarded records: %+v", d.Name, d.Account.Discarded)
		case slices.ContainsFunc(d.Progress, func(p client.DerivationProgress) bool { return p.Lag > 0 || p.Error != "" }):
			err = errors.Join(err, fmt.Errorf("%s lags: %+v", d.Name, d.Progress))
		}
	}
	return err
}

func (c *cluster) compare(ctx context.Context, results []result) (all error) {
	for _, want := range results {
		got, err := c.rows(ctx, want.Query)
		if err == nil {
			err = want.compare(got)
		}
		all = errors.Join(all, err)
	}
	return all
}

// rows returns what compaction would leave of a topic. A key that is in two partitions therefore has two rows.
func (c *cluster) rows(ctx context.Context, topic string) ([]json.RawMessage, error) {
	consumer, err := client.NewConsumer(ctx, c.client, client.ConsumerOptions{Topic: topic, End: client.Latest})
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", topic, err)
	}
	rows := map[string]json.RawMessage{}
	for r, err := range consumer.Records(ctx) {
		if err != nil {
			return nil, fmt.Errorf("read %s: %w", topic, err)
		}
		key := fmt.Sprintf("%d/%s", r.Partition, r.Key)
		if r.Value == nil {
			delete(rows, key)
		} else {
			rows[key] = slices.Clone(r.Value)
		}
	}
	return slices.Collect(maps.Values(rows)), nil
}
