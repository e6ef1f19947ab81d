//go:build unix

package main

import (
	"context"
	"fmt"

	"github.com/wasmill/wasmill/benchmarks/load"
	"github.com/wasmill/wasmill/benchmarks/measure"
	"github.com/wasmill/wasmill/benchmarks/rawlimit"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

// workload is one row of measureProduce.
type workload struct {
	flush                               string
	batchBytes, connections, partitions int
}

var workloads = []workload{
	{"fsync", 16 << 10, 1, 1},
	{"fsync", batchBytes, 8, 1},
	{"fsync", batchBytes, 8, 4},
	{"fsync", 1 << 10, 64, 1},
	{"fsync", 1 << 10, 64, 64}, // no request shares its syncs
	{"relaxed", batchBytes, 1, 1},
	{"relaxed", batchBytes, 8, 4},
}

// measureProduce compares replicated writes with a process that copies the same requests into one file and syncs each. The
// three replicas share a disk, so a third of that rate is the limit.
func measureProduce(ctx context.Context, s settings, c *cluster) error {
	fmt.Println("| 3 replicas, 1 KiB records | MB/s | raw write and fdatasync, MB/s | to a third of that | p50, us | to the time of a raw request |")
	fmt.Println("|---|---|---|---|---|---|")
	for _, w := range workloads {
		var rates, thirds, medians, rawTimes []float64
		for range s.rounds {
			raw, err := rawlimit.Produce(ctx, rawlimit.Options{
				Dir: c.Options.DataDir, BatchBytes: w.batchBytes, Connections: w.connections, Duration: s.each, FileBytes: 256 << 20, Sync: true,
			})
			if err != nil {
				return err
			}
			r, err := c.produce(ctx, s, w)
			if err != nil {
				return err
			}
			rates, thirds = append(rates, r.BytesPerSecond()/1e6), append(thirds, raw.BytesPerSecond()/1e6/brokers)
			medians = append(medians, float64(r.Percentile(0.5).Microseconds()))
			rawTimes = append(rawTimes, float64(raw.Elapsed.Microseconds())*float64(w.connections)/float64(raw.Batches))
		}
		fmt.Printf("| %s, %d KiB batches, %d on %d | %.3g | %.0f | %s | %.0f | %s |\n", w.flush, w.batchBytes>>10, w.connections, w.partitions,
			measure.Median(rates), brokers*measure.Median(thirds), measure.Ratio(thirds, rates), measure.Median(medians), measure.Ratio(rawTimes, medians))
	}
	return nil
}

// produce runs a workload on a new topic, and deletes that.
func (c *cluster) produce(ctx context.Context, s settings, w workload) (load.Result, error) {
	ask := c.Brokers[0].Client
	_, err := ask.CreateTopic(ctx, client.TopicSpec{
		Name: "produce", Partitions: int32(w.partitions), Replication: brokers, Config: map[string]string{"flush": w.flush},
	})
	if err == nil {
		err = c.AwaitReplicas(ctx, ask)
	}
	if err != nil {
		return load.Result{}, err
	}
	r, err := load.Produce(ctx, load.Options{
		Server: c.Address(0), Topic: "produce", Partitions: int32(w.partitions), RecordBytes: 1 << 10, BatchBytes: w.batchBytes,
		Connections: w.connections, Duration: s.each,
	})
	if err != nil {
		return r, err
	}
	return r, ask.DeleteTopic(ctx, "produce")
}
