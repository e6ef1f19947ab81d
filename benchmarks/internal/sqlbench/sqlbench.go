// Package sqlbench measures queries on Wasmill and on Flink SQL with Apache Kafka, and prints a Markdown table.
package sqlbench

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io/fs"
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

// Suite has queries and their data. A query's name is also that of its output topic.
type Suite interface {
	Queries() []string
	// Manifests has topics.yaml, and a file queries/NAME.yaml for each query.
	Manifests() fs.FS
	// Generate checks the suite's flags, and writes the data for some queries to a directory.
	Generate(ctx context.Context, dir, tools string, queries []string) error
	// Describe returns what the rates count, such as "events", and a summary of the data.
	Describe() (unit, data string)
	Flink(query string) FlinkQuery
	// Play warms a job up, calls Job.Begin, and returns when it has checked the results of the remaining data.
	Play(ctx context.Context, j *Job) (Work, error)
}

// benchmark has the settings of a run.
type benchmark struct {
	Suite
	queries                            []string
	side, binary, tools, profiles, dir string
	partitions, runs                   int
	checkpoint, timeout                time.Duration
	fill                               bool
}

// Main parses the flags, among them those that the suite has defined, and measures its queries.
func Main(s Suite) error {
	b := benchmark{Suite: s}
	queries := flag.String("queries", strings.Join(s.Queries(), ","), "comma-separated queries")
	flag.StringVar(&b.side, "side", "both", "wasmill, flink or both")
	flag.IntVar(&b.partitions, "partitions", 4, "partitions of each topic, up to 16")
	flag.IntVar(&b.runs, "runs", 1, "measurements of each query on each side, of which the table shows the median")
	flag.DurationVar(&b.checkpoint, "checkpoint", 10*time.Second, "Flink's checkpoint interval")
	flag.DurationVar(&b.timeout, "timeout", 20*time.Minute, "limit for one query on one side")
	flag.BoolVar(&b.fill, "fill-cache", true, "fill the page cache before each measurement, as on a long-running machine")
	flag.StringVar(&b.profiles, "profiles", "", "directory for CPU profiles of Wasmill, in a subdirectory per query")
	flag.StringVar(&b.binary, "binary", "", "the wasmill program; built from this tree by default")
	flag.StringVar(&b.tools, "tools", ".tools", "directory for Kafka and Flink, which also has the generator of the data")
	flag.Parse()
	b.queries = strings.Split(*queries, ",")

	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	return b.main(ctx)
}

func (b *benchmark) validate() (err error) {
	for _, query := range b.queries {
		if !slices.Contains(b.Queries(), query) {
			err = errors.Join(err, fmt.Errorf("there is no query %q; choose from %s", query, strings.Join(b.Queries(), ", ")))
		}
	}
	if !slices.Contains([]string{"wasmill", "flink", "both"}, b.side) {
		err = errors.Join(err, errors.New("-side must be wasmill, flink or both"))
	}
	if b.runs < 1 {
		err = errors.Join(err, errors.New("-runs must be at least 1"))
	}
	if b.partitions < 1 || b.partitions > 16 {
		err = errors.Join(err, errors.New("-partitions must be from 1 to 16"))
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
	if b.dir, err = os.MkdirTemp("", "sqlbench-"); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(b.dir)) }()
	if err := b.Generate(ctx, b.dir, b.tools, b.queries); err != nil {
		return err
	}
	if b.binary == "" && b.side != "flink" {
		if b.binary, err = launch.Build(ctx, b.dir); err != nil {
			return err
		}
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
		var samples []sample
		for range b.runs {
			s, err := b.inDirectory(ctx, query, run)
			if err != nil {
				failed.add(side, query, err)
				fmt.Fprintf(os.Stderr, "%s on %s failed: %v\n", query, side, err)
				return nil
			}
			fmt.Fprintf(os.Stderr, "%s on %s: %v of CPU time, %v of it in JIT compilers, %d MiB\n", query, side, s.cpu, s.compiler, s.peakBytes>>20)
			samples = append(samples, s)
		}
		return new(median(samples))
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
	unit, data := b.Describe()
	fmt.Printf("%s, in %d partitions. Runs per query: %d. Kafka %s, Flink checkpoints every %v. %s.\n\n%s",
		data, b.partitions, b.runs, thirdparty.KafkaVersion, b.checkpoint, measure.Machine(), table(rows, unit))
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
	dir, err := os.MkdirTemp(b.dir, query+"-")
	if err != nil {
		return sample{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, b.timeout)
	defer cancel()
	s, err := run(ctx, query, dir)
	return s, errors.Join(err, os.RemoveAll(dir))
}
