package tables_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
	"github.com/wasmill/wasmill/plugins"
	"github.com/wasmill/wasmill/wasm/javascript"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

// derive creates a derivation that is named after its source. Without stages, it copies values that begin with a digit.
func (s site) derive(source, output string, stages ...api.Stage) {
	s.t.Helper()
	if stages == nil {
		stages = []api.Stage{brokertest.Commands(s.t, s.Broker)}
	}
	_, _, err := s.PutDerivation(s.t.Context(), source, api.DerivationSpec{Topic: source, Output: output, Stages: stages}, nil)
	s.must(err)
}

// script stores a module whose transform function has a body.
func (s site) script(name, body string) api.Stage {
	s.t.Helper()
	wasm, err := javascript.Module(name, []byte("export function transform(record, out) { "+body+" }"))
	s.must(err)
	return brokertest.Push(s.t, s.Broker, name, wasm)
}

func (s site) pause(name string, paused bool) {
	s.t.Helper()
	_, err := s.AlterDerivation(s.t.Context(), name, api.DerivationChange{Paused: &paused}, nil)
	s.must(err)
}

// chain fills the table from the topic "raw" through "clean", and joins the probes into "derived".
func (s site) chain(partitions int32) {
	brokertest.MakeTopic(s.t, s.Broker, "raw", partitions)
	brokertest.MakeTopic(s.t, s.Broker, "clean", partitions)
	brokertest.MakeTopic(s.t, s.Broker, "derived", 1)
	s.derive("raw", "clean")
	s.derive("clean", "rows")
	s.derive("probes", "derived", s.stage)
}

// awaitWait waits until the join reports a wait, and fails if it derives a record beyond the first ones meanwhile.
func (s site) awaitWait(derived int64, text string) {
	s.t.Helper()
	replicatest.Await(s.t, "the join reports: "+text, func() bool {
		d, err := s.Derivation(s.t.Context(), "probes")
		s.must(err)
		if len(d.Progress) == 1 && d.Progress[0].NextOffset > derived {
			s.t.Fatalf("the join did not wait: %+v", d.Progress)
		}
		return len(d.Progress) == 1 && d.Progress[0].Error == text
	})
}

func TestAJoinWaitsForAChainOfFillers(t *testing.T) {
	s := start(t, broker.Options{}, 2)
	s.chain(3)
	s.pause("raw", true)
	s.probe("a")
	brokertest.WantValues(t, brokertest.ReadN(t, s.Broker, "derived", 0, 1), missing) // a filler without lag delays nothing

	s.putAt("raw", 2, 1, "a", "1")
	s.probe("a")
	s.awaitWait(1, `waiting for derivation "raw" (paused), which fills table "rows"`)
	s.pause("clean", true)
	s.pause("raw", false)
	s.awaitWait(1, `waiting for derivation "clean" (paused), which fills table "rows"`)
	s.pause("clean", false)
	brokertest.WantValues(t, brokertest.ReadN(t, s.Broker, "derived", 0, 2), missing, "1")
	s.awaitWait(2, "")

	s.pause("raw", true)
	s.putAt("raw", 2, 2, "a", "2")
	s.probe("a")
	s.awaitWait(2, `waiting for derivation "raw" (paused), which fills table "rows"`)
	s.must(s.DeleteDerivation(t.Context(), "raw", nil))
	brokertest.WantValues(t, brokertest.ReadN(t, s.Broker, "derived", 0, 3), missing, "1", "1")
}

func TestAWaitingJoinFollowsAReplacedFiller(t *testing.T) {
	s := start(t, broker.Options{}, 1)
	s.chain(1)
	s.pause("raw", true)
	s.putAt("raw", 0, 1, "a", "1")
	s.probe("a")
	s.awaitWait(0, `waiting for derivation "raw" (paused), which fills table "rows"`)
	spec := api.DerivationSpec{Topic: "clean", Output: "rows", Stages: []api.Stage{brokertest.Commands(t, s.Broker)}}
	_, _, err := s.PutDerivation(t.Context(), "successor", spec, nil)
	s.must(err)
	s.pause("successor", true)
	s.must(s.DeleteDerivation(t.Context(), "clean", nil))
	s.pause("raw", false)
	s.awaitWait(0, `waiting for derivation "successor" (paused), which fills table "rows"`)
	s.pause("successor", false)
	brokertest.WantValues(t, brokertest.ReadN(t, s.Broker, "derived", 0, 1), "1")
}

