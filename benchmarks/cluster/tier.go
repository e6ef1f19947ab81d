//go:build unix

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/wasmill/wasmill/benchmarks/load"
	"github.com/wasmill/wasmill/benchmarks/measure"
	"github.com/wasmill/wasmill/core/api"
	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/launch"
)

const mebibyte = 1 << 20

// tierBench is one measurement of tiered storage.
type tierBench struct {
	settings
	store    *tierStore
	clusters []*cluster
}

func measureTier(ctx context.Context, s settings) (err error) {
	dir, err := os.MkdirTemp(cmp.Or(s.storeDir, s.dir), "wasmill-store-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	store, err := openTierStore(ctx, s.tier, dir)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, store.close()) }()
	fmt.Printf("\nTier store: `%s`. Medians of %d rounds, with 90%% intervals from 5 rounds on.\n", s.tier, s.rounds)
	for _, one := range []struct {
		name string
		run  func(*tierBench, context.Context) error
	}{
		{"read", (*tierBench).measureRead}, {"uploads", (*tierBench).measureUploads},
		{"history", (*tierBench).measureHistory}, {"replace", (*tierBench).measureReplace},
	} {
		if s.only != "" && s.only != one.name {
			continue
		}
		b := &tierBench{settings: s, store: store}
		err := one.run(b, ctx)
		for _, c := range b.clusters {
			err = errors.Join(err, c.end(), os.RemoveAll(c.Options.DataDir))
		}
		if err != nil {
			return fmt.Errorf("%s: %w", one.name, err)
		}
	}
	return nil
}

// start starts a further cluster, which ends with the measurement.
func (b *tierBench) start(ctx context.Context, size int) (*cluster, error) {
	c := newCluster(launch.Options{
		Binary: b.binary, DataDir: filepath.Join(b.dir, fmt.Sprint("cluster-", len(b.clusters))),
		Args: []string{"--tier-store", b.store.location, "--maintain-every", "1s"}, Env: b.store.env,
	})
	b.clusters = append(b.clusters, c)
	return c, c.Grow(ctx, size)
}

// tierTopic is a topic that keeps so many bytes of each partition on disk.
type tierTopic struct {
	*cluster
	name                     string
	partitions               int32
	segmentBytes, localBytes int64
	tiered                   bool // otherwise the older records are deleted, unless localBytes is -1
}

func (t tierTopic) create(ctx context.Context) error {
	config := map[string]string{"segment.bytes": fmt.Sprint(t.segmentBytes), "retention.bytes": fmt.Sprint(t.localBytes)}
	if t.tiered {
		config["remote.storage.enable"], config["retention.bytes"], config["local.retention.bytes"] = "true", "-1", fmt.Sprint(t.localBytes)
	}
	_, err := t.Brokers[0].Client.CreateTopic(ctx, client.TopicSpec{Name: t.name, Partitions: t.partitions, Config: config})
	return err
}

func (t tierTopic) load(d time.Duration) load.Options {
	return load.Options{
		Server: t.Address(0), Topic: t.name, Partitions: t.partitions, RecordBytes: 1 << 10, BatchBytes: batchBytes, Connections: 8, Duration: d,
	}
}

// fill creates the topic, writes so many bytes, and waits until the leaders have dropped what they need not keep.
func (t tierTopic) fill(ctx context.Context, bytes int64) error {
	if err := t.create(ctx); err != nil {
		return err
	}
	o := t.load(time.Hour)
	o.BatchBytes, o.Connections = min(512<<10, int(t.segmentBytes/2)), int(t.partitions)*2
	batch, _, err := o.Batch(rand.New(rand.NewPCG(1, 1)))
	if err != nil {
		return err
	}
	written := make([]atomic.Int64, t.partitions)
	_, err = load.Run(ctx, o, func(ctx context.Context, c *client.Client, i int, _ *load.Result) (err error) {
		for p := int32(i) % t.partitions; err == nil && written[p].Add(int64(len(batch))) <= bytes/int64(t.partitions); {
			_, err = c.ProduceBatches(ctx, t.name, p, batch)
		}
		return err
	})
	defer syscall.Sync()
	if err != nil || !t.tiered {
		return err
	}
	largest := t.segmentBytes + 2*int64(o.BatchBytes) // concurrent batches enter one segment together
	return t.await(ctx, func(p api.PartitionState) bool {
		return p.Tier.UploadLagBytes == 0 && p.SizeBytes < t.localBytes+largest
	})
}

// await waits until all partitions have a state.
func (t tierTopic) await(ctx context.Context, ok func(api.PartitionState) bool) error {
	return await(ctx, func() (bool, error) {
		states, err := t.states(ctx)
		return !slices.ContainsFunc(states, func(p api.PartitionState) bool { return !ok(p) }), err
	})
}

func (t tierTopic) states(ctx context.Context) ([]api.PartitionState, error) {
	topic, err := t.Brokers[0].Client.Topic(ctx, t.name)
	if err != nil {
		return nil, err
	}
	for _, p := range topic.State {
		if p.Tier.Error != "" {
			return nil, errors.New(p.Tier.Error)
		}
	}
	return topic.State, nil
}

// total sums a figure over the partitions.
func (t tierTopic) total(ctx context.Context, figure func(api.PartitionState) int64) (sum int64, _ error) {
	states, err := t.states(ctx)
	for _, p := range states {
		sum += figure(p)
	}
	return sum, err
}

// comparison has the figures of a base and a subject, by round.
type comparison [2][]float64

func (c *comparison) add(side int, figure float64) { c[side] = append(c[side], figure) }

// printHead begins a Markdown table of comparisons.
func printHead(caption, base, subject string) {
	fmt.Printf("\n%s:\n\n| Measurement | %s | %s | Ratio |\n|---|---|---|---|\n", caption, base, subject)
}

func (c comparison) print(what string) {
	ratio, _ := measure.RatioInterval(c[0], c[1])
	fmt.Printf("| %s | %.2f | %.2f | %v |\n", what, measure.Median(c[0]), measure.Median(c[1]), ratio)
}

// alternate runs both sides of a comparison in each round, in changing order.
func (b *tierBench) alternate(turn func(side int) error) error {
	for round := range b.rounds {
		for i := range 2 {
			if err := turn((round + i) % 2); err != nil {
				return err
			}
		}
	}
	return nil
}

func milliseconds(d time.Duration) float64 { return d.Seconds() * 1e3 }
