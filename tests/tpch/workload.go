// Package tpch has the TPC-H queries as manifests, and generates changes of their tables with DuckDB's results. Its tests compare
// those with Wasmill's.
package tpch

import (
	"context"
	"embed"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
)

// Manifests has topics.yaml and the directory queries.
//
//go:embed topics.yaml queries
var Manifests embed.FS

//go:embed duckdb/*.py duckdb/queries.sql
var scripts embed.FS

// Change is a new row, or a tombstone if Value is nil.
type Change struct {
	Topic, Key string
	Value      json.RawMessage
}

// Workload is rounds of changes. The first one also inserts the rows of tpchgen-cli.
type Workload struct {
	Dir          string // holds its files
	Scale        float64
	Seed, Rounds int
	FirstChecked int // the earlier rounds have no results
}

// Generate writes the files, with the tools of install.sh.
func (w Workload) Generate(ctx context.Context, tools string) error {
	if err := os.CopyFS(w.Dir, scripts); err != nil {
		return err
	}
	command := exec.CommandContext(ctx, filepath.Join(tools, "python", "bin", "python"), filepath.Join(w.Dir, "duckdb", "workload.py"),
		w.Dir, fmt.Sprint(w.Scale), fmt.Sprint(w.Seed), fmt.Sprint(w.Rounds), fmt.Sprint(w.FirstChecked))
	if out, err := command.CombinedOutput(); err != nil {
		return fmt.Errorf("generate the workload: %w: %s", err, out)
	}
	return nil
}

// Changes returns those of a round.
func (w Workload) Changes(round int) ([]Change, error) {
	return readLines[Change](filepath.Join(w.Dir, fmt.Sprint(round, ".changes")))
}

// Results returns those of all queries after a round.
func (w Workload) Results(round int) ([]Result, error) {
	return readLines[Result](filepath.Join(w.Dir, fmt.Sprint(round, ".results")))
}

func readLines[T any](name string) (lines []T, _ error) {
	file, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	for decoder := json.NewDecoder(file); decoder.More(); {
		var line T
		if err := decoder.Decode(&line); err != nil {
			return nil, fmt.Errorf("read %s: %w", name, err)
		}
		lines = append(lines, line)
	}
	return lines, nil
}
