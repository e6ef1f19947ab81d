//go:build unix

package tpch

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
	"github.com/wasmill/wasmill/tests/launch"
)

// cluster is brokers with the default settings and the topics of the tables.
type cluster struct {
	*harness.Cluster
	client     *client.Client
	partitions int
}

func startCluster(t *testing.T, brokers, partitions int) *cluster {
	options := harness.Options{Args: []string{"--log-level", "warn"}}
	c := &cluster{Cluster: harness.StartCluster(t, brokers, options, harness.FixedHosts()), partitions: partitions}
	c.client = c.Brokers[0].ClientWith(t, client.Options{Others: c.URLs()[1:]})
	c.awaitReplicas(t)
	c.apply(t, "topics.yaml")
	return c
}

func (c *cluster) awaitReplicas(t *testing.T) {
	t.Helper()
	harness.AwaitReplicas(t, *patience, c.client, harness.Health{Brokers: len(c.Brokers), InSync: true, NoLearners: true})
}

func (c *cluster) apply(t *testing.T, path string) {
	t.Helper()
	r := harness.Run(t, nil, "apply", "--server", c.Brokers[0].URL, "--no-trial", "--var", fmt.Sprint("partitions=", c.partitions), "-f", path)
	if r.Code != 0 {
		t.Fatalf("apply %s: %s%s", path, r.Stdout, r.Stderr)
	}
}

// write returns when the changes are acknowledged. Each small part is flushed, so that the tables change side by side.
func (c *cluster) write(t *testing.T, changes []Change) {
	t.Helper()
	producers := map[string]*client.Producer{}
	for part := range slices.Chunk(changes, 500) {
		for _, ch := range part {
			if producers[ch.Topic] == nil {
				options := client.ProducerOptions{Topic: ch.Topic, DeliveryTimeout: *patience}
				producers[ch.Topic] = harness.Must(client.NewProducer(t.Context(), c.client, options))(t)
			}
			harness.Must(0, producers[ch.Topic].Send(t.Context(), client.Record{Key: []byte(ch.Key), Value: ch.Value}, nil))(t)
		}
		for _, p := range producers {
			harness.Must(0, p.Flush(t.Context()))(t)
		}
	}
	for _, p := range producers {
		harness.Must(0, p.Close(t.Context()))(t)
	}
}

// await waits until no derivation lags and all results are right. The lags are not read at one moment, so a change can
// be on its way between two derivations while both report none. A wrong result therefore fails only at the deadline.
func (c *cluster) await(t *testing.T, results []Result) {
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

func (c *cluster) compare(ctx context.Context, results []Result) (all error) {
	for _, want := range results {
		got, err := c.rows(ctx, want.Query)
		if err == nil {
			err = want.Compare(got)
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
