package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/recordtest"
	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
)

const rebuildPartitions = 3

// rebuiltFlow is a table "items" with a derivation "shown" into the table of that name, and a model of both.
type rebuiltFlow struct {
	*testing.T
	url   string
	c     *client.Client
	items map[int]int // the revision of each row
	pad   string
}

// shownRow is a row of "shown". Revision is that of its item, and Edition that of the stages or 0.
type shownRow struct{ ID, Revision, Edition int }

func newRebuiltFlow(t *testing.T, b *harness.Broker, replication int16, items int) *rebuiltFlow {
	f := &rebuiltFlow{T: t, url: b.URL, c: b.Client(t), items: map[int]int{}}
	for _, name := range []string{"items", "shown"} {
		harness.CreateTopic(t, f.c, client.TopicSpec{
			Name: name, Partitions: rebuildPartitions, Replication: replication,
			Config: map[string]string{"cleanup.policy": "compact", "min.compaction.lag.ms": "3600000"},
		})
	}
	f.pad = strings.Repeat("x", 5_000_000/max(items, 5000)) // the difference of a large table takes several writes
	ids := make([]int, items)
	for i := range ids {
		ids[i] = i
	}
	f.update(ids...)
	return f
}

// update gives rows their next revision.
func (f *rebuiltFlow) update(ids ...int) {
	f.Helper()
	parts := map[int32][]string{}
	for _, id := range ids {
		f.items[id]++
		number := record.PartitionForKey([]byte(strconv.Itoa(id)), rebuildPartitions)
		parts[number] = append(parts[number], fmt.Sprintf(`%d={"id":%[1]d,"revision":%d,"pad":%q}`, id, f.items[id], f.pad))
	}
	for number, values := range parts {
		for some := range slices.Chunk(values, 500) {
			produceIdempotent(f.T, f.c, "items", number, some...)
		}
	}
}

// editionStages hide another seventh of the rows in each edition, and change two thirds of them.
func editionStages(edition int) []client.Stage {
	return []client.Stage{
		{Module: "filter", Config: fmt.Appendf(nil, `{"keep":"value.id %% 7 != %d"}`, edition%7)},
		{Module: "compute", Config: fmt.Appendf(nil, `{"set":{"edition":"if(value.id %% 3 == 0, 0, %d)"}}`, edition)},
	}
}

func editionSpec(edition int) client.DerivationSpec {
	return client.DerivationSpec{Topic: "items", Output: "shown", Reads: "rows", Stages: editionStages(edition)}
}

func (f *rebuiltFlow) expected(edition int) map[int]shownRow {
	want := map[int]shownRow{}
	for id, revision := range f.items {
		if id%7 != edition%7 {
			want[id] = shownRow{id, revision, edition * min(id%3, 1)}
		}
	}
	return want
}

// replay returns the table that a reader of all records has. It fails at a record that repeats a row or takes it back, or that
// deletes a row which is absent or which no edition up to the last hides.
func (f *rebuiltFlow) replay(last int) map[int]shownRow {
	f.Helper()
	table, newest, removals := map[int]shownRow{}, map[int]shownRow{}, map[int]int{}
	for number := range int32(rebuildPartitions) {
		for _, r := range recordtest.Read(f, raw(f.T, f.c, "shown", number)) {
			id := must(strconv.Atoi(string(r.Key)))(f)
			old, present := table[id]
			if r.Value == nil {
				if removals[id]++; !present || id%7 < 1 || id%7 > last || removals[id] > 1 {
					f.Fatalf("shown/%d has a spurious tombstone for row %d at offset %d", number, id, r.Offset)
				}
				delete(table, id)
				continue
			}
			var now shownRow
			if err := json.Unmarshal(r.Value, &now); err != nil {
				f.Fatal(err)
			}
			if was := newest[id]; present && now == old || now.Revision < was.Revision || now.Edition < was.Edition {
				f.Fatalf("shown/%d has %+v at offset %d, after %+v", number, now, r.Offset, was)
			}
			table[id], newest[id] = now, now
		}
	}
	return table
}

