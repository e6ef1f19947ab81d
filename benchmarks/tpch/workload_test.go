//go:build unix

package main

import (
	"flag"
	"testing"
)

var (
	seed   = flag.Int("tpch-seed", 1, "the seed of the changes")
	scale  = flag.Float64("tpch-scale", 0.003, "the scale factor")
	rounds = flag.Int("tpch-rounds", 4, "the number of checkpoints")
)

// round is a series of changes, and DuckDB's results after them.
type round struct {
	changes []change
	results []result
}

func generate(t *testing.T, tools string) []round {
	w := workload{dir: t.TempDir(), scale: *scale, seed: *seed, rounds: *rounds}
	check(t, w.generate(t.Context(), tools))
	all := make([]round, *rounds)
	for n := range all {
		var err error
		all[n].changes, err = w.changes(n)
		check(t, err)
		all[n].results, err = w.results(n)
		check(t, err)
	}
	return all
}

// checkResultsChange fails if a manifest could pass a checkpoint by doing nothing.
func checkResultsChange(t *testing.T, all []round) {
	for n, r := range all {
		if len(r.results) != queryCount {
			t.Fatalf("round %d has %d results, want %d", n, len(r.results), queryCount)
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