func TestAWaitingJoinFollowsASuccessorThatOnlyNamesTheTable(t *testing.T) {
	s := start(t, broker.Options{}, 1)
	for _, name := range []string{"raw", "other", "rest", "derived"} {
		brokertest.MakeTopic(t, s.Broker, name, 1)
	}
	s.put("a", "0")
	s.derive("raw", "rows")
	s.derive("probes", "derived", s.stage)
	s.pause("raw", true)
	s.putAt("raw", 0, 1, "a", "1")
	s.probe("a")
	s.awaitWait(0, `waiting for derivation "raw" (paused), which fills table "rows"`)
	s.derive("other", "rest", s.script("router", `out.route('rows');`))
	s.pause("other", true)
	s.putAt("other", 0, 1, "a", "2")
	s.must(s.DeleteDerivation(t.Context(), "raw", nil))
	s.awaitWait(0, `waiting for derivation "other" (paused), which may fill table "rows"; list the routes of the stages that run your own modules`)
}

func TestAJoinWaitsForFillersOnOtherBrokers(t *testing.T) {
	t.Parallel()
	s := prepare(t, brokertest.NewTrio(t).Brokers[0], api.TopicSpec{Partitions: 3, Replication: 1})
	s.chain(3)
	var want []string
	for n, key := range strings.Split("0123456789", "") {
		s.putAt("raw", int32(n%3), 1, key, key)
		s.probe(key)
		want = append(want, key)
	}
	brokertest.WantValues(t, brokertest.ReadN(t, s.Broker, "derived", 0, len(want)), want...)
}

func TestAJoinWaitsForBothStepsOfARepartitionedFiller(t *testing.T) {
	t.Parallel()
	s := prepare(t, brokertest.NewTrio(t).Brokers[0], api.TopicSpec{Partitions: 3, Replication: 1})
	brokertest.MakeTopic(t, s.Broker, "raw", 3)
	brokertest.MakeTopic(t, s.Broker, "derived", 1)
	wasm, err := plugins.Module("unique")
	s.must(err)
	unique := brokertest.Push(t, s.Broker, "unique", wasm)
	unique.Config = []byte(`{"by":"value","within":"1d"}`)
	s.derive("raw", "rows", unique)
	s.derive("probes", "derived", s.stage)
	var want []string
	for n, key := range strings.Split("0123456789", "") {
		s.putAt("raw", int32(n%3), 1, key, key)
		s.probe(key)
		want = append(want, key)
	}
	brokertest.WantValues(t, brokertest.ReadN(t, s.Broker, "derived", 0, len(want)), want...)
}

func TestAJoinWaitsForARouteThatOnlyTheModuleKnows(t *testing.T) {
	s := start(t, broker.Options{}, 1)
	for _, name := range []string{"raw", "rest", "derived", wasmtest.CommandTopic} {
		brokertest.MakeTopic(t, s.Broker, name, 1)
	}
	s.derive("raw", "rest")
	s.derive(wasmtest.CommandTopic, "rows", brokertest.Push(t, s.Broker, "second-byte", wasmtest.Commands(1)))
	s.derive("probes", "derived", s.stage)
	s.putAt("raw", 0, 1, "a", "x1")
	brokertest.ReadN(t, s.Broker, "rows", 0, 1)
	graph, err := s.Broker.Broker.Flow(t.Context())
	s.must(err)
	route := api.FlowEdge{From: api.FlowNode{Kind: "derivation", Name: "raw"}, To: api.FlowNode{Kind: "topic", Name: wasmtest.CommandTopic}, Kind: "route"}
	if !slices.Contains(graph.Edges, route) {
		t.Errorf("the graph lacks the route: %+v", graph.Edges)
	}
	s.pause("raw", true)
	s.putAt("raw", 0, 2, "a", "x2")
	s.probe("a")
	s.awaitWait(0, `waiting for derivation "raw" (paused), which fills table "rows"`)
	s.pause("raw", false)
	brokertest.WantValues(t, brokertest.ReadN(t, s.Broker, "derived", 0, 1), "x2")
}

