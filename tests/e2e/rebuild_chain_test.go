package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
)

// chainFlow passes some clicks on as events, and has totals of them:
//
//	clicks → some → sums-by-key
//	           └──→ passed → sums-by-page
type chainFlow struct{ *eventFlow }

func newChainFlow(t *testing.T, b *harness.Broker, replication int16) chainFlow {
	f := chainFlow{newEventFlow(t, b, replication)}
	f.derive("some", "clicks", "delete", someStages(0)...)
	f.derive("passed", "some", "delete", client.Stage{Module: "filter", Config: []byte(`{"keep":"value.n >= 0"}`)})
	f.derive("sums-by-key", "some", "compact", client.Stage{Module: "aggregate", Config: []byte(`{"fields":["price"]}`)})
	f.derive("sums-by-page", "passed", "compact", client.Stage{Module: "aggregate", Config: []byte(`{"by":"value.page","fields":["price"]}`)})
	return f
}

func (f *eventFlow) derive(name, source, policy string, stages ...client.Stage) {
	f.Helper()
	replication := must(f.c.Topic(deadline(f.T), source))(f).Replication
	harness.CreateTopic(f.T, f.c, client.TopicSpec{
		Name: name, Partitions: rebuildPartitions, Replication: replication, Config: map[string]string{"cleanup.policy": policy},
	})
	must(f.c.PutDerivation(deadline(f.T), name, client.DerivationSpec{Topic: source, Output: name, Stages: stages}))(f)
}

// keptClicks is how many of ten clicks an edition passes on, so the recomputed events are in turn more and fewer than the old ones.
func keptClicks(edition int) int { return 2 + edition%2*7 }

func someStages(edition int) []client.Stage {
	return []client.Stage{
		{Module: "filter", Config: fmt.Appendf(nil, `{"keep":"value.n %% 10 < %d"}`, keptClicks(edition))},
		{Module: "compute", Config: fmt.Appendf(nil, `{"set":{"edition":"%d","price":"value.n + %[1]d"}}`, edition)},
	}
}

func (f chainFlow) start(edition int) {
	f.Helper()
	must(client.Rebuilds{Client: f.c}.Start(deadline(f.T), "some", client.RebuildSpec{Stages: someStages(edition)}))(f)
}

// checkSums compares both tables with the query of an edition over all clicks. No click may have been passed on twice.
func (f chainFlow) checkSums(edition int) {
	f.Helper()
	f.click(30)
	for table, groups := range map[string]int{"sums-by-key": clickKeys, "sums-by-page": clickPages} {
		want := map[string]int{}
		for n := range f.clicks {
			if n%10 < keptClicks(edition) {
				want[strconv.Itoa(n%groups)] += n + edition
			}
		}
		harness.Eventually(f, patience, func(context.Context) error {
			got := map[string]int{}
			for number := range int32(rebuildPartitions) {
				for _, r := range rows(f.T, f.c, table, number) {
					var v struct {
						Fields struct{ Price struct{ Sum int } }
					}
					if err := json.Unmarshal([]byte(r.Value), &v); err != nil {
						f.Fatalf("%s has %+v: %v", table, r, err)
					}
					got[r.Key] = v.Fields.Price.Sum
				}
			}
			if !maps.Equal(got, want) {
				return fmt.Errorf("edition %d: %s has %v, not %v", edition, table, got, want)
			}
			return nil
		})
	}
	some, _ := f.results("some", f.clicks)
	if passed, _ := f.results("passed", f.clicks); !maps.Equal(some, passed) {
		f.Fatalf("%d events have become %d", len(some), len(passed))
	}
}

func TestRebuildRecomputesDependents(t *testing.T) {
	t.Parallel()
	b := harness.Start(t, harness.Options{})
	f := newChainFlow(t, b, 1)
	f.start(1)
	f.clickUntilRebuilt()
	f.checkSums(1)

	f.run(1, "rebuild derivation sums-by-key instead", "derive", "replay", "sums-by-key", "--from", "earliest")
	f.run(0, "Also rebuilt derivation some", "derive", "rebuild", "sums-by-page") // the old events of both topics are superseded
	f.checkSums(1)

	f.run(1, "has paused", "derive", "rebuild", "some", "--stage", `compute,config={"set":{"x":"value.n + 'a'"}}`)
	f.run(0, "", "derive", "rebuild", "some", "--cancel")
	f.run(1, "is not being rebuilt", "derive", "rebuild", "sums-by-page", "--cancel")
	f.checkSums(1)

	f.strays = true // the next copy of sums-by-key repartitions itself while it reads the recomputed events
	f.checkSums(1)
	file, stages := filepath.Join(t.TempDir(), "flow.yaml"), someStages(2)
	text := fmt.Appendf(nil, "derivations: [{name: some, topic: clicks, output: some, stages: [{module: filter, config: %s}, {module: compute, config: %s}]}]",
		stages[0].Config, stages[1].Config)
	if err := os.WriteFile(file, text, 0o600); err != nil {
		t.Fatal(err)
	}
	f.run(0, "Also rebuilt derivation sums-by-page", "apply", "-f", file, "--no-trial", "--rebuild")
	f.checkSums(2)
	awaitStandIns(t, b, false)
}

