//go:build unix

package main

import (
	"context"
	"flag"
	"os"
	"testing"
	"time"
)

const (
	toolsVariable = "WASMILL_TEST_TPCH_TOOLS"
	queryCount    = 22
)

var patience = flag.Duration("tpch-patience", 5*time.Minute, "how long a checkpoint waits for the right results")

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// scenario is a way to run all queries at once.
type scenario struct {
	name                string
	brokers, partitions int
	play                func(t *testing.T, c *cluster, round int, changes []change)
}

func TestResultsEqualDuckDB(t *testing.T) {
	tools := os.Getenv(toolsVariable)
	if tools == "" {
		t.Skip("needs tpchgen-cli and DuckDB; run make tpch-test")
	}
	all := generate(t, tools)
	checkResultsChange(t, all)
	for _, s := range []scenario{{"one partition", 1, 1, live}, {"backlog", 1, 4, backlog}, {"kills", 3, 2, kills}} {
		t.Run(s.name, func(t *testing.T) {
			c := startCluster(t, s.brokers, s.partitions)
			for n, r := range all {
				began := time.Now()
				s.play(t, c, n, r.changes)
				c.await(t, r.results)
				t.Logf("round %d: %d changes in %.1f s", n, len(r.changes), time.Since(began).Seconds())
			}
		})
	}
}

// live creates the queries while the tables are empty.
func live(t *testing.T, c *cluster, round int, changes []change) {
	if round == 0 {
		c.deploy(t)
	}
	c.write(t, changes)
}

// backlog creates the queries after the first round.
func backlog(t *testing.T, c *cluster, round int, changes []change) {
	c.write(t, changes)
	if round == 0 {
		c.deploy(t)
	}
}

// kills ends a broker just after a write, while the queries process it, and writes the rest while the broker is down.
func kills(t *testing.T, c *cluster, round int, changes []change) {
	victim, half := round%len(c.Brokers), len(changes)/2
	live(t, c, round, changes[:half])
	check(t, c.Kill(victim))
	c.write(t, changes[half:])
	check(t, c.Start(context.WithoutCancel(t.Context()), victim))
	c.awaitReplicas(t)
}
