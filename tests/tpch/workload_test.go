//go:build unix

package tpch

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/wasmill/wasmill/tests/harness"
)

var (
	seed   = flag.Int("tpch-seed", 1, "the seed of the changes")
	scale  = flag.String("tpch-scale", "0.003", "the scale factor")
	rounds = flag.Int("tpch-rounds", 4, "the number of checkpoints")
)

// change is a new row, or a tombstone if Value is nil.
type change struct {
	Topic, Key string
	Value      json.RawMessage
}

// round is a series of changes, and DuckDB's results after them.
type round struct {
	changes []change
	results []result
}

// generate returns the rounds. The first one also inserts the rows of tpchgen-cli.
func generate(t *testing.T, tools string) []round {
	dir := t.TempDir()
	python := filepath.Join(tools, "python", "bin", "python")
	command := exec.CommandContext(t.Context(), python, "-B", "duckdb/workload.py", dir, *scale, fmt.Sprint(*seed), fmt.Sprint(*rounds))
	if out, err := command.CombinedOutput(); err != nil {
		t.Fatalf("generate the workload: %v: %s", err, out)
	}
	all := make([]round, *rounds)
	for n := range all {
		name := filepath.Join(dir, fmt.Sprint(n))
		all[n] = round{readLines[change](t, name+".changes"), readLines[result](t, name+".results")}
	}
	return all
}

func readLines[T any](t *testing.T, name string) (lines []T) {
	file := harness.Must(os.Open(name))(t)
	defer file.Close()
	for decoder := json.NewDecoder(file); decoder.More(); {
		var line T
		harness.Must(0, decoder.Decode(&line))(t)
		lines = append(lines, line)
	}
	return lines
}

// checkResultsChange fails if a manifest could pass a checkpoint by doing nothing.
func checkResultsChange(t *testing.T, all []round) {
	for n, r := range all {
		if len(r.results) != queries {
			t.Fatalf("round %d has %d results, want %d", n, len(r.results), queries)
		}
		for i, want := range r.results {
			if len(want.Rows) == 0 {
				t.Errorf("%s has no rows after round %d; choose another seed", want.Query, n)
			}
			if n > 0 && want.compare(all[n-1].results[i].Rows) == nil {
				t.Errorf("round %d does not change %s; choose another seed", n, want.Query)
			}
		}
	}
}
