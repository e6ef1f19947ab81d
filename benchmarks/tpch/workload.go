package main

import (
	"context"
	"embed"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
)

// manifests has topics.yaml and the directory queries.
//
//go:embed topics.yaml queries
var manifests embed.FS

//go:embed duckdb/*.py duckdb/queries.sql
var scripts embed.FS

// change is a new row, or a tombstone if Value is nil.
type change struct {
	Topic, Key string
	Value      json.RawMessage
}

// workload is rounds of changes. The first one also inserts the rows of tpchgen-cli.
type workload struct {
	dir          string // holds its files
	scale        float64
	seed, rounds int
	firstChecked int // the earlier rounds have no results
}

// generate writes the files, with the tools of install.sh.
func (w workload) generate(ctx context.Context, tools string) error {
	if err := os.CopyFS(w.dir, scripts); err != nil {
		return err
	}
	command := exec.CommandContext(ctx, filepath.Join(tools, "python", "bin", "python"), filepath.Join(w.dir, "duckdb", "workload.py"),
		w.dir, fmt.Sprint(w.scale), fmt.Sprint(w.seed), fmt.Sprint(w.rounds), fmt.Sprint(w.firstChecked))
	if out, err := command.CombinedOutput(); err != nil {
		return fmt.Errorf("generate the workload: %w: %s", err, out)
	}
	return nil
}

// changes returns those of a round.
func (w workload) changes(round int) ([]change, error) {
	return readLines[change](filepath.Join(w.dir, fmt.Sprint(round, ".changes")))
}

// results returns those of all queries after a round.
func (w workload) results(round int) ([]result, error) {
	return readLines[result](filepath.Join(w.dir, fmt.Sprint(round, ".results")))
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
