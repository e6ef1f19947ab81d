// Package setups tests random combinations of transforms against a model.
//
// A seed generates a set-up: a source topic with a write pipeline, views and derivations, and rounds. In each round, a
// producer sends records while one change is made. The test then waits for the derivations and compares every topic, view,
// sink and account with the model. A seed reproduces the set-up, its records and its changes, but not their timing.
//
// A seed also generates a flow: streams that enter by producers, links and webhooks, chains of derivations with a join and
// windows, outlets, and manifests that replace each other under traffic. The model of a flow knows only the manifests and the
// acknowledged inputs. One manifest must explain all that became of an event. Most flows have the default settings, and get
// late, future and malformed events. No event may then vanish: it is in a result, filtered, rejected to its producer or in a
// dead-letter topic, or a step stops at it until the test skips it.
//
// To test something new, add an entry to a table: formats, stageKinds, redactions, pipelines, branches, changes,
// encoders, producers or consumers; for flows, flowChanges, diversions, outletKinds or aggregateModes.
package setups

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"regexp"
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

const candidateSeeds = 200

// coveringSeeds chooses a few of the first seeds that together have all kinds that any of those seeds has. The choice
// changes only with the generator.
func coveringSeeds(generate func(uint64) *setup) (seeds []uint64, covered map[string]bool) {
	var candidates []*setup
	for seed := range uint64(candidateSeeds) {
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

// runSetups runs set-ups on a new cluster, several at a time, until next returns nil.
func runSetups(c *cluster, parallel int, next func() *setup) (runs []*run) {
	var running sync.WaitGroup
	slots := make(chan struct{}, parallel)
	for {
		slots <- struct{}{}
		s := next()
		if s == nil {
			break
		}
		r := newRun(c, s)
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
func runSeeds(t *testing.T, o harness.Options, generate func(uint64) *setup, seeds ...uint64) []*run {
	return runSetups(startCluster(t, 1, o), len(seeds), func() (s *setup) {
		if len(seeds) > 0 {
			s, seeds = generate(seeds[0]), seeds[1:]
		}
		return s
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
			t.Errorf("%s=%d %s=%d\n%s\n%s", seedVariable, r.seed, brokersVariable, len(r.cluster.Brokers), r.description, &text)
		}
	}
}

func TestEveryKind(t *testing.T) {
	t.Parallel()
	seeds, covered := coveringSeeds(generate)
	for _, kind := range slices.Concat(
		formats.names(), stageKinds.names(), redactions.names(), pipelines.names(), branches.names(), changes.names(),
		producers.names(), consumers.names(), encoders.names(),
		[]string{
			"skip a paused record", "chain of derivations", "split in a pipeline", "replay in a pipeline", "replay in a derivation",
			"aborted HTTP transaction", "aborted Kafka transaction", "rename a masked field in Avro", "rename a masked field in Protobuf",
			"lookup in a pipeline", "lookup in a view", "lookup in a derivation", "deleted row", "aborted row",
			"rows in JSON", "rows in Avro", "rows in Protobuf", "encode as Avro", "encode as Protobuf",
			"view of remote records", "derivation of remote records", "replay of remote records", "aborted records in the tier store",
			"declared fields in JavaScript", "declared fields in a pipeline", "declared fields in a view", "declared fields in a derivation",
		},
	) {
		if !covered[kind] {
			t.Errorf("none of the seeds %v has the kind %q", seeds, kind)
		}
	}
	t.Logf("seeds %v", seeds)
	reportFindings(t, runSeeds(t, harness.Options{}, generate, seeds...))
}

func TestEveryKindOfFlow(t *testing.T) {
	t.Parallel()
	seeds, covered := coveringSeeds(generateFlow)
	for _, kind := range slices.Concat(flowChanges.names(), diversions.names(), outletKinds.names(), producers.names(), aggregateModes.names(), []string{
		"rows by producer", "rows by link", "rows by webhook", "events by producer", "events by link", "events by webhook", "2 fillers",
		"repartitioned filler", "repartitioned step", "windows by a field", "add a step", "remove a step", "replace a step",
		"table behind a paused link", "windows of a paused link and another stream", "add partitions before a backlog",
		"totals by key", "events without a key", "a second partitioner", "stream join", "totals of rows", "rebuild",
		"disorder", "late event", "future event", "future event by link", "late event after the results", "text for a number", "not JSON",
		"rejection by a pipeline", "stop of a view", "stop of a derivation",
	}) {
		if !covered[kind] {
			t.Errorf("none of the seeds %v has the kind %q", seeds, kind)
		}
	}
	t.Logf("seeds %v", seeds)
	reportFindings(t, runSeeds(t, harness.Options{}, generateFlow, seeds...))
}

func TestMostFlowsHaveDefaultsAndIrregularEvents(t *testing.T) {
	t.Parallel()
	const flows = 10
	named := regexp.MustCompile(`"(on_error|on_invalid|all_writes|grace|late|max_ahead|idle_timeout_ms|dead_letter_topic)"`)
	for first := uint64(0); first < 200; first += flows {
		count := 0
		for seed := first; seed < first+flows; seed++ {
			s := generateFlow(seed)
			declared := ""
			for _, m := range s.flow.manifests {
				for _, step := range m.steps {
					declared += asJSON(s.flow.entry(step))
				}
			}
			timed := s.kinds["late event"] && s.kinds["future event"] || !s.kinds["events by producer"] && !s.kinds["events by link"]
			if !named.MatchString(declared) && timed && s.kinds["text for a number"] {
				count++
			}
		}
		if count < flows/2 {
			t.Errorf("%d of the %d flows from seed %d have default settings and irregular events, want at least half", count, flows, first)
		}
	}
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
		if s.flow != nil {
			for _, r := range s.flow.rounds {
				for _, b := range slices.Concat(r.first.batches, r.second.batches) {
					text += fmt.Sprint(b.items, b.abort)
				}
			}
		}
		return s.String() + text
	}
	for seed := range uint64(20) {
		first, firstFlow := content(generate(seed)), content(generateFlow(seed))
		if first != content(generate(seed)) || firstFlow != content(generateFlow(seed)) {
			t.Errorf("seed %d gives different set-ups", seed)
		}
	}
}

// TestRandomSetups runs the set-up and the flow of consecutive seeds until the time is over or one fails. It replaces the cluster
// regularly, so that the files are searched and the number of partitions stays small.
func TestRandomSetups(t *testing.T) {
	if os.Getenv(seedVariable)+os.Getenv(secondsVariable) == "" {
		t.Skipf("set %s or %s, or run make faults", seedVariable, secondsVariable)
	}
	t.Parallel()
	const parallel, perCluster = 4, 6
	first := setting(t, seedVariable, uint64(rand.Uint32()))
	end := time.Now().Add(time.Duration(setting(t, secondsVariable, 0)) * time.Second)
	seed := first
	more := func() bool { return seed < first+parallel/2 || time.Now().Before(end) }
	for more() && !t.Failed() {
		t.Run(fmt.Sprintf("%s=%d", seedVariable, seed), func(t *testing.T) {
			last, c := seed+perCluster, startCluster(t, int(setting(t, brokersVariable, 3)), harness.Options{})
			c.operated = true
			var pending []*setup
			reportFindings(t, runSetups(c, parallel, func() (s *setup) {
				if len(pending) == 0 && seed < last && more() {
					pending = []*setup{generate(seed), generateFlow(seed)}
					seed++
				}
				if len(pending) > 0 {
					s, pending = pending[0], pending[1:]
				}
				return s
			}))
		})
	}
	t.Logf("ran %d set-ups and as many flows from seed %d", seed-first, first)
}
