//go:build unix

// Command iceberg compares the rate at which an Iceberg sink exports a backlog of Avro records with the rate at which
// PyIceberg appends the same rows, through the same catalog and store. make iceberg-bench installs those and runs it.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"time"

	"github.com/wasmill/wasmill/benchmarks/measure"
	"github.com/wasmill/wasmill/core/api"
	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/launch"
)

const topic, storeSecret = "orders", "store-key"

type bench struct {
	binary, partitionBy         string
	records, partitions, rounds int
	interval                    time.Duration

	store   *launch.Seaweed
	catalog *launch.Catalog
	script  *launch.IcebergScript
	broker  *launch.Broker
}

func main() {
	var b bench
	flag.StringVar(&b.binary, "binary", "", "program to measure; built from this tree by default")
	flag.StringVar(&b.partitionBy, "partition-by", "day", "partitioning of the tables: day, hour or none")
	flag.IntVar(&b.records, "records", 500_000, "size of the backlog")
	flag.IntVar(&b.partitions, "partitions", 4, "partitions of the topic")
	flag.IntVar(&b.rounds, "rounds", 7, "rounds after the warm-up, of which the median is reported")
	flag.DurationVar(&b.interval, "commit-interval", 250*time.Millisecond, "commit interval of the sink, which its time includes")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	err := b.run(ctx)
	if stop(); err != nil {
		fmt.Fprintln(os.Stderr, "iceberg:", err)
		os.Exit(1)
	}
}

func (b *bench) run(ctx context.Context) (err error) {
	tools, weed := os.Getenv(launch.IcebergVariable), os.Getenv(launch.SeaweedVariable)
	if tools == "" || weed == "" {
		return fmt.Errorf("%s or %s is not set; run make iceberg-bench", launch.IcebergVariable, launch.SeaweedVariable)
	}
	dir, err := os.MkdirTemp("", "wasmill-iceberg-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	if b.binary == "" {
		if b.binary, err = launch.Build(ctx, dir); err != nil {
			return err
		}
	}
	b.store = &launch.Seaweed{Binary: weed, Dir: dir, Attributes: launch.EndWithParent()}
	if err := launch.FreePorts(b.store.Ports[:]); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, b.store.Kill()) }()
	starting, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	if err := b.store.Start(starting); err != nil {
		return err
	}
	if b.catalog, err = launch.StartCatalog(tools); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, b.catalog.Close()) }()
	if b.script, err = launch.StartIcebergScript(tools, "benchmarks/iceberg/append.py", b.catalog, b.store); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, b.script.Close()) }()
	args := []string{"--log-level", "warn", "--allow-outbound", "127.0.0.1"}
	if b.broker, err = launch.Start(ctx, launch.Options{Binary: b.binary, DataDir: dir + "/data", Args: args}); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, b.broker.Stop()) }()
	if err := b.fill(ctx); err != nil {
		return err
	}
	return b.compare(ctx)
}

// writer fills a new table, and returns the seconds that it took.
type writer struct {
	name  string
	write func(table string) (float64, error)
	rates []float64
}

func (b *bench) compare(ctx context.Context) error {
	pyiceberg := func(convert bool) func(string) (float64, error) {
		return func(table string) (seconds float64, err error) {
			err = b.script.Call(&seconds, "append", table, convert)
			return seconds, err
		}
	}
	writers := []*writer{
		{name: "Iceberg sink", write: func(table string) (float64, error) { return b.export(ctx, table) }},
		{name: "PyIceberg, Arrow table", write: pyiceberg(false)},
		{name: "PyIceberg, Python rows", write: pyiceberg(true)},
	}
	if _, err := b.export(ctx, "bench.model"); err != nil {
		return err
	}
	if err := b.script.Call(nil, "load", "bench.model"); err != nil {
		return err
	}
	before := measure.ProcessorTime(b.broker.Pid())
	for round := range b.rounds + 1 {
		for i := range writers {
			w, table := writers[(round+i)%len(writers)], fmt.Sprintf("bench.t%d_%d", round, i)
			seconds, err := w.write(table)
			if err != nil {
				return err
			}
			var rows int
			if err := b.script.Call(&rows, "count", table); err != nil || rows != b.records {
				return errors.Join(fmt.Errorf("%s wrote %d of %d rows", w.name, rows, b.records), err)
			}
			if round > 0 {
				w.rates = append(w.rates, float64(rows)/seconds/1000)
			}
		}
	}
	used := measure.ProcessorTime(b.broker.Pid()) - before
	fmt.Printf("%s\n\n%d records, partitioned by %s. The broker used %v of CPU time per record.\n\n",
		measure.Machine(), b.records, b.partitionBy, used/time.Duration(b.records*(b.rounds+1)))
	fmt.Println("| Writer | 1,000 rows per second | Ratio of the sink to this writer |\n|---|---|---|")
	for _, w := range writers {
		rate := measure.MedianInterval(w.rates)
		ratio, _ := measure.RatioInterval(w.rates, writers[0].rates)
		fmt.Printf("| %s | %.0f (%.0f–%.0f) | %v |\n", w.name, rate.Median, rate.Low, rate.High, ratio)
	}
	return nil
}

// export measures the time from the creation of a sink until it has committed every record.
func (b *bench) export(ctx context.Context, table string) (_ float64, err error) {
	storage, sinks := launch.IcebergStorage(b.store.Address()), b.broker.Client.Sinks()
	if _, err := client.NewSecurity(b.broker.Client).PutSecret(ctx, storeSecret, storage["s3.secret-access-key"]); err != nil {
		return 0, err
	}
	began, name := time.Now(), "export"
	s, err := sinks.Put(ctx, name, api.SinkSpec{Topic: topic, Iceberg: &api.IcebergDestination{
		Catalog: b.catalog.URL, Table: table, Columns: api.IcebergColumnsSchema, PartitionBy: b.partitionBy,
		CommitIntervalMS: b.interval.Milliseconds(),
		Storage: &api.IcebergStorage{
			Endpoint: storage["s3.endpoint"], Region: storage["s3.region"], AccessKeyID: storage["s3.access-key-id"],
			SecretKeySecret: storeSecret,
		},
	}})
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, sinks.Delete(ctx, name)) }()
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	for s.Status == nil || s.Status.Delivered < int64(b.records) {
		<-tick.C
		if s, err = sinks.Describe(ctx, name); err != nil {
			return 0, err
		}
		if s.State != api.ConnectorRunning {
			return 0, fmt.Errorf("the sink is %s: %s", s.State, s.LastError)
		}
	}
	return time.Since(began).Seconds(), nil
}