// settle waits until the derivation has no rebuild and no lag, and compares its output with an edition.
func (f *rebuiltFlow) settle(edition int) {
	f.Helper()
	harness.Eventually(f, patience, func(ctx context.Context) error {
		d, err := f.c.Derivation(ctx, "shown")
		if err != nil {
			return err
		}
		if d.Rebuild != nil || len(d.Progress) != rebuildPartitions ||
			slices.ContainsFunc(d.Progress, func(p client.DerivationProgress) bool { return p.Lag != 0 || p.Error != "" }) {
			return fmt.Errorf("rebuild %+v, progress %+v", d.Rebuild, d.Progress)
		}
		return nil
	})
	if got, want := f.replay(edition), f.expected(edition); !maps.Equal(got, want) {
		f.Fatalf("edition %d: the table has %d rows and differs from the %d expected ones", edition, len(got), len(want))
	}
}

// start begins a rebuild without waiting for it, and returns its id.
func (f *rebuiltFlow) start(edition int) uint64 {
	f.Helper()
	all := client.Deployments{Client: f.c}
	lease := must(all.Begin(deadline(f.T), api.DeploymentStart{}))(f)
	result := must(all.Switch(deadline(f.T), lease.ID, api.DeploymentSwitch{
		Changes: []api.DeploymentChange{{Kind: "derivation", Name: "shown", Derivation: new(editionSpec(edition))}},
	}))(f)
	if err := all.End(deadline(f.T), lease.ID); err != nil {
		f.Fatal(err)
	}
	if len(result.Rebuilds) == 0 { // it has finished
		return must(f.c.Derivation(deadline(f.T), "shown"))(f).ID
	}
	return result.Rebuilds[0].ID
}

// run runs a command, which must exit with a code and print a text.
func (f *rebuiltFlow) run(code int, prints string, args ...string) {
	f.Helper()
	r := harness.Run(f, nil, append([]string{"--server", f.url}, args...)...)
	if (r.Code == 0) != (code == 0) || !strings.Contains(r.Stdout+r.Stderr, prints) {
		f.Fatalf("%q exits with %d and lacks %q:\n%s%s", args, r.Code, prints, r.Stdout, r.Stderr)
	}
}

func TestRebuildSurvivesAKillInEachPhase(t *testing.T) {
	if testing.Short() {
		t.Skip("it restarts a broker six times")
	}
	t.Parallel()
	b := harness.Start(t, harness.Options{})
	f, random := newRebuiltFlow(t, b, 1, 6000), rand.New(rand.NewPCG(91, 5))
	must(f.c.PutDerivation(deadline(t), "shown", editionSpec(0)))(t)
	change := func() { f.update(random.Perm(len(f.items))[:200]...) }
	for i, phase := range []string{"building", "stopping", "draining", "comparing", "writing", "done"} {
		change()
		id := f.start(i + 1)
		change()
		b.WaitLog(t, fmt.Sprintf(`rebuild advanced.*id\W+%d\W+phase\W+%s`, id, phase))
		b.Kill(t)
		b = b.Restart(t)
		f.c = b.Client(t)
		change()
		f.settle(i + 1)
	}
	awaitStandIns(t, b, false)
}

// awaitStandIns waits until a broker has the files of stand-ins, or has none.
func awaitStandIns(t *testing.T, b *harness.Broker, wanted bool) {
	t.Helper()
	harness.Eventually(t, patience, func(context.Context) error {
		stored, err := filepath.Glob(filepath.Join(b.Data, "*", "*_output_*"))
		if len(stored) > 0 != wanted {
			return fmt.Errorf("the stand-ins are %q", stored)
		}
		return err
	})
}

func TestRebuildContinuesAtAnotherBroker(t *testing.T) {
	if testing.Short() {
		t.Skip("it starts a cluster")
	}
	t.Parallel()
	cluster := harness.StartCluster(t, 3, harness.Options{})
	f := newRebuiltFlow(t, cluster.Brokers[0], 3, 3000)
	must(f.c.PutDerivation(deadline(t), "shown", editionSpec(0)))(t)
	id, driver := f.start(1), -1
	harness.Eventually(t, patience, func(context.Context) error {
		driver = slices.IndexFunc(cluster.Brokers, func(b *harness.Broker) bool { return strings.Contains(b.Log(), "rebuild advanced") })
		if driver < 0 {
			return fmt.Errorf("no broker advances rebuild %d", id)
		}
		return nil
	})
	cluster.Brokers[driver].WaitLog(t, `rebuild advanced.*phase\W+writing`)
	cluster.Kill(t, driver)
	f.c = cluster.Brokers[(driver+1)%3].Client(t)
	f.update(1, 2, 3, 4, 5, 6, 7)
	f.settle(1)
}

