//go:build unix

package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/wasmill/wasmill/benchmarks/load"
	"github.com/wasmill/wasmill/benchmarks/measure"
	"github.com/wasmill/wasmill/core/api"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

// measureRead compares one consumer of remote records with a download of their objects, and with a consumer of local
// records. None finds its files in the page cache. The topic should be over twice as large as the broker's cache.
func (b *tierBench) measureRead(ctx context.Context) error {
	c, err := b.start(ctx, 1)
	if err != nil {
		return err
	}
	old := tierTopic{cluster: c, name: "old", partitions: 1, segmentBytes: 64 * mebibyte, localBytes: 1, tiered: true}
	tail := tierTopic{cluster: c, name: "tail", partitions: 1, segmentBytes: 64 * mebibyte, localBytes: -1}
	local := tierTopic{cluster: c, name: "local", partitions: 1, segmentBytes: 64 * mebibyte, localBytes: -1}
	if err := errors.Join(old.fill(ctx, b.mib*mebibyte), local.fill(ctx, b.mib*mebibyte), tail.create(ctx)); err != nil {
		return err
	}
	// With fsync, the latency would be that of the disk, which the store may share.
	if _, err := c.Brokers[0].Client.AlterTopic(ctx, tail.name, client.TopicChange{Config: map[string]*string{"flush": new("relaxed")}}); err != nil {
		return err
	}
	end, err := old.total(ctx, func(p api.PartitionState) int64 { return p.Tier.LocalStartOffset })
	if err != nil {
		return err
	}
	objects, err := b.store.objects(ctx)
	if err != nil {
		return err
	}
	// The tail topic stays cached, as it does in use.
	localDir, err := filepath.Glob(filepath.Join(c.DataDir(0), "partitions", "*"+local.name+"*"))
	if err != nil || len(localDir) != 1 {
		return errors.Join(fmt.Errorf("the topic %s has the directories %q", local.name, localDir), err)
	}
	const idle, download, remote, control = 0, 1, 2, 3
	reads := []func() (int64, error){
		idle:     func() (int64, error) { <-time.After(time.Second); return 0, nil },
		download: func() (int64, error) { return b.downloadAll(ctx, objects) },
		remote:   func() (int64, error) { return old.readUntil(ctx, end) },
		control:  func() (int64, error) { return local.readUntil(ctx, end) },
	}
	var rates, p99, cpu [4][]float64
	for turn := range b.rounds * len(reads) {
		n := (turn + turn/len(reads)) % len(reads)
		if err := errors.Join(measure.Evict(b.store.dir), measure.Evict(localDir[0])); err != nil {
			return err
		}
		latency, err := tail.tailLatency(ctx, func() error {
			began, used := time.Now(), measure.ProcessorTime(c.Brokers[0].Pid())
			bytes, err := reads[n]()
			rates[n] = append(rates[n], float64(bytes)/mebibyte/time.Since(began).Seconds())
			cpu[n] = append(cpu[n], milliseconds(measure.ProcessorTime(c.Brokers[0].Pid())-used)*mebibyte/float64(max(bytes, 1)))
			return err
		})
		if p99[n] = append(p99[n], latency); err != nil {
			return err
		}
	}
	printHead(fmt.Sprintf("A cold read of up to %d MiB by one consumer", b.mib), "Baseline", "Remote read")
	comparison{rates[download], rates[remote]}.print("MiB/s, against a plain download")
	comparison{rates[control], rates[remote]}.print("MiB/s, against a local read")
	comparison{cpu[control], cpu[remote]}.print("Broker CPU per MiB, ms, against a local read")
	comparison{p99[idle], p99[remote]}.print("p99 of a tail reader, ms, against no other read")
	comparison{p99[download], p99[remote]}.print("p99 of a tail reader, ms, against a plain download")
	comparison{p99[control], p99[remote]}.print("p99 of a tail reader, ms, against a local read")
	return nil
}

func (b *tierBench) downloadAll(ctx context.Context, objects []string) (bytes int64, _ error) {
	for _, name := range objects {
		n, err := b.store.download(ctx, name)
		if bytes += n; err != nil {
			return bytes, err
		}
	}
	return bytes, nil
}

// readUntil fetches partition 0 from its start to an offset.
func (t tierTopic) readUntil(ctx context.Context, end int64) (bytes int64, _ error) {
	for next := int64(0); next < end; {
		res, err := t.Brokers[0].Client.FetchPartition(ctx, client.PartitionFetch{
			Topic: t.name, Offset: fmt.Sprint(next), MinBytes: 1, MaxBytes: 4 * mebibyte, Wait: 20 * time.Second,
		})
		if err != nil {
			return bytes, err
		}
		next, bytes = res.Partitions[0].NextOffset, bytes+int64(len(res.Partitions[0].Batches))
		res.Release()
	}
	return bytes, nil
}

// tailLatency returns the p99 in ms from sending a record to its arrival at a waiting consumer, while during runs.
func (t tierTopic) tailLatency(ctx context.Context, during func() error) (p99 float64, err error) {
	c, err := t.client(0)
	if err != nil {
		return 0, err
	}
	defer c.Close()
	next, err := t.total(ctx, func(p api.PartitionState) int64 { return p.HighWatermark })
	if err != nil {
		return 0, err
	}
	done, fetched := make(chan error, 1), make(chan error, 1)
	go func() { done <- during() }()
	var r load.Result
	for ; err == nil && (len(done) == 0 || len(r.Latencies) == 0); next++ {
		go func() {
			res, err := c.FetchPartition(ctx, client.PartitionFetch{Topic: t.name, Offset: fmt.Sprint(next), MinBytes: 1, Wait: 20 * time.Second})
			if err == nil {
				res.Release()
			}
			fetched <- err
		}()
		<-time.After(time.Millisecond) // the consumer is waiting
		sent := time.Now()
		err = errors.Join(produceOne(ctx, c, t.name, 0), <-fetched)
		r.Latencies = append(r.Latencies, time.Since(sent))
	}
	slices.Sort(r.Latencies)
	return milliseconds(r.Percentile(0.99)), errors.Join(err, <-done)
}