// The windows that are open at the switch count the recomputed events, and the others are not written again.
func TestRebuildRecomputesTheWindowsOfDependents(t *testing.T) {
	t.Parallel()
	f := newEventFlow(t, harness.Start(t, harness.Options{}), 1, "copies")
	for _, name := range []string{"per-key", "per-page"} {
		f.derive(name, "copies", "delete", eventStages(name, 0)...)
	}
	f.rebuild("copies", 1)
	f.clickUntilRebuilt()
	f.rebuild("per-page", 1)
	f.clickUntilRebuilt()
	f.check(1, "copies", "per-page")
	f.check(0, "per-key")
}

// The recomputed events have other offsets than the old ones.
func TestRebuildGivesEachEventOfADependentOneDeadLetter(t *testing.T) {
	t.Parallel()
	f := newEventFlow(t, harness.Start(t, harness.Options{}), 1)
	topic(t, f.c, "letters", 1)
	f.derive("some", "clicks", "delete", someStages(0)[0])
	f.derive("counts", "some", "compact", client.Stage{
		Module: "validate", Config: []byte(`{"schema":{"properties":{"page":{"maximum":0}}}}`), OnError: "dead_letter", DeadLetterTopic: "letters",
	}, client.Stage{Module: "aggregate"})
	for edition := range 2 {
		if edition > 0 {
			f.run(0, "Also rebuilt derivation counts", "derive", "rebuild", "some", "--stage", "filter,config="+string(someStages(edition)[0].Config))
		}
		want := map[string]int{}
		for n := range f.clicks {
			if n%10 < keptClicks(edition) && n%clickPages > 0 {
				want[fmt.Sprintf(`{"n":%d,"page":%d}`, n, n%clickPages)] = 1
			}
		}
		harness.Eventually(f, patience, func(context.Context) error {
			got := map[string]int{}
			for _, r := range rows(t, f.c, "letters", 0) {
				got[r.Value]++
			}
			if !maps.Equal(got, want) {
				return fmt.Errorf("edition %d: the letters are %v, not %v", edition, got, want)
			}
			return nil
		})
	}
}

func TestRebuildRefusesDependentsThatItCannotRecompute(t *testing.T) {
	t.Parallel()
	f := newEventFlow(t, harness.Start(t, harness.Options{}), 1, "copies")
	topic(t, f.c, "joined", 1)
	f.run(0, "", "derive", "create", "joined", "--input", "copies", "--input", "buys", "--output", "joined", "--stage", `join,config={"within":"1s"}`)
	f.run(1, "derivation joined cannot be recomputed from the new events of topic copies", "derive", "rebuild", "copies")
	f.run(0, "", "derive", "delete", "joined")

	f.derive("counts", "copies", "compact", client.Stage{Module: "aggregate"})
	produce(t, f.c, "copies", 0, "1={}")
	f.run(1, "a producer may have written to topic copies", "derive", "rebuild", "copies")
	f.run(0, "", "derive", "rebuild", "copies", "--allow-mixed")
	f.run(1, "is not being rebuilt", "derive", "rebuild", "counts", "--cancel")
}

