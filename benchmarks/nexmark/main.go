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
	events, warm, rate int
	compare            bool
	dir                string
}

// workloadOf returns the events of a query, and how many of them are the warm-up.
func (s *suite) workloadOf(query string) (_ workload, warm int) {
	divisor := 1
	if query == "q23" { // its results are several times as large as the events
		divisor = 5
	}
	warm = s.warm / divisor
	return workload{dir: filepath.Join(s.dir, fmt.Sprint(divisor)), events: warm + max(s.events/divisor, 1), rate: s.rate}, warm
}

func main() {
	var s suite
	flag.IntVar(&s.events, "events", 2_000_000, "events to measure")
	flag.IntVar(&s.warm, "warm", 4_000_000, "events to process before the measurement")
	flag.IntVar(&s.rate, "rate", 10_000, "events per second of event time, from 200")
	flag.BoolVar(&s.compare, "compare", false, "compare all rows with DuckDB's, not only their number")
	if err := sqlbench.Main(&s); err != nil {
		fmt.Fprintln(os.Stderr, "nexmark:", err)
		os.Exit(1)
	}
}

func (*suite) Queries() []string { return allQueries() }
func (*suite) Manifests() fs.FS  { return manifests }

func (s *suite) Generate(ctx context.Context, dir, tools string, queries []string) error {
	if s.events < 1 || s.warm < 0 || s.rate < 200 {
		return errors.New("-events, -warm or -rate is out of range; see -help")
	}
	s.dir = dir
	users := map[workload][]string{}
	for _, query := range queries {
		load, _ := s.workloadOf(query)
		users[load] = append(users[load], query)
	}
	for load, queries := range users {
		if err := load.generate(ctx, filepath.Join(tools, "nexmark"), queries); err != nil {
			return err
		}
	}
	return nil
}

func (s *suite) Describe() (unit, data string) {
	return "events", fmt.Sprintf("%d events after a warm-up of %d, at %d per second of event time", s.events, s.warm, s.rate)
}

func (s *suite) Flink(query string) sqlbench.FlinkQuery {
	heap := "-Xmx2g"
	if slices.Contains([]string{"q4", "q9", "q18", "q19", "q20", "q23"}, query) { // they keep bids until the run ends
		heap = "-Xmx6g"
	}
	load, _ := s.workloadOf(query)
	return sqlbench.FlinkQuery{
		SQL: flinkSQL, PrimaryKey: primaryKeys[query], Inputs: inputsOf(query), JVM: []string{heap, "-Dnexmark.events=" + load.eventFile()},
	}
}

// Play reads the rows while it writes the events.
func (s *suite) Play(ctx context.Context, j *sqlbench.Job) (sqlbench.Work, error) {
	load, warm := s.workloadOf(j.Query)
	f, err := newFeed(load, []string{j.Broker}, j.Partitions)
	if err != nil {
		return sqlbench.Work{}, err
	}
	defer f.client.Close()
	r, err := openResult(load, j.Query, []string{j.Broker}, s.compare)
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
		processErr = process(working, j, f, warm)
		processed.Store(processErr == nil)
		return processErr
	})
	if err = work.Wait(); !errors.Is(err, processErr) {
		err = errors.Join(err, processErr)
	}
	return sqlbench.Work{Records: load.events - warm, Rows: r.want}, err
}

// process writes the warm-up and then the measured events, and waits for each.
func process(ctx context.Context, j *sqlbench.Job, f *feed, warmEvents int) error {
	if j.OnWasmill {
		if err := f.writeSide(ctx); err != nil {
			return err
		}
	}
	warm, err := f.write(ctx, inputsOf(j.Query), 0, warmEvents)
	if err == nil {
		err = j.Await(ctx, warm)
	}
	if err != nil {
		return err
	}
	j.Begin()
	measured, err := f.write(ctx, inputsOf(j.Query), warmEvents, f.workload.events)
	if err != nil {
		return err
	}
	return j.Await(ctx, warm+measured)
}
