//go:build unix

package main

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"golang.org/x/time/rate"

	"github.com/wasmill/wasmill/benchmarks/load"
	"github.com/wasmill/wasmill/benchmarks/rawlimit"
	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/launch"
)

const (
	writers    = 4 // a partition each
	batchBytes = 64 << 10
)

// measureReturn writes while a broker is away, and finds out how fast it gets that when it is back, and what clients notice.
func measureReturn(ctx context.Context, s settings, c *cluster) error {
	ask, err := c.client(0)
	if err != nil {
		return err
	}
	defer ask.Close()
	_, err = ask.CreateTopic(ctx, client.TopicSpec{
		Name: "return", Partitions: writers, Replication: brokers, Config: map[string]string{"flush": s.flush},
	})
	if err != nil {
		return err
	}
	if err := c.AwaitReplicas(ctx, ask); err != nil {
		return err
	}
	most, err := c.write(ctx, s.each, math.Inf(1))
	if err != nil {
		return err
	}
	pace := s.pace * most.BytesPerSecond()
	before, err := c.write(ctx, s.each, pace)
	if err != nil {
		return err
	}
	const away = brokers - 1
	if err := c.Stop(away); err != nil {
		return err
	}
	missed := 0.0
	for missed < s.lag*(1<<30) {
		r, err := c.write(ctx, time.Second, math.Inf(1))
		if err != nil {
			return err
		}
		missed += float64(r.Bytes)
	}
	meanwhile, took, err := c.comeBack(ctx, away, pace)
	if err != nil {
		return err
	}
	o := rawlimit.Options{Dir: c.Options.DataDir, BatchBytes: 4 << 20, Connections: 1, Duration: s.each, FileBytes: 1 << 30, Sync: s.flush == "fsync"}
	limit, err := rawlimit.Produce(ctx, o)
	if err != nil {
		return err
	}
	o.Fresh, o.FileBytes, o.Duration = true, math.MaxInt64, took
	growing, err := rawlimit.Produce(ctx, o)
	if err != nil {
		return err
	}
	got := (missed + float64(meanwhile.Bytes)) / took.Seconds()
	fmt.Printf("a broker returns, %d partitions with flush=%s, clients write %.0f MB/s of %.0f MB/s that they could:\n",
		writers, s.flush, pace/1e6, most.BytesPerSecond()/1e6)
	fmt.Printf("  it got %.0f MB in %v: %.0f MB/s, %.0f %% of what one connection copies over a cached file (%.0f MB/s)\n",
		(missed+float64(meanwhile.Bytes))/1e6, took.Round(time.Millisecond), got/1e6, 100*got/limit.BytesPerSecond(), limit.BytesPerSecond()/1e6)
	fmt.Printf("  and %.0f %% of what it copies into a new one (%.0f MB/s)\n", 100*got/growing.BytesPerSecond(), growing.BytesPerSecond()/1e6)
	fmt.Printf("  clients kept %.0f %% of their rate; p50 %v, before %v; p99 %v, before %v\n", 100*meanwhile.BytesPerSecond()/before.BytesPerSecond(),
		meanwhile.Percentile(0.5), before.Percentile(0.5), meanwhile.Percentile(0.99), before.Percentile(0.99))
	return nil
}

// write has all writers at work, at so many bytes a second together.
func (c *cluster) write(ctx context.Context, d time.Duration, bytesPerSecond float64) (load.Result, error) {
	return load.Produce(ctx, load.Options{
		Server: c.Address(0), Topic: "return", Partitions: writers, RecordBytes: 1 << 10, BatchBytes: batchBytes, Connections: writers, Duration: d,
		Pace: rate.NewLimiter(rate.Limit(bytesPerSecond/batchBytes), 1).Wait,
	})
}

// comeBack starts a broker while clients write, and returns what they did until it had everything, and how long that took.
func (c *cluster) comeBack(ctx context.Context, n int, pace float64) (load.Result, time.Duration, error) {
	writing, stop := context.WithCancel(ctx)
	defer stop()
	var meanwhile load.Result
	ended := make(chan error, 1)
	go func() {
		var err error
		meanwhile, err = c.write(writing, time.Hour, pace)
		ended <- err
	}()
	err := c.Start(ctx, n)
	began := time.Now()
	if err == nil {
		err = await(ctx, func() (bool, error) {
			all, err := records(ctx, c.Brokers[0])
			if err != nil {
				return false, err
			}
			has, err := records(ctx, c.Brokers[n])
			return has >= all, err
		})
	}
	took := time.Since(began)
	stop()
	return meanwhile, took, errors.Join(err, <-ended)
}

// records is how many committed ones a broker has, in all partitions.
func records(ctx context.Context, b *launch.Broker) (sum float64, err error) {
	metrics, err := b.Client.Metrics(ctx)
	if err != nil {
		return 0, err
	}
	for lines := bufio.NewScanner(bytes.NewReader(metrics)); lines.Scan(); {
		if name, value, ok := strings.Cut(lines.Text(), "} "); ok && strings.HasPrefix(name, "wasmill_partition_high_watermark{") {
			n, err := strconv.ParseFloat(value, 64)
			if err != nil {
				return 0, err
			}
			sum += n
		}
	}
	return sum, nil
}