func TestAJoinWaitsForTheFirstRecordOfAComputedRoute(t *testing.T) {
	s := start(t, broker.Options{}, 1)
	for _, name := range []string{"raw", "rest", "derived", "unrelated", wasmtest.CommandTopic} {
		brokertest.MakeTopic(t, s.Broker, name, 1)
	}
	byKey := s.script("by-key", `out.emit({topic: record.key, key: "a"});`)
	s.derive("raw", "rest", byKey)
	s.derive("unrelated", "rest", byKey)
	s.derive(wasmtest.CommandTopic, "rows", brokertest.Push(t, s.Broker, "second-byte", wasmtest.Commands(1)))
	s.derive("probes", "derived", s.stage)
	s.pause("raw", true)
	s.putAt("raw", 0, 1, wasmtest.CommandTopic, "x1")
	s.probe("a")
	s.awaitWait(0, `waiting for derivation "raw" (paused), which may fill table "rows"; list the routes of the stages that run your own modules`)
	s.pause("unrelated", true)
	s.putAt("unrelated", 0, 1, "rest", "2") // it stops counting once the route is known
	s.pause("raw", false)
	brokertest.WantValues(t, brokertest.ReadN(t, s.Broker, "derived", 0, 1), "x1")
}

func TestAJoinWaitsForAModuleThatNamesAFilledTable(t *testing.T) {
	s := start(t, broker.Options{}, 1)
	for _, name := range []string{"script", "compiled", "unrelated", "rest", "derived", wasmtest.CommandTopic} {
		brokertest.MakeTopic(t, s.Broker, name, 1)
	}
	s.derive("script", "rest", s.script("router", `out.route('rows');`))
	s.derive("unrelated", "rest", s.script("filter", `if (record.json().rows) out.keep();`))
	s.derive("compiled", "rest")
	s.derive(wasmtest.CommandTopic, "rows", brokertest.Push(t, s.Broker, "second-byte", wasmtest.Commands(1)))
	s.putAt(wasmtest.CommandTopic, 0, 1, "a", "x0")
	s.derive("probes", "derived", s.stage)
	s.pause("unrelated", true)
	s.putAt("unrelated", 0, 1, "a", "{}")

	var want []string
	for n, name := range []string{"script", "compiled"} {
		want = append(want, fmt.Sprint("x", n+1))
		s.pause(name, true)
		s.putAt(name, 0, 1, "a", want[n])
		s.probe("a")
		s.awaitWait(int64(n), `waiting for derivation "`+name+`" (paused), which may fill table "rows"; list the routes of the stages that run your own modules`)
		s.pause(name, false)
		brokertest.WantValues(t, brokertest.ReadN(t, s.Broker, "derived", 0, n+1), want...)
	}
}

func TestAnUnforeseenRouteToATablePausesItsDerivation(t *testing.T) {
	s := start(t, broker.Options{}, 1)
	for _, name := range []string{"early", "declared", "rest", "other", "derived"} {
		brokertest.MakeTopic(t, s.Broker, name, 1)
	}
	brokertest.MakeTopic(t, s.Broker, "late", 4)
	byKey := s.script("by-key", `out.emit({topic: record.key, key: "a"});`)
	s.derive("early", "rest", byKey)
	s.derive("late", "rest", byKey)
	byKey.Routes = []string{"ro*"}
	s.derive("declared", "rest", byKey)
	s.put("a", "0")
	s.derive("probes", "derived", s.stage)
	s.putAt("early", 0, 1, "rows", "1") // the join has had no record
	brokertest.ReadN(t, s.Broker, "rows", 0, 2)
	s.probe("a")
	brokertest.WantValues(t, brokertest.ReadN(t, s.Broker, "derived", 0, 1), "1")
	s.putAt("declared", 0, 1, "rows", "2")
	brokertest.ReadN(t, s.Broker, "rows", 0, 3)
	s.putAt("late", 0, 1, "other", "x") // it fills no table
	brokertest.ReadN(t, s.Broker, "other", 0, 1)

	s.pause("late", true)
	for number := range int32(4) {
		s.putAt("late", number, 2, "rows", "3")
	}
	s.pause("late", false)
	replicatest.Await(t, "the router pauses", func() bool {
		d, err := s.Derivation(t.Context(), "late")
		return err == nil && strings.Contains(d.PauseReason, `readers of table "rows" have not waited`)
	})
	s.probe("a")
	s.awaitWait(1, `waiting for derivation "late" (paused), which fills table "rows"`)
	rows, _ := brokertest.FetchOne(t, s.Broker, "rows", 0)
	brokertest.WantValues(t, rows, "0", "1", "2")
	s.pause("late", false)
	brokertest.WantValues(t, brokertest.ReadN(t, s.Broker, "derived", 0, 2), "1", "3")
}

