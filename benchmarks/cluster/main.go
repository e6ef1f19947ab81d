//go:build unix

// Command cluster measures three brokers: replicated writes against the raw limit of the disk, for how long partitions take no
// records when a broker is lost, and how fast one that returns catches up while clients go on.
//
//	go run ./benchmarks/cluster                       # all three
//	go run ./benchmarks/cluster -only loss -partitions 1000 -rounds 5
//	go run ./benchmarks/cluster -only return -lag 4   # GiB
//
// With -tier it measures tiered storage instead: uploads, reads, a long history, and the replacement of a broker.
//
//	go run ./benchmarks/cluster -tier directory -rounds 5
//	WASMILL_TEST_SEAWEEDFS=.tools/seaweedfs/bin/weed go run ./benchmarks/cluster -tier s3 -rounds 5   # after make s3-test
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
	"github.com/wasmill/wasmill/benchmarks/rawlimit"
	"github.com/wasmill/wasmill/tests/launch"
)

// settings are the command's flags.
type settings struct {
	binary     string
	dir        string
	only       string
	partitions int
	rounds     int
	lag        float64
	pace       float64
	flush      string
	each       time.Duration
	tier       string
	storeDir   string
	sameID     bool
	mib        int64
	offered    float64
}

func main() {
	if len(os.Args) > 1 && os.Args[1] == rawlimit.Command {
		os.Exit(rawlimit.Child(os.Args[2:]))
	}
	var s settings
	flag.StringVar(&s.binary, "binary", "", "broker to measure; built from this tree by default")
	flag.StringVar(&s.dir, "dir", "", "directory for data files; a temporary one by default")
	flag.StringVar(&s.only, "only", "", "produce, loss or return, or with -tier: uploads, read, history or replace; all by default")
	flag.IntVar(&s.partitions, "partitions", 1000, "loss: partitions, each with three replicas")
	flag.IntVar(&s.rounds, "rounds", 3, "produce, -tier: measurements of each row; loss: how often a broker is killed, and how often one hangs")
	flag.Float64Var(&s.lag, "lag", 2, "return: GiB that are written while a broker is away")
	flag.Float64Var(&s.pace, "pace", 0.3, "return: how much clients write meanwhile, of what they could")
	flag.StringVar(&s.flush, "flush", "fsync", "return: flush mode of the topic")
	flag.DurationVar(&s.each, "each", 5*time.Second, "produce, return, uploads: how long each rate is measured")
	flag.StringVar(&s.tier, "tier", "", "measure tiered storage in this store: directory, or s3 for a SeaweedFS on this machine")
	flag.StringVar(&s.storeDir, "store-dir", "", "directory for the tier store's files; -dir by default")
	flag.BoolVar(&s.sameID, "same-id", false, "replace: the new broker takes the id of the lost one")
	flag.Int64Var(&s.mib, "mib", 512, "read, history, replace: size of the records")
	flag.Float64Var(&s.offered, "offered", 30, "uploads: the fixed load, in MiB per second")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	if err := run(ctx, s); err != nil {
		fmt.Fprintln(os.Stderr, "cluster:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, s settings) (err error) {
	if s.dir == "" {
		if s.dir, err = os.MkdirTemp("", "wasmill-cluster-"); err != nil {
			return err
		}
		defer func() { err = errors.Join(err, os.RemoveAll(s.dir)) }()
	}
	if s.binary == "" {
		if s.binary, err = launch.Build(ctx, s.dir); err != nil {
			return err
		}
	}
	fmt.Println(measure.Machine())
	if s.tier != "" {
		return measureTier(ctx, s)
	}
	for _, one := range []struct {
		name string
		run  func(context.Context, settings, *cluster) error
	}{{"produce", measureProduce}, {"loss", measureLoss}, {"return", measureReturn}} {
		if s.only != "" && s.only != one.name {
			continue
		}
		c := newCluster(launch.Options{Binary: s.binary, DataDir: s.dir})
		err := c.Grow(ctx, brokers)
		if err == nil {
			err = one.run(ctx, s, c)
		}
		if err = errors.Join(err, c.end()); err != nil {
			return fmt.Errorf("%s: %w", one.name, err)
		}
	}
	return nil
}