// The total was created while its source was no table, so it counts every version of a row.
func TestRebuildConvertsTheTotalsOfItsTable(t *testing.T) {
	t.Parallel()
	f := newRebuiltFlow(t, harness.Start(t, harness.Options{}), 1, 30)
	f.run(0, "", "topic", "alter", "shown", "--config", "cleanup.policy=delete")
	harness.CreateTopic(t, f.c, client.TopicSpec{Name: "all", Config: map[string]string{"cleanup.policy": "compact"}})
	f.run(0, "", "derive", "create", "all", "--topic", "shown", "--output", "all", "--stage", `aggregate,config={"by":"value.absent"}`)
	f.run(0, "", "topic", "alter", "shown", "--config", "cleanup.policy=compact")
	must(f.c.PutDerivation(deadline(t), "shown", editionSpec(0)))(t)
	f.settle(0)
	must(f.c.PutDerivation(deadline(t), "shown", editionSpec(3)))(t)
	harness.Eventually(t, patience, func(context.Context) error {
		all, want := values(rows(t, f.c, "all", 0)), fmt.Sprintf(`{"count":%d}`, len(f.expected(3)))
		if d := must(f.c.Derivation(deadline(t), "all"))(t); d.Reads != client.ReadsRows || len(all) == 0 || all[len(all)-1] != want {
			return fmt.Errorf("the total reads %s, and has %q, not %s", d.Reads, all, want)
		}
		return nil
	})
}

func TestRebuildOfDependentsSurvivesAKillInEachPhase(t *testing.T) {
	if testing.Short() {
		t.Skip("it restarts a broker eight times")
	}
	t.Parallel()
	b := harness.Start(t, harness.Options{})
	f := newChainFlow(t, b, 1)
	for i, moment := range [][2]string{
		{"some", "writing"}, {"some", "done"}, {"sums-by-key", "building"}, {"sums-by-key", ""}, {"passed", "stopping"},
		{"sums-by-page", "draining"}, {"sums-by-page", "comparing"}, {"sums-by-page", "writing"},
	} {
		f.start(i + 1)
		d := must(f.c.Derivation(deadline(t), moment[0]))(t)
		if d.Rebuild != nil {
			d.ID = d.Rebuild.ID
		}
		f.click(50)
		if moment[1] == "" {
			b.WaitLog(t, fmt.Sprintf(`has read the recomputed events.*id\W+%d\b`, d.ID))
		} else {
			b.WaitLog(t, fmt.Sprintf(`rebuild advanced.*id\W+%d\W+phase\W+%s`, d.ID, moment[1]))
		}
		b.Kill(t)
		b = b.Restart(t)
		f.c = b.Client(t)
		f.clickUntilRebuilt()
		f.checkSums(i + 1)
	}
	awaitStandIns(t, b, false)
}

func TestRebuildOfDependentsInACluster(t *testing.T) {
	if testing.Short() {
		t.Skip("it starts a cluster")
	}
	t.Parallel()
	f := newChainFlow(t, harness.StartCluster(t, 3, harness.Options{}).Brokers[0], 3)
	f.start(1)
	f.clickUntilRebuilt()
	f.checkSums(1)
}

func TestRebuildNeedsPermissionsForDependentsAndStages(t *testing.T) {
	t.Parallel()
	b := harness.Start(t, harness.Options{Security: harness.NewSecurity(t)})
	f := newEventFlow(t, b, 1, "copies")
	f.derive("latest", "copies", "compact", eventStages("copies", 0)...)
	security := client.NewSecurity(f.c)
	grant := func(operation, kind, name string) {
		must(security.CreateACLs(deadline(t), client.ACL{Principal: "User:ann", Operation: operation, ResourceType: kind, Name: name}))(t)
	}
	grant("alter", "derivation", "copies")
	grant("read", "topic", "clicks")
	grant("write", "topic", "copies")
	token := must(security.CreateToken(deadline(t), client.TokenSpec{Principal: "User:ann"}))(t)
	ann := client.Rebuilds{Client: b.ClientWith(t, client.Options{Token: token.Token})}
	if _, err := ann.Start(deadline(t), "copies", client.RebuildSpec{}); !strings.Contains(fmt.Sprint(err), "a hidden derivation must be rebuilt") {
		t.Fatalf("without access to the dependent: %v", err)
	}
	grant("alter", "derivation", "latest")
	grant("read", "topic", "copies")
	grant("write", "topic", "latest")
	grant("read", "module", "*")
	lookup := []client.Stage{{Module: "lookup", Config: []byte(`{"table":"buys","key":"key","into":"row"}`)}}
	if _, err := ann.Start(deadline(t), "copies", client.RebuildSpec{Stages: lookup}); !client.IsCode(err, client.CodeTopicAuthorizationFailed) {
		t.Fatalf("without access to a table of the new stages: %v", err)
	}
	must(ann.Start(deadline(t), "copies", client.RebuildSpec{}))(t)
	f.clickUntilRebuilt()
}
