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
	"time"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/recordtest"
	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
)

// Click n has the key n % clickKeys, and follows the previous one after clickEvery. Every third click has a purchase.
const clickKeys, clickPages, clickEvery, clickWindow = 11, 4, 100, 5000

// eventFlow has the topics "clicks" and "buys". Each of its derivations has the name of its output.
type eventFlow struct {
	rebuiltFlow
	began  int64 // the timestamp of click 0
	clicks int
	strays bool // the clicks of a key are in all partitions
}

// eventResult has the fields of all outputs.
type eventResult struct {
	N, Edition, Count int
	Start             int64
	Clicks, Buys      *struct{ N int }
}

func newEventFlow(t *testing.T, b *harness.Broker, replication int16, derivations ...string) *eventFlow {
	f := &eventFlow{rebuiltFlow: rebuiltFlow{T: t, url: b.URL, c: b.Client(t)}, began: time.Now().Add(-24 * time.Hour).Truncate(time.Hour).UnixMilli()}
	for _, name := range append([]string{"clicks", "buys"}, derivations...) {
		harness.CreateTopic(t, f.c, client.TopicSpec{Name: name, Partitions: rebuildPartitions, Replication: replication})
	}
	for _, name := range derivations {
		f.put(name, eventStages(name, 0))
	}
	f.click(400)
	return f
}

func (f *eventFlow) put(name string, stages []client.Stage) {
	f.Helper()
	spec := client.DerivationSpec{Topic: "clicks", Output: name, Stages: stages}
	if name == "pairs" {
		spec.Topic, spec.Inputs = "", []client.DerivationInput{{Topic: "clicks", Key: "value.n"}, {Topic: "buys", Key: "value.n"}}
	}
	must(f.c.PutDerivation(deadline(f.T), name, spec))(f)
}

// eventStages close their windows at another stream time in every second edition.
func eventStages(derivation string, edition int) []client.Stage {
	mark := client.Stage{Module: "compute", Config: fmt.Appendf(nil, `{"set":{"edition":"%d"}}`, edition)}
	waiting := func(module, settings string) []client.Stage {
		return []client.Stage{{Module: module, Config: fmt.Appendf(nil, `{%s,"grace":"%ds"}`, settings, 1+edition%2*20)}, mark}
	}
	switch derivation {
	case "per-key":
		return waiting("aggregate", `"size":"5s"`)
	case "per-page":
		return waiting("aggregate", `"size":"5s","by":"value.page"`)
	case "pairs":
		return waiting("join", `"within":"1s"`)
	}
	return []client.Stage{mark}
}

func (f *eventFlow) click(count int) {
	f.Helper()
	parts := map[string]map[int32][]record.Record{"clicks": {}, "buys": {}}
	for n := f.clicks; n < f.clicks+count; n++ {
		r := record.Record{
			Key: []byte(strconv.Itoa(n % clickKeys)), Timestamp: f.began + int64(n)*clickEvery, Value: fmt.Appendf(nil, `{"n":%d,"page":%d}`, n, n%clickPages),
		}
		number := record.PartitionForKey(r.Key, rebuildPartitions)
		if f.strays {
			number = int32(n % rebuildPartitions)
		}
		parts["clicks"][number] = append(parts["clicks"][number], r)
		if n%3 == 0 {
			parts["buys"][number] = append(parts["buys"][number], r)
		}
	}
	f.clicks += count
	for topic, partitions := range parts {
		for number, records := range partitions {
			produceBatch(f.T, f.c, topic, number, recordtest.Build(f, sequence(must(f.c.AllocateProducerID(deadline(f.T)))(f), 0), records...))
		}
	}
}

// rebuild starts a rebuild, and returns its id.
func (f *eventFlow) rebuild(derivation string, edition int) uint64 {
	f.Helper()
	d := must(client.Rebuilds{Client: f.c}.Start(deadline(f.T), derivation, client.RebuildSpec{Stages: eventStages(derivation, edition)}))(f)
	if d.Rebuild == nil {
		return d.ID
	}
	return d.Rebuild.ID
}

// clickUntilRebuilt keeps the sources busy until no derivation is being rebuilt.
func (f *eventFlow) clickUntilRebuilt() {
	f.Helper()
	harness.Eventually(f, patience, func(ctx context.Context) error {
		f.click(7)
		all, err := f.c.Derivations(ctx)
		for _, d := range all {
			if d.Rebuild != nil {
				return fmt.Errorf("%s: %+v", d.Name, d.Rebuild)
			}
		}
		return err
	})
}

