// Tpch measures six queries of TPC-H while their tables change, on Wasmill and on Flink SQL with Apache Kafka, and prints a
// Markdown table. Its tests compare the results of all 22 queries with DuckDB's. See README.md.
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

	"github.com/wasmill/wasmill/benchmarks/internal/sqlbench"
)

//go:embed flink.sql
var flinkSQL string

// queries has the tables that each query reads, and the key of its result in Flink SQL.
var queries = map[string]sqlbench.FlinkQuery{
	"q1":  {Inputs: []string{"lineitem"}, PrimaryKey: "l_returnflag, l_linestatus"},
	"q3":  {Inputs: []string{"lineitem", "orders", "customer"}, PrimaryKey: "l_orderkey, o_orderdate, o_shippriority"},
	"q5":  {Inputs: []string{"lineitem", "orders", "customer", "supplier", "nation", "region"}, PrimaryKey: "n_name"},
	"q6":  {Inputs: []string{"lineitem"}, PrimaryKey: "`key`"},
	"q10": {Inputs: []string{"lineitem", "orders", "customer", "nation"}, PrimaryKey: "c_custkey, c_name, c_acctbal, c_phone, n_name, c_address, c_comment"},
	"q13": {Inputs: []string{"orders", "customer"}, PrimaryKey: "c_count"},
}

// suite implements sqlbench.Suite.
type suite struct {
	warm, rounds int
	load         workload
	results      []result // after the last round
}

func main() {
	s := suite{load: workload{seed: 1}}
	flag.Float64Var(&s.load.scale, "scale", 0.1, "the scale factor")
	flag.IntVar(&s.warm, "warm", 3, "rounds of changes before the measurement; the first also loads the tables")
	flag.IntVar(&s.rounds, "rounds", 10, "rounds to measure, each of which changes a tenth of the rows")
	if err := sqlbench.Main(&s); err != nil {
		fmt.Fprintln(os.Stderr, "tpch:", err)
		os.Exit(1)
	}
}

func (*suite) Queries() []string { return []string{"q1", "q3", "q5", "q6", "q10", "q13"} }
func (*suite) Manifests() fs.FS  { return manifests }

func (s *suite) Generate(ctx context.Context, dir, tools string, _ []string) (err error) {
	if s.load.scale <= 0 || s.warm < 1 || s.rounds < 1 {
		return errors.New("-scale, -warm and -rounds must be positive")
	}
	s.load.dir, s.load.rounds, s.load.firstChecked = dir, s.warm+s.rounds, s.warm+s.rounds-1
	if err := s.load.generate(ctx, filepath.Join(tools, "tpch")); err != nil {
		return err
	}
	s.results, err = s.load.results(s.load.firstChecked)
	return err
}

func (s *suite) Describe() (unit, data string) {
	return "changes", fmt.Sprintf("%d rounds of changes after a warm-up of %d, at scale factor %v", s.rounds, s.warm, s.load.scale)
}

func (*suite) Flink(query string) sqlbench.FlinkQuery {
	q := queries[query]
	q.SQL, q.Tables, q.JVM = flinkSQL, true, []string{"-Xmx6g"}
	return q
}

// Play writes the changes as fast as the broker accepts them, and reads the results at the end.
func (s *suite) Play(ctx context.Context, j *sqlbench.Job) (work sqlbench.Work, _ error) {
	c, err := connect(j)
	if err != nil {
		return work, err
	}
	defer c.Close()
	written := 0
	for round := range s.load.rounds {
		if round == s.warm {
			j.Begin()
		}
		changes, err := s.load.changes(round)
		if err != nil {
			return work, err
		}
		changes = slices.DeleteFunc(changes, func(c change) bool { return !slices.Contains(queries[j.Query].Inputs, c.Topic) })
		if written += len(changes); round >= s.warm {
			work.Records += len(changes)
		}
		if err := c.write(ctx, changes); err != nil {
			return work, err
		}
		if round+1 == s.warm || round+1 == s.load.rounds {
			if err := j.Await(ctx, written); err != nil {
				return work, err
			}
		}
	}
	want := s.results[slices.IndexFunc(s.results, func(r result) bool { return r.Query == j.Query })]
	work.Rows = len(want.Rows)
	return work, c.await(ctx, want)
}
