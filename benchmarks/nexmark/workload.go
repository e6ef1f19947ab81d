package main

import (
	"bufio"
	"bytes"
	"context"
	"embed"
	"errors"
	"fmt"
	"iter"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"go.yaml.in/yaml/v3"

	"github.com/wasmill/wasmill/benchmarks/internal/sqlbench"
)

var (
	//go:embed topics.yaml queries
	manifests embed.FS
	//go:embed duckdb/expected.py
	expectedScript string
	//go:embed duckdb/queries.sql
	expectedSQL string
)

// sideTopic is the table of q13.
const sideTopic = "side"

var eventTopics = []string{"persons", "auctions", "bids"}

// primaryKeys has the queries that update their results, each with the key of its table in Flink SQL.
var primaryKeys = map[string]string{
	"q4": "category", "q9": "id", "q15": "`day`", "q16": "channel, `day`", "q17": "auction, `day`",
	"q18": "bidder, auction", "q19": "auction, rank_number",
}

// updates reports whether a record of a query's output replaces the earlier one with its key.
func updates(query string) bool { return primaryKeys[query] != "" }

// allQueries returns q0 to q23. A query's name is also that of its manifest and of its output topic.
func allQueries() (names []string) {
	for n := range 24 {
		names = append(names, fmt.Sprint("q", n))
	}
	return names
}

// inputsOf returns the event topics that a query reads.
func inputsOf(query string) []string {
	var manifest struct {
		Derivations []struct {
			Topic  string
			Inputs []struct{ Topic string }
		}
	}
	text, _ := manifests.ReadFile(sqlbench.ManifestOf(query))
	_ = yaml.Unmarshal(text, &manifest) // TestManifestsApply checks the files
	var read []string
	for _, d := range manifest.Derivations {
		read = append(read, d.Topic)
		for _, input := range d.Inputs {
			read = append(read, input.Topic)
		}
	}
	return slices.DeleteFunc(slices.Clone(eventTopics), func(topic string) bool { return !slices.Contains(read, topic) })
}

// workload is a sequence of events and the results that queries must have for it.
type workload struct {
	dir    string // holds its files
	events int
	rate   int // events per second of event time
}

func (w workload) eventFile() string { return filepath.Join(w.dir, "events.tsv") }

// generate writes the events and the expected rows of queries, with the tools of install.sh.
func (w workload) generate(ctx context.Context, tools string, queries []string) error {
	if err := os.MkdirAll(w.dir, 0o700); err != nil {
		return err
	}
	file, err := os.Create(w.eventFile())
	if err != nil {
		return err
	}
	generator := exec.CommandContext(ctx, filepath.Join(tools, "generator", "release", "nexmark-events"),
		strconv.Itoa(w.events), strconv.Itoa(w.rate))
	generator.Stdout, generator.Stderr = file, os.Stderr
	if err := errors.Join(generator.Run(), file.Close()); err != nil {
		return fmt.Errorf("generate the events: %w", err)
	}
	args := append([]string{"-c", expectedScript, expectedSQL, w.eventFile(), w.dir}, queries...)
	if out, err := exec.CommandContext(ctx, filepath.Join(tools, "python", "bin", "python"), args...).CombinedOutput(); err != nil {
		return fmt.Errorf("compute the expected results: %w: %s", err, out)
	}
	return nil
}

// expected calls each with the rows of a query. A row is valid only during the call.
func (w workload) expected(query string, each func(row []byte)) error {
	for row, err := range lines(filepath.Join(w.dir, query+".json")) {
		if err != nil {
			return err
		}
		each(row)
	}
	return nil
}

// records yields the rows of the side input, the events in time order, and the end markers. The records of a topic take
// its partitions in turn.
func (w workload) records(partitions int) iter.Seq2[*kgo.Record, error] {
	return func(yield func(*kgo.Record, error) bool) {
		counts := map[string]int{}
		for line, err := range lines(w.eventFile()) {
			if err != nil {
				yield(nil, err)
				return
			}
			columns := bytes.SplitN(bytes.Clone(line), []byte("\t"), 5)
			millis, err := strconv.ParseInt(string(columns[1]), 10, 64)
			r := &kgo.Record{Topic: string(columns[0]), Timestamp: time.UnixMilli(millis), Value: columns[3]}
			if len(columns[2]) > 0 {
				r.Key = columns[2]
			}
			r.Partition = int32(counts[r.Topic] % partitions)
			counts[r.Topic]++
			if !yield(r, err) {
				return
			}
		}
	}
}

// lines yields the lines of a file. A line is valid until the next one.
func lines(path string) iter.Seq2[[]byte, error] {
	return func(yield func([]byte, error) bool) {
		file, err := os.Open(path)
		if err != nil {
			yield(nil, err)
			return
		}
		defer file.Close()
		scanner := bufio.NewScanner(file)
		scanner.Buffer(make([]byte, 1<<20), 1<<20)
		for scanner.Scan() {
			if !yield(scanner.Bytes(), nil) {
				return
			}
		}
		if err := scanner.Err(); err != nil {
			yield(nil, err)
		}
	}
}
