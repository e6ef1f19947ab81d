// Nexmark measures the queries of the Nexmark benchmark on Wasmill and on Flink SQL with Apache Kafka, and prints a
// Markdown table. Its tests compare Wasmill's results with DuckDB's. See README.md.
package main

import (
	"context"
	_ "embed"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"github.com/wasmill/wasmill/benchmarks/internal/sqlbench"
)

//go:embed flink.sql
var flinkSQL string

// suite implements sqlbench.Suite.
type suite struct {
	events, warm int
	compare      bool
	load         workload // the warm-up and the measured events
}

func main() {
	var s suite
	flag.IntVar(&s.events, "events", 2_000_000, "events to measure")
	flag.IntVar(&s.warm, "warm", 4_000_000, "events to process before the measurement")
	flag.IntVar(&s.load.rate, "rate", 10_000, "events per second of event time, from 200")
	flag.BoolVar(&s.compare, "compare", false, "compare all rows with DuckDB's, not only their number")
	if err := sqlbench.Main(&s); err != nil {
		fmt.Fprintln(os.Stderr, "nexmark:", err)
		os.Exit(1)
	}
}

func (*suite) Queries() []string { return allQueries() }
func (*suite) Manifests() fs.FS  { return manifests }

func (s *suite) Generate(ctx context.Context, dir, tools string, queries []string) error {
	if s.events < 1 || s.warm < 0 || s.load.rate < 200 {
		return errors.New("-events, -warm or -rate is out of range; see -help")
	}
	s.load.dir, s.load.events = dir, s.warm+s.events
	return s.load.generate(ctx, filepath.Join(tools, "nexmark"), queries)
}

func (s *suite) Describe() (unit, data string) {
	return "events", fmt.Sprintf("%d events after a warm-up of %d, at %d per second of event time", s.events, s.warm, s.load.rate)
}

func (s *suite) Flink(query string) sqlbench.FlinkQuery {
	heap := "-Xmx2g"
	if slices.Contains([]string{"q4", "q9", "q18", "q19", "q20"}, query) { // they keep bids until the run ends
		heap = "-Xmx6g"
	}
	return sqlbench.FlinkQuery{
		SQL: flinkSQL, PrimaryKey: primaryKeys[query], Inputs: inputsOf(query), JVM: []string{heap, "-Dnexmark.events=" + s.load.eventFile()},
	}
}

// Play reads the rows while it writes the events.
func (s *suite) Play(ctx context.Context, j *sqlbench.Job) (sqlbench.Work, error) {
	f, err := newFeed(s.load, []string{j.Broker}, j.Partitions)
	if err != nil {
		return sqlbench.Work{}, err
	}
	defer f.client.Close()
	r, err := openResult(s.load, j.Query, []string{j.Broker}, s.compare)
	if err != nil {
		return sqlbench.Work{}, err
	}
	defer r.client.Close()
	work, working := errgroup.WithContext(ctx)
	var processed atomic.Bool
	work.Go(func() error {
		if err := r.readUntil(working, func() (bool, error) { return processed.Load() && r.got >= r.want, nil }); err != nil {
			return err
		}
		return r.verify(working, f)
	})
	var processErr error // it tells an unfinished query from missing rows, but the reader may fail first
	work.Go(func() error {
		processErr = s.process(working, j, f)
		processed.Store(processErr == nil)
		return processErr
	})
	if err = work.Wait(); !errors.Is(err, processErr) {
		err = errors.Join(err, processErr)
	}
	return sqlbench.Work{Records: s.events, Rows: r.want}, err
}

// process writes the warm-up and then the measured events, and waits for each.
func (s *suite) process(ctx context.Context, j *sqlbench.Job, f *feed) error {
	if j.OnWasmill {
		if err := f.writeSide(ctx); err != nil {
			return err
		}
	}
	warm, err := f.write(ctx, inputsOf(j.Query), 0, s.warm)
	if err == nil {
		err = j.Await(ctx, warm)
	}
	if err != nil {
		return err
	}
	j.Begin()
	measured, err := f.write(ctx, inputsOf(j.Query), s.warm, s.load.events)
	if err != nil {
		return err
	}
	return j.Await(ctx, warm+measured)
}