func TestRebuildOfABadRow(t *testing.T) {
	t.Parallel()
	b := harness.Start(t, harness.Options{})
	f := newRebuiltFlow(t, b, 1, 30)
	must(f.c.PutDerivation(deadline(t), "shown", editionSpec(0)))(t)
	f.settle(0)
	number := record.PartitionForKey([]byte("bad"), rebuildPartitions) // in another partition, the broker would start a rebuild itself
	partition, bad := fmt.Sprint(number), strconv.FormatInt(produce(t, f.c, "items", number, "bad=not JSON"), 10)
	f.run(1, "wasmill derive skip shown --partition "+partition+" --offset "+bad, "derive", "rebuild", "shown")
	f.run(1, "--cancel", "status")
	f.run(1, "Rebuild      shown: waiting", "status")
	awaitStandIns(t, b, true)
	f.run(0, "", "derive", "rebuild", "shown", "--cancel")
	awaitStandIns(t, b, false)
	f.run(1, "is not being rebuilt", "derive", "rebuild", "shown", "--cancel")

	// The old version is paused at the row too. The new stages write its dead letter, and a second rebuild does not.
	for edition := 1; edition <= 2; edition++ {
		spec := editionSpec(edition)
		spec.Stages[0].OnError = "dead_letter"
		f.update(1, 2, 3)
		if d := must(f.c.PutDerivation(deadline(t), "shown", spec))(t); d.Rebuild != nil || d.Paused {
			t.Fatalf("the change has not finished: %+v", d)
		}
		f.settle(edition)
		if letters := rows(t, f.c, "dead-letters.derivation.shown", 0); len(letters) != 1 || letters[0].Key != "bad" {
			t.Fatalf("edition %d: dead letters %+v", edition, letters)
		}
	}

	if d := must(f.c.PutDerivation(deadline(t), "shown", editionSpec(3)))(t); d.Rebuild == nil || !d.Rebuild.Paused {
		t.Fatalf("the rebuild has passed the bad row: %+v", d)
	}
	f.run(0, "", "derive", "skip", "shown", "--partition", partition, "--offset", bad)
	f.settle(3)
	f.run(0, "", "derive", "replay", "shown", "--from", "earliest") // it remembers the skip, and writes nothing
	f.settle(3)
}

func TestRebuildRefusesWhatItCannotDoRight(t *testing.T) {
	t.Parallel()
	f := newRebuiltFlow(t, harness.Start(t, harness.Options{}), 1, 30)
	topic(t, f.c, "log", 1)
	must(f.c.PutDerivation(deadline(t), "shown", editionSpec(0)))(t)
	f.settle(0)
	other := func(name, source, output, module string) {
		spec := client.DerivationSpec{Topic: source, Output: output, Reads: "events", Stages: []client.Stage{{Module: module}}}
		if module == "filter" {
			spec.Stages[0].Config = []byte(`{"keep":"value.id < 0"}`)
		}
		must(f.c.PutDerivation(deadline(t), name, spec))(t)
	}

	other("edits", "shown", "log", "aggregate")
	f.run(1, "derivation edits would count them a second time", "derive", "rebuild", "shown")
	f.run(1, "would overlap or leave a gap", "derive", "rebuild", "edits", "--stage", `aggregate,config={"size":"1m"}`)
	f.run(0, "", "derive", "delete", "edits")

	other("second", "log", "shown", "filter")
	f.run(1, "has another writer", "derive", "rebuild", "shown")
	produce(t, f.c, "shown", record.PartitionForKey([]byte("1000"), rebuildPartitions), `1000={"id":1000}`)
	f.run(0, "", "derive", "rebuild", "shown", "--allow-mixed")
	if _, kept := f.replay(0)[1000]; !kept {
		t.Fatal("the row of another writer was removed")
	}
	f.run(0, "", "derive", "delete", "second")

	must(f.c.DeleteRecords(deadline(t), "items", 0, client.Latest))(t)
	f.run(1, "--allow-data-loss", "derive", "rebuild", "shown")
	f.run(0, "", "derive", "rebuild", "shown", "--allow-data-loss", "--no-wait")
}

