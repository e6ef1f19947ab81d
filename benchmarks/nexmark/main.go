// Nexmark measures the queries of the Nexmark benchmark on Wasmill and on Flink SQL with Apache Kafka, and prints a
// Markdown table. Its tests compare Wasmill's results with DuckDB's. See README.md.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/wasmill/wasmill/benchmarks/internal/thirdparty"
	"github.com/wasmill/wasmill/benchmarks/measure"
	"github.com/wasmill/wasmill/tests/launch"
)

// benchmark has the settings of a run.
type benchmark struct {
	queries                       []string
	side, binary, tools, profiles string
	events, warm, partitions      int
	checkpoint, timeout           time.Duration
	compare, fill                 bool
	load                          workload // the warm-up and the measured events
}

func main() {
	var b benchmark
	queries := flag.String("queries", strings.Join(allQueries(), ","), "comma-separated queries")
	flag.StringVar(&b.side, "side", "both", "wasmill, flink or both")
	flag.IntVar(&b.events, "events", 2_000_000, "events to measure")
	flag.IntVar(&b.warm, "warm", 4_000_000, "events to process before the measurement")
	flag.IntVar(&b.load.rate, "rate", 10_000, "events per second of event time, from 200")
	flag.IntVar(&b.partitions, "partitions", 4, "partitions of each topic, up to 16")
	flag.DurationVar(&b.checkpoint, "checkpoint", 10*time.Second, "Flink's checkpoint interval")
	flag.DurationVar(&b.timeout, "timeout", 20*time.Minute, "limit for one query on one side")
	flag.BoolVar(&b.compare, "compare", false, "compare all rows with DuckDB's, not only their number")
	flag.BoolVar(&b.fill, "fill-cache", true, "fill the page cache before each measurement, as on a long-running machine")
	flag.StringVar(&b.profiles, "profiles", "", "directory for CPU profiles of Wasmill, in a subdirectory per query")
	flag.StringVar(&b.binary, "binary", "", "the wasmill program; built from this tree by default")
	flag.StringVar(&b.tools, "tools", ".tools", "directory for Kafka and Flink; install.sh must have filled its nexmark")
	flag.Parse()
	b.queries, b.load.events = strings.Split(*queries, ","), b.warm+b.events

	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := b.main(ctx)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "nexmark:", err)
		os.Exit(1)
	}
}

func (b *benchmark) validate() (err error) {
	for _, query := range b.queries {
		_, unknown := inputsOf(query)
		err = errors.Join(err, unknown)
	}
	if !slices.Contains([]string{"wasmill", "flink", "both"}, b.side) {
		err = errors.Join(err, errors.New("-side must be wasmill, flink or both"))
	}
	if b.events < 1 || b.warm < 0 || b.load.rate < 200 || b.partitions < 1 || b.partitions > 16 {
		err = errors.Join(err, errors.New("-events, -warm, -rate or -partitions is out of range; see -help"))
	}
	return err
}

func (b *benchmark) main(ctx context.Context) (err error) {
	if err := b.validate(); err != nil {
		return err
	}
	if b.tools, err = filepath.Abs(b.tools); err != nil {
		return err
	}
	if b.load.dir, err = os.MkdirTemp("", "nexmark-"); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(b.load.dir)) }()
	if b.binary == "" && b.side != "flink" {
		if b.binary, err = launch.Build(ctx, b.load.dir); err != nil {
			return err
		}
	}
	if err := b.load.generate(ctx, filepath.Join(b.tools, "nexmark"), b.queries); err != nil {
		return err
	}
	var flink *flinkSide
	if b.side != "wasmill" {
		if flink, err = startFlinkSide(ctx, b); err != nil {
			return err
		}
		defer func() { err = errors.Join(err, flink.stop()) }()
	}
	return b.measureAll(ctx, flink)
}

// failures has the queries whose measurements have failed.
type failures struct {
	unfinished []string // by Flink, which is a result of the comparison
	other      []string
}

func (f *failures) add(side, query string, err error) {
	if side == "Flink" && errors.Is(err, errUnfinished) {
		f.unfinished = append(f.unfinished, query)
	} else {
		f.other = append(f.other, query)
	}
}

// check returns the error of a run with a number of queries. Flink must finish one of them.
func (f *failures) check(queries int) error {
	if len(f.other) > 0 || len(f.unfinished) == queries {
		return fmt.Errorf("measurements failed: %s", strings.Join(slices.Concat(f.other, f.unfinished), ", "))
	}
	return nil
}

// measureAll prints the table, also if measurements fail. flink may be nil.
func (b *benchmark) measureAll(ctx context.Context, flink *flinkSide) error {
	var rows []row
	var failed failures
	attempt := func(side, query string, run func(ctx context.Context, query, dir string) (sample, error)) *sample {
		s, err := b.inDirectory(ctx, query, run)
		if err != nil {
			failed.add(side, query, err)
			fmt.Fprintf(os.Stderr, "%s on %s failed: %v\n", query, side, err)
			return nil
		}
		fmt.Fprintf(os.Stderr, "%s on %s: %v of CPU time, %v of it in JIT compilers, %d MiB\n", query, side, s.cpu, s.compiler, s.peakBytes>>20)
		return &s
	}
	for _, query := range b.queries {
		r := row{query: query}
		if b.side != "flink" && ctx.Err() == nil {
			r.wasmill = attempt("Wasmill", query, b.measureWasmill)
		}
		if flink != nil && ctx.Err() == nil {
			r.flink = attempt("Flink", query, flink.measure)
		}
		rows = append(rows, r)
	}
	fmt.Printf("%d events after a warm-up of %d, at %d per second of event time, in %d partitions. Kafka %s, Flink checkpoints every %v. %s.\n\n%s",
		b.events, b.warm, b.load.rate, b.partitions, thirdparty.KafkaVersion, b.checkpoint, measure.Machine(), table(rows, b.events))
	if err := failed.check(len(rows)); err != nil {
		return err
	}
	if len(failed.unfinished) > 0 {
		fmt.Printf("\nFlink did not finish %s. The means cover the other queries.\n", strings.Join(failed.unfinished, ", "))
	}
	return ctx.Err()
}

// inDirectory gives a measurement its time limit and a directory for its data.
func (b *benchmark) inDirectory(ctx context.Context, query string, run func(context.Context, string, string) (sample, error)) (sample, error) {
	if b.fill { // removing the data of the last measurement has freed memory
		if err := measure.FillPageCache(ctx, b.tools); err != nil {
			return sample{}, err
		}
	}
	dir, err := os.MkdirTemp(b.load.dir, query+"-")
	if err != nil {
		return sample{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, b.timeout)
	defer cancel()
	s, err := run(ctx, query, dir)
	return s, errors.Join(err, os.RemoveAll(dir))
}