func TestAnOlderDerivationPausesOnlyForARouteThatItHasNotUsed(t *testing.T) {
	dir := t.TempDir()
	s := start(t, broker.Options{DataDir: dir}, 2)
	for _, name := range []string{"used", "unused", "rest", "derived"} {
		brokertest.MakeTopic(t, s.Broker, name, 2)
	}
	byKey := s.script("by-key", `out.emit({topic: record.key, key: "a"});`)
	s.derive("used", "rest", byKey)
	s.derive("unused", "rest", byKey)
	s.putAt("used", 1, 1, "rows", "1")
	replicatest.Await(t, "the row is stored", func() bool { return len(brokertest.ReadAll(t, s.Broker, "rows", 2)) == 1 })
	brokertest.CloseBroker(t, s.Broker)
	brokertest.EditStored(t, dir, func(image *metadata.Image) {
		for _, d := range image.Derivations() {
			d.Routed, d.RoutesNoted = nil, false
		}
	})
	s.Broker = brokertest.Start(t, broker.Options{DataDir: dir, TableCacheBytes: 32 << 20})
	s.derive("probes", "derived", s.stage)
	s.probe("a")
	s.putAt("used", 0, 2, "rows", "2") // the route was used by the task of the other partition
	replicatest.Await(t, "the second row is stored", func() bool { return len(brokertest.ReadAll(t, s.Broker, "rows", 2)) == 2 })
	s.putAt("unused", 0, 3, "rows", "3")
	replicatest.Await(t, "the router pauses", func() bool {
		d, err := s.Derivation(t.Context(), "unused")
		return err == nil && strings.Contains(d.PauseReason, `readers of table "rows" have not waited`)
	})
}

func TestAnUpdateThatRemovesARouteDoesNotPause(t *testing.T) {
	s := start(t, broker.Options{}, 1)
	for _, name := range []string{"raw", "rest", "derived"} {
		brokertest.MakeTopic(t, s.Broker, name, 1)
	}
	router := s.script("by-key", `out.emit({topic: record.key, key: "a"});`)
	router.Routes = []string{"rows"}
	s.derive("raw", "rest", router)
	s.derive("probes", "derived", s.stage)
	s.putAt("raw", 0, 1, "rows", "1")
	s.probe("a")
	brokertest.WantValues(t, brokertest.ReadN(t, s.Broker, "derived", 0, 1), "1")
	s.derive("raw", "rest", s.script("keep", `out.keep();`))
	s.putAt("raw", 0, 2, "a", "2")
	brokertest.WantValues(t, brokertest.ReadN(t, s.Broker, "rest", 0, 1), "2")
}

// With ACLs, a stage's routes are all topics that its author may write.
func TestAJoinDoesNotWaitForARouteThatIsOnlyPermitted(t *testing.T) {
	s := start(t, broker.Options{}, 1)
	for _, name := range []string{"custom", "built-in", "rest", "derived"} {
		brokertest.MakeTopic(t, s.Broker, name, 1)
	}
	wasm, err := plugins.Module("redact")
	s.must(err)
	custom, builtin := brokertest.Commands(t, s.Broker), brokertest.Push(t, s.Broker, "renamed", wasm)
	custom.Routes, builtin.Config = []string{"r*"}, []byte(`{"remove":["rows"]}`)
	s.derive("custom", "rest", custom)
	s.derive("built-in", "rest", builtin)
	s.derive("probes", "derived", s.stage)
	s.pause("built-in", true)
	s.putAt("built-in", 0, 1, "b", "{}")
	s.probe("a")
	brokertest.WantValues(t, brokertest.ReadN(t, s.Broker, "derived", 0, 1), missing)

	s.put("a", "1")
	s.pause("custom", true)
	s.putAt("custom", 0, 1, "b", "2")
	s.probe("a")
	brokertest.WantValues(t, brokertest.ReadN(t, s.Broker, "derived", 0, 2), missing, "1")
}

func TestAJoinThatFillsItsOwnTableDoesNotWaitForItself(t *testing.T) {
	s := start(t, broker.Options{}, 1)
	brokertest.MakeTopic(t, s.Broker, "derived", 1)
	s.derive("probes", "derived", s.stage)
	s.derive("derived", "rows", s.stage)
	s.putAt("probes", 0, 1, "a", "1", "b", "2")
	brokertest.WantValues(t, brokertest.ReadN(t, s.Broker, "rows", 0, 2), "1", "2")
}