func TestRebuildRemovesTheRowsOfProducersOnlyOnRequest(t *testing.T) {
	t.Parallel()
	b := harness.Start(t, harness.Options{})
	f := newRebuiltFlow(t, b, 1, 30)
	must(f.c.PutDerivation(deadline(t), "shown", editionSpec(0)))(t)
	f.settle(0)
	produce(t, f.c, "shown", record.PartitionForKey([]byte("1002"), rebuildPartitions), `1002={"id":1002}`)
	b.Stop(t)
	b = b.Restart(t)
	f.url, f.c = b.URL, b.Client(t)
	before := f.replay(0)
	if d := must(f.c.PutDerivation(deadline(t), "shown", editionSpec(1)))(t); d.Rebuild == nil || !d.Rebuild.Paused {
		t.Fatalf("the rebuild has not paused: %+v", d)
	}
	f.run(1, "--allow-data-loss) to remove them", "derive", "rebuild", "shown")
	if !maps.Equal(f.replay(0), before) {
		t.Fatal("the paused rebuild has changed the output")
	}
	f.run(0, "", "derive", "rebuild", "shown", "--allow-mixed")
	if _, kept := f.replay(1)[1002]; !kept {
		t.Fatal("the row of the producer was removed")
	}
	f.run(0, "", "derive", "rebuild", "shown", "--allow-data-loss")
	f.settle(1)
	for edition := 2; edition <= 3; edition++ { // the remaining rows are the derivation's own
		must(f.c.PutDerivation(deadline(t), "shown", editionSpec(edition)))(t)
		f.settle(edition)
	}
}

// The output's pipeline masks a field, so its rows differ from those of the derivation although nothing has changed.
func TestRebuildComparesRowsAfterTheWritePipeline(t *testing.T) {
	t.Parallel()
	f := newRebuiltFlow(t, harness.Start(t, harness.Options{}), 1, 30)
	f.run(0, "", "pipeline", "set", "shown", "--all-writes", "--stage", `redact,config={"mask":["pad"]}`)
	for edition := range 2 {
		must(f.c.PutDerivation(deadline(t), "shown", editionSpec(edition)))(t)
		f.settle(edition)
	}
	f.noneUnmasked()
}

func (f *rebuiltFlow) noneUnmasked() {
	f.Helper()
	for number := range int32(rebuildPartitions) {
		if all := values(rows(f.T, f.c, "shown", number)); slices.ContainsFunc(all, func(v string) bool { return strings.Contains(v, f.pad) }) {
			f.Fatalf("shown/%d has an unmasked row", number)
		}
	}
}

// A mask moves from the source's pipeline into the derivation, whose old version must not get the unmasked rows.
func TestApplyStopsTheOldVersionDuringItsRebuild(t *testing.T) {
	t.Parallel()
	f := newRebuiltFlow(t, harness.Start(t, harness.Options{}), 1, 0)
	const open, mask = `{module: filter, config: {keep: "value.id >= 0"}}`, `{module: redact, config: {mask: [pad]}}`
	file := filepath.Join(t.TempDir(), "flow.yaml")
	apply := func(code int, prints, pipeline string, edition int, further string) {
		t.Helper()
		stages := editionStages(edition)
		text := fmt.Sprintf("pipelines: [{topic: items, stages: [%s]}]\nderivations:\n- {name: shown, topic: items, output: shown, "+
			"reads: rows, stages: [{module: filter, config: %s}, {module: compute, config: %s}%s]}\n", pipeline, stages[0].Config, stages[1].Config, further)
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		f.run(code, prints, "apply", "-f", file, "--no-trial")
	}
	apply(0, "2 created", open+", "+mask, 0, "")
	f.update(1, 2, 3, 4, 5, 6, 7)
	f.settle(0)

	const failing = `, {module: compute, config: {set: {x: "value.pad + 1"}}}`
	apply(1, "the rebuild of derivation shown has paused", open, 1, ", "+mask+failing)
	f.update(1, 2, 3, 4, 5, 6, 7)
	f.run(0, "", "derive", "rebuild", "shown", "--cancel")
	f.run(0, "its rebuild was canceled", "derive", "get", "shown")
	apply(0, "1 updated", open, 1, ", "+mask)
	f.settle(1)
	f.noneUnmasked()
}

