//go:build unix

package main

import (
	"context"
	"fmt"
	"math"
	"syscall"
	"time"

	"golang.org/x/time/rate"

	"github.com/wasmill/wasmill/benchmarks/load"
	"github.com/wasmill/wasmill/benchmarks/measure"
	"github.com/wasmill/wasmill/core/api"
)

// measureUploads compares producers on one broker without and with uploads, at full speed and at a fixed load. Both
// topics keep the same amount on disk. CPU times include the uploads that finish after the producers have stopped.
func (b *tierBench) measureUploads(ctx context.Context) error {
	c, err := b.start(ctx, 1)
	if err != nil {
		return err
	}
	var topics [2]tierTopic
	for side, name := range []string{"local", "tiered"} {
		topics[side] = tierTopic{cluster: c, name: name, partitions: 2, segmentBytes: 16 * mebibyte, localBytes: 16 * mebibyte, tiered: side == 1}
		if err := topics[side].fill(ctx, 128*mebibyte); err != nil {
			return err
		}
	}
	if err := b.compareUploads(ctx, topics, math.Inf(1)); err != nil {
		return err
	}
	return b.compareUploads(ctx, topics, b.offered)
}

// minBacklog is the upload lag from which the CPU time of uploads is measured alone. The lag includes the parts of the
// current segments that are already uploaded, so it must be much larger than those.
const minBacklog = 128 * mebibyte

// compareUploads prints the table for an offered load. If every round ends with a backlog, it also compares the CPU time of
// uploading that backlog, while nothing is written, with the CPU time of the writes.
func (b *tierBench) compareUploads(ctx context.Context, topics [2]tierTopic, offered float64) error {
	pid := topics[0].cluster.Brokers[0].Pid()
	var rates, p99, brokerCPU comparison
	var storeCPU, uploadCPU, lag, drain []float64
	err := b.alternate(func(side int) error {
		syscall.Sync()
		broker, store := measure.ProcessorTime(pid), b.store.processorTime()
		o := topics[side].load(b.each)
		o.Pace = rate.NewLimiter(rate.Limit(offered*mebibyte/batchBytes), o.Connections).Wait
		r, err := load.Produce(ctx, o)
		if err != nil {
			return err
		}
		stopped, brokerAtStop := time.Now(), measure.ProcessorTime(pid)
		behind, err := topics[side].total(ctx, func(p api.PartitionState) int64 { return p.Tier.UploadLagBytes })
		if err == nil {
			err = topics[side].await(ctx, func(p api.PartitionState) bool { return p.Tier.UploadLagBytes == 0 })
		}
		brokerAtEnd := measure.ProcessorTime(pid)
		perRecord := func(d time.Duration) float64 { return d.Seconds() * 1e6 / float64(r.Records) }
		rates.add(side, r.BytesPerSecond()/mebibyte)
		p99.add(side, milliseconds(r.Percentile(0.99)))
		brokerCPU.add(side, perRecord(brokerAtEnd-broker))
		if side == 1 {
			storeCPU = append(storeCPU, perRecord(b.store.processorTime()-store))
			lag, drain = append(lag, float64(behind)/mebibyte), append(drain, time.Since(stopped).Seconds())
		}
		if behind >= minBacklog {
			uploadCPU = append(uploadCPU, perRecord(brokerAtEnd-brokerAtStop)*float64(r.Bytes)/float64(behind))
		}
		return err
	})
	if err != nil {
		return err
	}
	caption := "Producers at full speed"
	if !math.IsInf(offered, 1) {
		caption = fmt.Sprintf("Producers at %.0f MiB/s", offered)
	}
	printHead(caption, "Without uploads", "With uploads")
	rates.print("MiB/s")
	p99.print("p99 of a request, ms")
	brokerCPU.print("Broker CPU per record, µs")
	fmt.Printf("\nThe store used %.2f µs of CPU time per record. The final upload lag of %.0f MiB ended after %.2f s.\n",
		measure.Median(storeCPU), measure.Median(lag), measure.Median(drain))
	if len(uploadCPU) == b.rounds {
		printHead("The upload of that lag, while nothing is written", "Write", "Upload")
		comparison{brokerCPU[0], uploadCPU}.print("Broker CPU per record, µs")
	}
	return nil
}
