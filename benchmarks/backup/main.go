//go:build linux

// Command backup compares wasmill backup and wasmill restore with a plain file copy, and measures how much a throttled
// backup slows producers. All copies are synced and read from the page cache.
//
//	go run ./benchmarks/backup
package main

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/wasmill/wasmill/benchmarks/measure"
	"github.com/wasmill/wasmill/core/record"
	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/launch"
)

const (
	partitions = 4
	producers  = 8
	loadTime   = 2 * time.Second
)

type bench struct {
	binary, dir, rate string
	megabytes, rounds int
	broker            *launch.Broker
	batch             []byte // 64 records of 1 KiB
}

func main() {
	var b bench
	flag.StringVar(&b.binary, "binary", "", "program to measure; built from this tree by default")
	flag.StringVar(&b.dir, "dir", "", "directory on the disk to measure; the temporary directory by default")
	flag.StringVar(&b.rate, "rate", "20MB,50MB", "rate limits of the throttled backups")
	flag.IntVar(&b.megabytes, "mib", 1024, "size of the records")
	flag.IntVar(&b.rounds, "rounds", 5, "rounds, of which the median is reported")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	err := b.run(ctx)
	if stop(); err != nil {
		fmt.Fprintln(os.Stderr, "backup:", err)
		os.Exit(1)
	}
}

func (b *bench) run(ctx context.Context) (err error) {
	if b.dir, err = os.MkdirTemp(b.dir, "wasmill-backup-"); err != nil {
		return err
	}
	defer os.RemoveAll(b.dir)
	if b.binary == "" {
		if b.binary, err = launch.Build(ctx, b.dir); err != nil {
			return err
		}
	}
	o := launch.Options{Binary: b.binary, DataDir: b.path("data"), Args: []string{"--log-level", "warn"}}
	if b.broker, err = launch.Start(ctx, o); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, b.broker.Stop()) }()
	if b.batch, err = newBatch(); err != nil {
		return err
	}
	if _, err := b.broker.Client.CreateTopic(ctx, client.TopicSpec{Name: "stored", Partitions: partitions}); err != nil {
		return err
	}
	fmt.Println("| Operation | Size, MiB | MiB/s | Ratio to the file copy | Peak memory, MiB |\n|---|---|---|---|---|")
	for _, size := range []int{b.megabytes / 4, b.megabytes - b.megabytes/4} { // two sizes show the memory's growth
		if _, err := b.produce(ctx, "stored", func(bytes int64) bool { return bytes >= int64(size)<<20 }); err != nil {
			return err
		}
		if err := b.compareCopies(ctx); err != nil {
			return err
		}
	}
	return b.compareProducers(ctx)
}

func (b *bench) path(name string) string { return filepath.Join(b.dir, name) }

func newBatch() ([]byte, error) {
	var b record.Builder
	b.Reset(record.BuilderOptions{})
	for range 64 {
		value := make([]byte, 1<<10)
		_, _ = rand.Read(value) // never fails
		b.Append(record.Record{Timestamp: time.Now().UnixMilli(), Value: value})
	}
	return b.Build(nil)
}

// produce writes batches until done, and returns their bytes.
func (b *bench) produce(ctx context.Context, topic string, done func(bytes int64) bool) (int64, error) {
	var written atomic.Int64
	g, ctx := errgroup.WithContext(ctx)
	for n := range int32(producers) {
		g.Go(func() error {
			for !done(written.Load()) {
				result, err := b.broker.Client.ProduceBatches(ctx, topic, n%partitions, b.batch)
				if err == nil {
					err = result.Err()
				}
				if err != nil {
					return err
				}
				written.Add(int64(len(b.batch)))
			}
			return nil
		})
	}
	err := g.Wait()
	return written.Load(), err
}

func (b *bench) backupArgs() []string {
	return []string{b.binary, "backup", "create", b.path("backup"), "--server", b.broker.URL}
}