// A total that has counted every version of its rows is converted. It has a shuffle, and a total of totals follows it.
func TestRebuildConvertsATotalToRows(t *testing.T) {
	t.Parallel()
	f := newRebuiltFlow(t, harness.Start(t, harness.Options{}), 1, 30)
	harness.CreateTopic(t, f.c, client.TopicSpec{Name: "all", Config: map[string]string{"cleanup.policy": "compact"}})
	total := func(name, source, reads, config string) {
		stages := []client.Stage{{Module: "aggregate", Config: []byte(config)}}
		must(f.c.PutDerivation(deadline(t), name, client.DerivationSpec{Topic: source, Output: name, Reads: reads, Stages: stages}))(t)
	}
	await := func(topic string, want map[string]int) {
		t.Helper()
		harness.Eventually(t, patience, func(ctx context.Context) error {
			got := map[string]int{}
			for number := range must(f.c.Topic(ctx, topic))(t).Partitions {
				for _, r := range rows(t, f.c, topic, number) {
					var v struct{ Count int }
					if json.Unmarshal([]byte(r.Value), &v) != nil {
						delete(got, r.Key)
					} else {
						got[r.Key] = v.Count
					}
				}
			}
			if !maps.Equal(got, want) {
				return fmt.Errorf("%s has the counts %v, not %v", topic, got, want)
			}
			return nil
		})
	}
	total("shown", "items", "events", `{"by":"value.revision"}`)
	total("all", "shown", "rows", `{"by":"value.absent"}`)
	f.update(slices.Collect(maps.Keys(f.items))...)
	f.update(1, 2, 3)
	await("shown", map[string]int{"1": 30, "2": 30, "3": 3})
	await("all", map[string]int{"": 3})

	f.run(0, "", "derive", "rebuild", "shown", "--reads", "rows")
	await("shown", map[string]int{"2": 27, "3": 3})
	await("all", map[string]int{"": 2})
	f.update(1, 2, 3, 4) // the new version continues with the state of the copy
	await("shown", map[string]int{"2": 26, "3": 1, "4": 3})

	total("shown", "items", "", `{"by":"value.absent"}`)
	await("shown", map[string]int{"": 30})
	await("all", map[string]int{"": 1})
}

func TestRebuildPausesIfItMissesRecords(t *testing.T) {
	t.Parallel()
	f := newRebuiltFlow(t, harness.Start(t, harness.Options{}), 1, 30)
	must(f.c.PutDerivation(deadline(t), "shown", editionSpec(0)))(t)
	f.settle(0)
	produce(t, f.c, "items", 0, "bad=not JSON")
	f.run(1, "has paused", "derive", "rebuild", "shown")
	must(f.c.DeleteRecords(deadline(t), "items", 0, client.Latest))(t)
	f.run(0, "", "derive", "resume", "shown")
	harness.Eventually(t, patience, func(ctx context.Context) error {
		if r := must(f.c.Derivation(ctx, "shown"))(t).Rebuild; r == nil || !r.Paused || !strings.Contains(r.Error, "were deleted before") {
			return fmt.Errorf("the rebuild is %+v", r)
		}
		return nil
	})
}

// Both derivations of a chain change in one run. The second has a lookup and a route, and waits for the first.
func TestApplyRebuildsAChain(t *testing.T) {
	t.Parallel()
	f := newRebuiltFlow(t, harness.Start(t, harness.Options{}), 1, 30)
	file := filepath.Join(t.TempDir(), "flow.yaml")
	for edition := range 2 {
		stages := editionStages(edition)
		text := fmt.Sprintf(`
topics: [{name: low, config: {cleanup.policy: compact}}, {name: high, config: {cleanup.policy: compact}}]
derivations:
- {name: shown, topic: items, output: shown, reads: rows, stages: [{module: filter, config: %s}, {module: compute, config: %s}]}
- name: sorted
  topic: shown
  output: low
  reads: rows
  stages:
  - {module: lookup, config: {table: items, key: value.id, into: item}}
  - {module: route, config: {routes: [{when: "value.item.id >= %d", to: high}]}}
`, stages[0].Config, stages[1].Config, 10+10*edition)
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		f.run(0, "", "apply", "-f", file, "--no-trial")
		f.settle(edition)
		harness.Eventually(t, patience, func(context.Context) error {
			got := map[int]shownRow{}
			for _, topic := range []string{"low", "high"} {
				last := map[string]string{}
				for _, r := range rows(t, f.c, topic, 0) {
					last[r.Key] = r.Value
				}
				for key, value := range last {
					var r shownRow
					if json.Unmarshal([]byte(value), &r) != nil {
						continue // a tombstone
					}
					if got[r.ID] = r; r.ID >= 10+10*edition != (topic == "high") {
						return fmt.Errorf("%s has row %s", topic, key)
					}
				}
			}
			if !maps.Equal(got, f.expected(edition)) {
				return fmt.Errorf("the routes have %v", got)
			}
			return nil
		})
	}
	if written := len(rows(t, f.c, "low", 0)); written > 8+20 { // the first edition has 8 rows there, and 20 keys can differ
		t.Fatalf("low has %d records, so a key has changed twice", written)
	}
}