// results returns the count of each window or click in an output, up to a click. It fails at a repetition, and at an edition that
// follows a later one.
func (f *eventFlow) results(output string, clicks int) (counts map[string]int, editions map[int]bool) {
	f.Helper()
	counts, editions = map[string]int{}, map[int]bool{}
	for number := range int32(rebuildPartitions) {
		edition := 0
		for _, r := range rows(f.T, f.c, output, number) {
			var v eventResult
			if err := json.Unmarshal([]byte(r.Value), &v); err != nil {
				f.Fatal(err)
			}
			id := strconv.Itoa(v.N)
			if v.Start != 0 {
				v.N = int(v.Start-f.began) / clickEvery
				id = fmt.Sprint(r.Key, "@", v.N)
			} else if v.Clicks != nil {
				v.N, id = v.Clicks.N, fmt.Sprint(v.Clicks.N, v.Buys != nil)
			}
			if counts[id] > 0 || v.Edition < edition {
				f.Fatalf("%s/%d repeats %s at offset %d, or returns from edition %d: %s", output, number, id, r.Offset, edition, r.Value)
			}
			if edition, editions[v.Edition] = v.Edition, true; v.N < clicks {
				counts[id] = max(v.Count, 1)
			}
		}
	}
	return counts, editions
}

// check closes the windows of all clicks so far. Each output must then have every result once, and some of an edition.
func (f *eventFlow) check(edition int, outputs ...string) {
	f.Helper()
	const perWindow = clickWindow / clickEvery
	clicks := (f.clicks/perWindow + 2) * perWindow
	f.click(clicks - f.clicks + 400)
	for _, output := range outputs {
		want := map[string]int{}
		for n := range clicks {
			switch output {
			case "per-key":
				want[fmt.Sprint(n%clickKeys, "@", n-n%perWindow)]++
			case "per-page":
				want[fmt.Sprint(n%clickPages, "@", n-n%perWindow)]++
			case "pairs":
				if n%3 == 0 {
					want[fmt.Sprint(n, true)]++
				}
			default:
				want[strconv.Itoa(n)]++
			}
		}
		harness.Eventually(f, patience, func(context.Context) error {
			got, editions := f.results(output, clicks)
			if !maps.Equal(got, want) || !editions[edition] {
				missing := maps.Clone(want)
				maps.DeleteFunc(missing, func(id string, count int) bool { return got[id] == count })
				return fmt.Errorf("%s has %d of %d results and the editions %v, and lacks %.300s", output, len(got), len(want), editions, fmt.Sprint(missing))
			}
			return nil
		})
	}
}

var eventOutputs = []string{"copies", "per-key", "per-page", "pairs"}

func TestRebuildContinuesEvents(t *testing.T) {
	t.Parallel()
	f := newEventFlow(t, harness.Start(t, harness.Options{}), 1, eventOutputs...)
	for edition := 1; edition <= 2; edition++ {
		for _, name := range eventOutputs {
			f.rebuild(name, edition)
		}
		f.clickUntilRebuilt()
		f.check(edition, eventOutputs...)
	}
}

func TestRebuildOfEventsWhilePausedOrCanceled(t *testing.T) {
	t.Parallel()
	f := newEventFlow(t, harness.Start(t, harness.Options{}), 1, "copies", "per-key")
	f.check(0, "copies", "per-key")
	f.run(1, "has paused", "derive", "rebuild", "copies", "--stage", `compute,config={"set":{"x":"value.n + 'a'"}}`)
	f.click(20)
	f.run(0, "", "derive", "rebuild", "copies", "--cancel")
	f.check(0, "copies", "per-key")

	f.run(0, "", "derive", "pause", "copies")
	f.click(20)
	f.rebuild("copies", 1)
	f.clickUntilRebuilt()
	if _, editions := f.results("copies", 0); editions[1] {
		t.Fatal("a paused derivation has written events")
	}
	f.run(0, "", "derive", "resume", "copies")
	f.check(1, "copies")
}

// A change in place leaves windows closed or open that the new grace period would not, and the rebuild must continue from those.
func TestRebuildAfterAChangeOfTheGracePeriod(t *testing.T) {
	t.Parallel()
	outputs := []string{"per-key", "pairs"}
	f := newEventFlow(t, harness.Start(t, harness.Options{}), 1, outputs...)
	f.check(0, outputs...)
	for edition := 1; edition <= 2; edition++ { // raised, then lowered
		for _, name := range outputs {
			f.put(name, []client.Stage{eventStages(name, edition)[0], eventStages(name, edition-1)[1]})
		}
		f.click(3)
		for _, name := range outputs {
			f.rebuild(name, edition)
		}
		for _, name := range outputs {
			harness.Eventually(f, patience, func(ctx context.Context) error {
				d, err := f.c.Derivation(ctx, name)
				if err != nil || d.Rebuild == nil {
					return err
				}
				if strings.Contains(d.Rebuild.Error, "grace period was lowered") {
					f.click(100)
					f.run(0, "", "derive", "resume", name)
				}
				return fmt.Errorf("%s: %+v", name, d.Rebuild)
			})
		}
		f.check(edition, outputs...)
	}
}