func (b *bench) compareCopies(ctx context.Context) error {
	topic, err := b.broker.Client.Topic(ctx, "stored")
	if err != nil {
		return err
	}
	// The copy takes the backup's files, which have the same bytes as the log but no preallocated space.
	const plainCopy = `cp -r --reflink=never "$0" "$1" && sync -f "$1"`
	names, commands := []string{"backup", "file copy", "restore"}, [][]string{
		b.backupArgs(),
		{"sh", "-c", plainCopy, b.path("backup"), b.path("copy")},
		{b.binary, "restore", b.path("backup"), "--data", b.path("restored")},
	}
	rates, peak := make([][]float64, len(commands)), make([]int64, len(commands))
	for range b.rounds {
		for n, args := range commands {
			if err := b.warm(ctx); err != nil {
				return err
			}
			cmd, began := exec.CommandContext(ctx, args[0], args[1:]...), time.Now()
			if out, err := cmd.CombinedOutput(); err != nil {
				return fmt.Errorf("%s: %w: %s", names[n], err, bytes.TrimSpace(out))
			}
			rates[n] = append(rates[n], float64(topic.SizeBytes)/(1<<20)/time.Since(began).Seconds())
			peak[n] = max(peak[n], int64(cmd.ProcessState.SysUsage().(*syscall.Rusage).Maxrss)>>10) //nolint:unconvert // 32 bits
		}
		if err := b.remove("backup", "copy", "restored"); err != nil {
			return err
		}
	}
	for n, name := range names {
		ratio, _ := measure.RatioInterval(rates[1], rates[n])
		fmt.Printf("| %s | %d | %.0f | %v | %d |\n", name, topic.SizeBytes>>20, measure.Median(rates[n]), ratio, peak[n])
	}
	return nil
}

// warm reads the backup, if there is one, into the page cache, and waits for earlier writes.
func (b *bench) warm(ctx context.Context) error {
	defer syscall.Sync()
	const read = `[ ! -d "$0" ] || find "$0" -type f -exec cat {} + >/dev/null`
	return exec.CommandContext(ctx, "sh", "-c", read, b.path("backup")).Run()
}

func (b *bench) remove(names ...string) (err error) {
	for _, name := range names {
		err = errors.Join(err, os.RemoveAll(b.path(name)))
	}
	return err
}

func (b *bench) compareProducers(ctx context.Context) error {
	limits := append([]string{""}, strings.Split(b.rate, ",")...)
	rates := make([][]float64, len(limits))
	for range b.rounds {
		for n, limit := range limits {
			rate, err := b.producerRate(ctx, limit)
			if err != nil {
				return err
			}
			rates[n] = append(rates[n], rate)
		}
	}
	fmt.Println("\n| Backup's `--rate` | Producers, MiB/s | Ratio to no backup |\n|---|---|---|")
	for n, limit := range limits {
		ratio, _ := measure.RatioInterval(rates[0], rates[n])
		fmt.Printf("| %s | %.0f | %v |\n", cmp.Or(limit, "no backup"), measure.Median(rates[n]), ratio)
	}
	return nil
}

// producerRate includes the start of the backup, and so its pause of the writes. Without a limit, no
// backup runs.
func (b *bench) producerRate(ctx context.Context, limit string) (_ float64, err error) {
	c := b.broker.Client
	if _, err := c.CreateTopic(ctx, client.TopicSpec{Name: "load", Partitions: partitions}); err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, c.DeleteTopic(ctx, "load"), b.remove("backup")) }()
	syscall.Sync()
	if limit != "" {
		args := append(b.backupArgs(), "--rate", limit)
		cmd := exec.CommandContext(ctx, args[0], args[1:]...)
		if err := cmd.Start(); err != nil {
			return 0, err
		}
		defer func() {
			if _ = errors.Join(cmd.Process.Signal(os.Interrupt), cmd.Wait()); cmd.ProcessState.ExitCode() != 130 {
				err = errors.Join(err, fmt.Errorf("the backup ended too early (%v); raise -mib", cmd.ProcessState))
			}
		}()
	}
	began := time.Now()
	written, err := b.produce(ctx, "load", func(int64) bool { return time.Since(began) > loadTime })
	return float64(written) / (1 << 20) / time.Since(began).Seconds(), err
}
