package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"time"

	"github.com/wasmill/wasmill/benchmarks/measure"
	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/tests/launch"
)

const clickHouseRows = 500_000

// sinkClickHouse compares NDJSON batches with one upload of a file that has the same rows.
func sinkClickHouse(ctx context.Context, r *runner) (err error) {
	db := &launch.ClickHouse{Binary: os.Getenv(launch.ClickHouseVariable), Dir: filepath.Join(r.dir, "clickhouse"), Attributes: launch.EndWithParent()}
	if db.Binary == "" {
		fmt.Printf("skipped: %s is not set\n", launch.ClickHouseVariable)
		return nil
	}
	var rows []byte
	for i := range clickHouseRows {
		rows = append(append(rows, backlogValue(i)...), '\n')
	}
	file, port := filepath.Join(db.Dir, "rows.ndjson"), make([]int, 1)
	if err := errors.Join(os.Mkdir(db.Dir, 0o700), os.WriteFile(file, rows, 0o600), launch.FreePorts(port)); err != nil {
		return err
	}
	defer os.RemoveAll(db.Dir)
	db.Port = port[0]
	defer db.Kill()
	starting, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	if err := db.Start(starting); err != nil {
		return err
	}
	p, err := r.startWithBacklog(ctx, clickHouseRows)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, p.stop()) }()
	url := db.InsertURL(sinkTopic)
	return compareInserts(ctx, db, r.rounds, []*inserter{
		{name: "`curl`, one request", insert: func() error {
			return exec.CommandContext(ctx, "curl", "--silent", "--fail", "--noproxy", "*", "--header", "Expect:", "--data-binary", "@"+file, url).Run()
		}},
		{name: "Sink, batch size 10,000", insert: func() error { return p.insertBacklog(ctx, url, 10_000) }},
		{name: "Sink, batch size 1,000", insert: func() error { return p.insertBacklog(ctx, url, 1000) }},
	})
}

type inserter struct {
	name   string
	insert func() error
	rates  []float64
}

// compareInserts gives each insert a new table. The first round is a warm-up, and the first inserter is the base.
func compareInserts(ctx context.Context, db *launch.ClickHouse, rounds int, inserters []*inserter) error {
	for round := range rounds + 1 {
		for i := range inserters {
			if _, err := db.Query(ctx, "CREATE TABLE "+sinkTopic+" (id UInt64, text String) ENGINE = MergeTree ORDER BY id"); err != nil {
				return err
			}
			w, began := inserters[(round+i)%len(inserters)], time.Now()
			if err := w.insert(); err != nil {
				return fmt.Errorf("%s: %w", w.name, err)
			}
			if round > 0 {
				w.rates = append(w.rates, clickHouseRows/time.Since(began).Seconds()/1000)
			}
			if count, err := db.Query(ctx, "SELECT count() FROM "+sinkTopic); count != strconv.Itoa(clickHouseRows) {
				return errors.Join(fmt.Errorf("%s wrote %s of %d rows", w.name, count, clickHouseRows), err)
			}
			if _, err := db.Query(ctx, "DROP TABLE "+sinkTopic); err != nil {
				return err
			}
		}
	}
	fmt.Println("\n| Writer | 1,000 rows per second | Ratio to `curl` |\n|---|---|---|")
	for _, w := range inserters {
		rate := measure.MedianInterval(w.rates)
		ratio, _ := measure.RatioInterval(inserters[0].rates, w.rates)
		fmt.Printf("| %s | %.0f (%.0f–%.0f) | %v |\n", w.name, rate.Median, rate.Low, rate.High, ratio)
	}
	return nil
}

// insertBacklog creates a sink, waits until it has delivered every record, and deletes it.
func (p *process) insertBacklog(ctx context.Context, url string, batchSize int) error {
	sinks, to := p.Client.Sinks(), &api.HTTPDestination{URL: url, Format: api.SinkFormatNDJSON}
	if _, err := sinks.Put(ctx, "bench", api.SinkSpec{Topic: sinkTopic, HTTP: to, BatchSize: batchSize}); err != nil {
		return err
	}
	err := launch.Poll(ctx, 50*time.Millisecond, func() (bool, error) {
		s, err := sinks.Describe(ctx, "bench")
		if err == nil && s.State != api.ConnectorRunning {
			err = fmt.Errorf("the sink is %s: %s", s.State, s.LastError)
		}
		return err == nil && s.Status.Delivered == clickHouseRows, err
	})
	return errors.Join(err, sinks.Delete(ctx, "bench"))
}
