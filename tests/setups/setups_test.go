// Package setups tests random combinations of transforms against a model.
//
// A seed generates a set-up: a source topic with a write pipeline, views and derivations, and rounds. In each round, a
// producer sends records while one change is made. The test then waits for the derivations and compares every topic, view,
// sink and account with the model. A seed reproduces the set-up, its records and its changes, but not their timing.
//
// To test something new, add an entry to a table: formats, stageKinds, redactions, pipelines, branches, changes,
// encoders, producers or consumers.
package setups

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/wasmill/wasmill/tests/harness"
)

func TestMain(m *testing.M) {
	os.Exit(harness.Main(m, os.Stderr))
}

// The variables of TestRandomSetups, which runs only if one of the first two is set.
const (
	seedVariable    = "WASMILL_SETUPS_SEED"    // the first seed; default: random
	secondsVariable = "WASMILL_SETUPS_SECONDS" // for how long further set-ups are started; default: 0
	brokersVariable = "WASMILL_SETUPS_BROKERS" // default: 3
)

func setting(t *testing.T, name string, otherwise uint64) uint64 {
	t.Helper()
	text := os.Getenv(name)
	if text == "" {
		return otherwise
	}
	n, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		t.Fatalf("%s is %q, not a number", name, text)
	}
	return n
}

// coveringSeeds chooses a few of the first seeds that together have all kinds that any of those seeds has. The choice
// changes only with the generator.
func coveringSeeds() (seeds []uint64, covered map[string]bool) {
	var candidates []*setup
	for seed := range uint64(200) {
		candidates = append(candidates, generate(seed))
	}
	covered = map[string]bool{}
	for {
		best := slices.MaxFunc(candidates, func(a, b *setup) int { return len(a.kinds) - len(b.kinds) })
		if len(best.kinds) == 0 {
			return seeds, covered
		}
		seeds = append(seeds, best.seed)
		maps.Copy(covered, best.kinds)
		for _, s := range candidates {
			maps.DeleteFunc(s.kinds, func(kind string, _ bool) bool { return covered[kind] })
		}
	}
}

// runSetups runs set-ups on a new cluster, several at a time, until next has no further seed.
func runSetups(c *cluster, parallel int, next func() (seed uint64, ok bool)) (runs []*run) {
	var running sync.WaitGroup
	slots := make(chan struct{}, parallel)
	for {
		slots <- struct{}{}
		seed, ok := next()
		if !ok {
			break
		}
		r := newRun(c, generate(seed))
		runs = append(runs, r)
		running.Go(func() {
			defer func() { <-slots }()
			r.execute()
		})
	}
	running.Wait()
	c.stop(runs)
	return runs
}

// runSeeds runs set-ups at the same time on one broker.
func runSeeds(t *testing.T, o harness.Options, seeds []uint64) []*run {
	return runSetups(startCluster(t, 1, o), len(seeds), func() (seed uint64, ok bool) {
		if ok = len(seeds) > 0; ok {
			seed, seeds = seeds[0], seeds[1:]
		}
		return seed, ok
	})
}

func reportFindings(t *testing.T, runs []*run) {
	t.Helper()
	for _, r := range runs {
		var text strings.Builder
		for _, f := range r.findings {
			fmt.Fprintln(&text, f)
		}
		if len(r.findings) > 0 {
			t.Errorf("%s=%d %s=%d\n%s\n%s", seedVariable, r.seed, brokersVariable, len(r.cluster.brokers), r.description, &text)
		}
	}
}

func TestEveryKind(t *testing.T) {
	t.Parallel()
	seeds, covered := coveringSeeds()
	for _, kind := range slices.Concat(
		formats.names(), stageKinds.names(), redactions.names(), pipelines.names(), branches.names(), changes.names(),
		producers.names(), consumers.names(), encoders.names(),
		[]string{
			"chain of derivations", "split in a pipeline", "replay in a pipeline", "replay in a derivation",
			"aborted HTTP transaction", "aborted Kafka transaction", "rename a masked field in Avro", "rename a masked field in Protobuf",
			"lookup in a pipeline", "lookup in a view", "lookup in a derivation", "deleted row", "aborted row",
			"rows in JSON", "rows in Avro", "rows in Protobuf", "encode as Avro", "encode as Protobuf",
			"view of remote records", "derivation of remote records", "replay of remote records", "aborted records in the tier store",
		},
	) {
		if !covered[kind] {
			t.Errorf("none of the seeds %v has the kind %q", seeds, kind)
		}
	}
	t.Logf("seeds %v", seeds)
	reportFindings(t, runSeeds(t, harness.Options{}, seeds))
}

func TestSeedReproducesTheSetup(t *testing.T) {
	t.Parallel()
	content := func(s *setup) (text string) {
		for _, r := range s.rounds {
			text += fmt.Sprint(r.changeAt)
			for _, b := range r.batches {
				text += fmt.Sprint(b.records, b.abort, len(b.rows))
			}
		}
		return s.String() + text
	}
	for seed := range uint64(20) {
		if first, second := generate(seed), generate(seed); content(first) != content(second) {
			t.Errorf("seed %d gives different set-ups", seed)
		}
	}
}

// TestRandomSetups runs consecutive seeds until the time is over or one fails. It replaces the cluster regularly, so that
// the files are searched and the number of partitions stays small.
func TestRandomSetups(t *testing.T) {
	if os.Getenv(seedVariable)+os.Getenv(secondsVariable) == "" {
		t.Skipf("set %s or %s, or run make faults", seedVariable, secondsVariable)
	}
	t.Parallel()
	const parallel, perCluster = 4, 12
	first := setting(t, seedVariable, uint64(rand.Uint32()))
	end := time.Now().Add(time.Duration(setting(t, secondsVariable, 0)) * time.Second)
	seed := first
	more := func() bool { return seed < first+parallel || time.Now().Before(end) }
	for more() && !t.Failed() {
		t.Run(fmt.Sprintf("%s=%d", seedVariable, seed), func(t *testing.T) {
			last, c := seed+perCluster, startCluster(t, int(setting(t, brokersVariable, 3)), harness.Options{})
			c.operated = true
			reportFindings(t, runSetups(c, parallel, func() (uint64, bool) {
				if seed == last || !more() {
					return 0, false
				}
				seed++
				return seed - 1, true
			}))
		})
	}
	t.Logf("ran %d set-ups from seed %d", seed-first, first)
}