func TestPipelinesAndViewsFailClosedBehindAFiller(t *testing.T) {
	if testing.Short() {
		t.Skip("waits until a request gives up")
	}
	s := start(t, broker.Options{}, 1)
	brokertest.MakeTopic(t, s.Broker, "raw", 1)
	s.derive("raw", "rows")
	s.view()
	s.must(s.setPipeline(s.stage))
	s.probe("a")
	s.await(missing)

	s.pause("raw", true)
	s.putAt("raw", 0, 1, "a", "1")
	_, err := s.ProduceRecords(t.Context(), "probes", records(0, 1, "a", missing))
	if wantError(t, err, errcode.TableUnavailable, "paused or behind"); err != nil && strings.Contains(err.Error(), "raw") {
		t.Errorf("the error for a producer names the filler: %v", err)
	}
	s.awaitTable("the table names its filler", func(table *api.Table) bool {
		return table.State == api.TableStale && strings.Contains(table.Error, `derivation "raw" (paused)`)
	})
	if got, err := brokertest.FetchOne(t, s.Broker, "joined", 0); err == nil || err.Code != errcode.TableUnavailable {
		t.Errorf("the view shows %q, %v", got, err)
	}
	s.pause("raw", false)
	s.probe("a")
	brokertest.Await(t, s.Broker, "probes", 0, missing, "1")
	s.await("1", "1")
}

// The old record of the key is behind a backlog, and the new one is alone in the added partition.
func TestAFillerKeepsTheOrderOfAKeyAcrossAddedPartitions(t *testing.T) {
	s := start(t, broker.Options{}, 1)
	brokertest.MakeTopic(t, s.Broker, "raw", 1)
	brokertest.MakeTopic(t, s.Broker, "derived", 1)
	for range 8 {
		s.putAt("raw", 0, 1, "dropped", strings.Repeat("d", 600<<10))
	}
	s.putAt("raw", 0, 1, "a", "1")
	for _, value := range []string{"2", "3"} {
		grown, err := s.AlterTopic(t.Context(), "raw", api.TopicChange{Partitions: int32(value[0] - '0')})
		s.must(err)
		s.putAt("raw", grown.Partitions-1, 1, "a", value)
	}
	s.derive("raw", "rows")
	brokertest.WantValues(t, brokertest.ReadN(t, s.Broker, "rows", 0, 3), "1", "2", "3")
}

// Each broker leads two partitions, as many as the topic had after its first addition.
func TestAFillerCrossesSeveralAdditionsOnThreeBrokers(t *testing.T) {
	t.Parallel()
	s := prepare(t, brokertest.NewTrio(t).Brokers[0], api.TopicSpec{Partitions: 1, Replication: 1})
	_, err := s.CreateTopic(t.Context(), api.TopicSpec{Name: "raw", Partitions: 1, Replication: 1})
	s.must(err)
	s.putAt("raw", 0, 1, "a", "1")
	for _, partitions := range []int32{2, 6} {
		_, err := s.AlterTopic(t.Context(), "raw", api.TopicChange{Partitions: partitions})
		s.must(err)
	}
	s.derive("raw", "rows")
	brokertest.ReadN(t, s.Broker, "rows", 0, 1)
	for number := range int32(6) {
		s.putAt("raw", number, 1, "a", "2")
	}
	brokertest.WantValues(t, brokertest.ReadN(t, s.Broker, "rows", 0, 7), "1", "2", "2", "2", "2", "2", "2")
}

func TestAKeyStaysInOnePartitionWhenTheSourceGrowsToTheOutputsSize(t *testing.T) {
	s := start(t, broker.Options{}, 1)
	brokertest.MakeTopic(t, s.Broker, "raw", 1)
	brokertest.MakeTopic(t, s.Broker, "wide", 2)
	const key = "d" // of partition 1 of 2
	s.putAt("raw", 0, 1, key, "1")
	_, err := s.AlterTopic(t.Context(), "raw", api.TopicChange{Partitions: 2})
	s.must(err)
	s.putAt("raw", 1, 1, key, "2")
	s.derive("raw", "wide")
	brokertest.WantValues(t, brokertest.ReadN(t, s.Broker, "wide", 1, 2), "1", "2")
}
