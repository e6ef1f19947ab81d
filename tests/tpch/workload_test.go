//go:build unix

package tpch

import (
	"flag"
	"testing"

	"github.com/wasmill/wasmill/tests/harness"
)

var (
	seed   = flag.Int("tpch-seed", 1, "the seed of the changes")
	scale  = flag.Float64("tpch-scale", 0.003, "the scale factor")
	rounds = flag.Int("tpch-rounds", 4, "the number of checkpoints")
)

// round is a series of changes, and DuckDB's results after them.
type round struct {
	changes []Change
	results []Result
}

func generate(t *testing.T, tools string) []round {
	w := Workload{Dir: t.TempDir(), Scale: *scale, Seed: *seed, Rounds: *rounds}
	harness.Must(0, w.Generate(t.Context(), tools))(t)
	all := make([]round, *rounds)
	for n := range all {
		all[n] = round{harness.Must(w.Changes(n))(t), harness.Must(w.Results(n))(t)}
	}
	return all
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
			if n > 0 && want.Compare(all[n-1].results[i].Rows) == nil {
				t.Errorf("round %d does not change %s; choose another seed", n, want.Query)
			}
		}
	}
}