// In each case, a record that one version has put into a written result can belong to an open result of the other.
func TestRebuildRefusesEventsThatCannotBeDivided(t *testing.T) {
	t.Parallel()
	f := newEventFlow(t, harness.Start(t, harness.Options{}), 1)
	for name, stage := range map[string]client.Stage{
		"sessions": {Module: "aggregate", Config: []byte(`{"gap":"3s"}`)},
		"alerts":   {Module: "aggregate", Config: []byte(`{"sliding":"3s","threshold":2}`)},
		"pairs":    {Module: "join", Config: []byte(`{"type":"left","within":"1s"}`)},
	} {
		topic(t, f.c, name, 1)
		f.put(name, []client.Stage{stage})
		f.run(1, "a record could be in two results in topic "+name, "derive", "rebuild", name)
	}
}

// The old version has written an event for each record that the new one refuses.
func TestTheDeadLettersOfARebuildRepeatNoEventUnasked(t *testing.T) {
	t.Parallel()
	f := newEventFlow(t, harness.Start(t, harness.Options{}), 1, "copies")
	topic(t, f.c, "letters", 1)
	f.check(0, "copies")
	stage := `validate,on_error=dead_letter,dead_letter_topic=letters,config={"schema":{"properties":{"n":{"minimum":%d}}}}`
	f.run(0, "", "derive", "rebuild", "copies", "--stage", fmt.Sprintf(stage, 3))
	if letters := rows(t, f.c, "letters", 0); len(letters) != 3 {
		t.Fatalf("the letters are %+v", letters)
	}
	f.run(0, "", "derive", "create", "copies", "--topic", "clicks", "--output", "copies", "--stage", fmt.Sprintf(stage, 0))
	f.run(1, "--again", "dead-letter", "replay", "letters", "--to", "copies")
	f.results("copies", f.clicks)
}

func TestApplyRebuildsATotalWithOtherGroups(t *testing.T) {
	t.Parallel()
	f := newEventFlow(t, harness.Start(t, harness.Options{}), 1)
	f.derive("counts", "clicks", "compact", client.Stage{Module: "aggregate", Config: []byte(`{"by":"value.n"}`)})
	file := filepath.Join(t.TempDir(), "flow.yaml")
	text := "derivations: [{name: counts, topic: clicks, output: counts, stages: [{module: aggregate, config: {by: value.page}}]}]"
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	f.run(0, "1 updated", "apply", "-f", file, "--rebuild")
	f.run(0, fmt.Sprintf(`"count":%d`, f.clicks/clickPages), "table", "row", "counts", "3")
}

func TestRebuildOfEventsSurvivesAKillInEachPhase(t *testing.T) {
	if testing.Short() {
		t.Skip("it restarts a broker six times")
	}
	t.Parallel()
	b := harness.Start(t, harness.Options{})
	f := newEventFlow(t, b, 1, eventOutputs...)
	for i, phase := range []string{"building", "stopping", "draining", "comparing", "writing", "done"} {
		var ids []string
		for n := range eventOutputs {
			ids = append(ids, fmt.Sprint(f.rebuild(eventOutputs[(i+n)%len(eventOutputs)], i+1)))
		}
		f.click(130)
		b.WaitLog(t, fmt.Sprintf(`rebuild advanced.*id\W+(%s)\W+phase\W+%s`, strings.Join(ids[2:], "|"), phase))
		b.Kill(t)
		b = b.Restart(t)
		f.c = b.Client(t)
		f.clickUntilRebuilt()
	}
	f.check(6, eventOutputs...)
	awaitStandIns(t, b, false)
}

func TestRebuildOfEventsInACluster(t *testing.T) {
	if testing.Short() {
		t.Skip("it starts a cluster")
	}
	t.Parallel()
	f := newEventFlow(t, harness.StartCluster(t, 3, harness.Options{}).Brokers[0], 3, "per-key", "pairs")
	f.rebuild("per-key", 1)
	f.rebuild("pairs", 1)
	f.clickUntilRebuilt()
	f.check(1, "per-key", "pairs")
}
