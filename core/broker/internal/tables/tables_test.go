package tables_test

import (
	"context"
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/recordtest"
	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

const (
	tombstone = "(tombstone)"
	missing   = "missing" // the value of each probe, which the stage keeps if it finds no row
)

// site is a broker with the table "rows", the topic "probes" and a stage that replaces a value by the row of its key.
type site struct {
	*brokertest.Broker
	t     *testing.T
	stage api.Stage
}

func start(t *testing.T, o broker.Options, partitions int32) site {
	t.Parallel()
	o.TableCacheBytes = 32 << 20
	return prepare(t, brokertest.Start(t, o), api.TopicSpec{Partitions: partitions})
}

func prepare(t *testing.T, b *brokertest.Broker, table api.TopicSpec) site {
	s := site{Broker: b, t: t}
	table.Name, table.Config = "rows", map[string]string{"cleanup.policy": "compact"}
	if int(table.Partitions) == len(b.Parts.Meta.Image().Brokers()) && table.Replication > 0 {
		s.must(brokertest.Spread(t.Context(), b, table))
	} else {
		_, err := s.CreateTopic(t.Context(), table)
		s.must(err)
	}
	brokertest.MakeTopic(t, b, "probes", 1)
	s.stage = brokertest.Push(t, b, "lookup", wasmtest.Lookup("rows"))
	s.stage.Config = json.RawMessage(`{"table":"rows"}`)
	return s
}

func (s site) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// records makes one record of each key and value.
func records(partition int32, timestamp int64, pairs ...string) (all []broker.InputRecord) {
	for pair := range slices.Chunk(pairs, 2) {
		r := record.Record{Key: []byte(pair[0]), Timestamp: timestamp}
		if pair[1] != tombstone {
			r.Value = []byte(pair[1])
		}
		all = append(all, broker.InputRecord{Record: r, Partition: partition})
	}
	return all
}

func (s site) putAt(topic string, partition int32, timestamp int64, pairs ...string) {
	s.t.Helper()
	var err error
	replicatest.Await(s.t, "the partition takes the records", func() bool {
		_, err = s.ProduceRecords(s.t.Context(), topic, records(partition, timestamp, pairs...))
		return err == nil || !errcode.From(err).Retriable()
	})
	s.must(err)
}

func (s site) put(pairs ...string) { s.t.Helper(); s.putAt("rows", 0, 1, pairs...) }

func (s site) probe(keys ...string) {
	s.t.Helper()
	for _, key := range keys {
		s.putAt("probes", 0, 1, key, missing)
	}
}

// view shows the rows of the probes.
func (s site) view() {
	s.t.Helper()
	_, _, err := s.PutView(s.t.Context(), "joined", api.ViewSpec{Topic: "probes", Stages: []api.Stage{s.stage}}, nil)
	s.must(err)
}

func (s site) await(want ...string) {
	s.t.Helper()
	replicatest.Await(s.t, "the view shows "+strings.Join(want, ", "), func() bool {
		got, _ := brokertest.FetchOne(s.t, s.Broker, "joined", 0)
		return slices.Equal(got, want)
	})
}

func (s site) awaitTable(what string, done func(*api.Table) bool) (table *api.Table) {
	s.t.Helper()
	replicatest.Await(s.t, what, func() bool {
		var err error
		table, err = s.Broker.Broker.Table(s.t.Context(), "rows")
		return err == nil && done(table)
	})
	return table
}

func (s site) setPipeline(stages ...api.Stage) error {
	_, _, err := s.SetPipeline(s.t.Context(), "probes", api.PipelineSpec{Stages: stages}, nil)
	return err
}

func wantError(t *testing.T, err error, code errcode.Code, text string) {
	t.Helper()
	if !errcode.Is(err, code) || !strings.Contains(err.Error(), text) {
		t.Errorf("got %v, want %v with %q", err, code, text)
	}
}

func TestEveryPlaceSeesTheRowsThatExistWhenItIsSet(t *testing.T) {
	s := start(t, broker.Options{}, 3)
	s.probe("a", "b", "c", "d")
	s.putAt("rows", 2, 1, "a", "old", "a", "1", "c", "gone", "c", tombstone, "d", "")
	s.view()
	brokertest.Await(t, s.Broker, "joined", 0, "1", missing, missing, "")

	s.putAt("rows", 1, 1, "b", "2")
	brokertest.MakeTopic(t, s.Broker, "derived", 1)
	_, _, err := s.PutDerivation(t.Context(), "d", api.DerivationSpec{Topic: "probes", Output: "derived", Stages: []api.Stage{s.stage}}, nil)
	s.must(err)
	brokertest.WantValues(t, brokertest.ReadN(t, s.Broker, "derived", 0, 4), "1", "2", missing, "")

	s.put("e", "3")
	tried, err := s.DryRun(t.Context(), "lookup", 0, broker.DryRunRequest{Config: s.stage.Config, Records: []record.Record{{Key: []byte("e")}}})
	s.must(err)
	brokertest.WantValues(t, []string{string(tried.Verdicts[0].Outputs[0].Value)}, "3")

	s.putAt("rows", 2, 1, "c", "4")
	resp, err := s.Fetch(t.Context(), broker.FetchRequest{Partitions: []broker.FetchPartition{{Topic: "probes", Stages: []api.Stage{s.stage}}}})
	s.must(err)
	brokertest.WantValues(t, recordtest.ValuesOf(t, resp.Partitions[0].Batches), "1", "2", "4", "")
	resp.Release()

	s.must(s.setPipeline(s.stage))
	s.probe("e")
	brokertest.Await(t, s.Broker, "probes", 0, missing, missing, missing, missing, "3")
	table := s.awaitTable("the table is ready", func(table *api.Table) bool { return table.State == api.TableReady })
	if table.Keys != 5 || table.Bytes != 9 || table.Hits < 10 || table.Misses < 3 || len(table.UsedBy) != 3 {
		t.Errorf("%+v", table)
	}
}

// The repeated reads fill the cache of the view, whose entries last longer than this test.
func TestAViewFollowsChanges(t *testing.T) {
	s := start(t, broker.Options{}, 1)
	s.probe("a")
	s.view()
	for _, value := range []string{"1", strings.Repeat("large", 20_000), "2", tombstone} {
		s.put("a", value)
		// A dry run waits for the copy.
		_, err := s.DryRun(t.Context(), "lookup", 0, broker.DryRunRequest{Config: s.stage.Config, Records: []record.Record{{Key: []byte("a")}}})
		s.must(err)
		for range 3 {
			brokertest.Await(t, s.Broker, "joined", 0, strings.Replace(value, tombstone, missing, 1))
		}
	}
}

func TestOnlyCommittedRowsCount(t *testing.T) {
	s := start(t, broker.Options{}, 1)
	s.probe("aborted", "committed")
	s.view()
	txn, err := s.InitTransactions(t.Context(), "writer", api.TransactionInit{})
	s.must(err)
	_, err = s.ProduceRecordsIn(t.Context(), txn, "rows", records(0, 1, "aborted", "1"))
	s.must(err)
	txn, err = s.AbortTransaction(t.Context(), "writer", txn)
	s.must(err)
	_, err = s.ProduceRecordsIn(t.Context(), txn, "rows", records(0, 1, "committed", "2"))
	s.must(err)
	brokertest.Await(t, s.Broker, "joined", 0, missing, missing)
	_, err = s.CommitTransaction(t.Context(), "writer", txn, "", nil)
	s.must(err)
	s.await(missing, "2")
}

func TestASyncWaitsForRowsBehindAnOpenTransaction(t *testing.T) {
	s := start(t, broker.Options{}, 1)
	s.view()
	view := s.Parts.Catalog.Table().Views.Get("joined").Read
	s.must(view.SyncTables(t.Context()))
	txn, err := s.InitTransactions(t.Context(), "writer", api.TransactionInit{})
	s.must(err)
	_, err = s.ProduceRecordsIn(t.Context(), txn, "rows", records(0, 1, "open", "1"))
	s.must(err)
	s.put("committed", "2")
	brief, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	wantError(t, view.SyncTables(brief), errcode.TableUnavailable, "rows")
	_, err = s.AbortTransaction(t.Context(), "writer", txn)
	s.must(err)
	s.must(view.SyncTables(t.Context()))
}

func TestAddedPartitionsPurgeAndRestart(t *testing.T) {
	o := broker.Options{DataDir: t.TempDir()}
	s := start(t, o, 1)
	s.probe("purged", "moved", "deleted", "late")
	s.putAt("rows", 0, 10, "purged", "1", "moved", "1", "deleted", "1", "late", "1")
	s.view()
	s.await("1", "1", "1", "1")
	// Only links and earlier releases add partitions to a table that holds rows.
	_, err := s.Parts.Changes.Serve(t.Context(), metadata.AlterTopic{Name: "rows", Partitions: 2, Ends: []int64{4}}, "rows")
	s.must(err)
	if split := brokertest.BrokersOf(t, s.Broker, func([]api.Broker) bool { return true })[0].SplitTopics; len(split) != 1 || split[0] != "rows" {
		t.Errorf("the split topics are %q", split)
	}
	s.putAt("rows", 1, 5, "late", "backdated")
	s.putAt("rows", 1, 20, "moved", "2", "deleted", tombstone)
	s.await("1", "2", missing, "backdated")
	_, err = s.DeleteRecords(t.Context(), "rows", 0, 1)
	s.must(err)
	counted := func(table *api.Table) bool { return table.Keys == 2 && table.Copies[0].Conflicts == 3 }
	s.await(missing, "2", missing, "backdated")
	s.awaitTable("the purged row is swept", counted)

	brokertest.CloseBroker(t, s.Broker)
	s.Broker = brokertest.Start(t, o)
	s.await(missing, "2", missing, "backdated")
	s.awaitTable("the new copy is the same", counted)
}

func TestATableOverItsQuotaLosesNoRecord(t *testing.T) {
	s := start(t, broker.Options{MaxTableBytes: 100}, 1)
	brokertest.MakeTopic(t, s.Broker, "derived", 1)
	s.probe("a")
	s.put("a", "1", "large", strings.Repeat("x", 100))
	s.stage.OnError = api.OnErrorDrop
	s.view()
	s.must(s.setPipeline(s.stage))
	_, _, err := s.PutDerivation(t.Context(), "d", api.DerivationSpec{Topic: "probes", Output: "derived", Stages: []api.Stage{s.stage}}, nil)
	s.must(err)
	s.awaitTable("the table is over its quota", func(table *api.Table) bool { return table.State == api.TableOverQuota })

	_, err = s.ProduceRecords(t.Context(), "probes", records(0, 1, "a", missing))
	wantError(t, err, errcode.TableUnavailable, "--max-table-bytes")
	_, failure := brokertest.FetchOne(t, s.Broker, "joined", 0)
	if failure == nil || failure.Code != errcode.TableUnavailable || !failure.Retriable() {
		t.Errorf("the view returns %v", failure)
	}
	s.put("large", tombstone)
	brokertest.WantValues(t, brokertest.ReadN(t, s.Broker, "derived", 0, 1), "1")
	s.await("1")
	if p, err := s.Pipeline(t.Context(), "probes"); err != nil || len(p.Failures) > 0 {
		t.Errorf("%+v, %v", p, err)
	}
}

func TestATableMustExistAndStayCompacted(t *testing.T) {
	s := start(t, broker.Options{}, 1)
	other := s.stage
	for name, problem := range map[string]string{"nothing": "does not exist", "probes": "not compacted", "__transactions": "internal"} {
		other.Config = json.RawMessage(`{"table":"` + name + `"}`)
		wantError(t, s.setPipeline(other), errcode.InvalidPipeline, problem)
	}
	other.Tables = []string{"rows"}
	wantError(t, s.setPipeline(other), errcode.InvalidPipeline, "its config names table")

	_, _, err := s.SetPipeline(t.Context(), "probes", api.PipelineSpec{Candidate: &api.CandidateSpec{Stages: []api.Stage{s.stage}}}, nil)
	s.must(err)
	wantError(t, s.DeleteTopic(t.Context(), "rows"), errcode.TopicInUse, "candidate")
	s.must(s.setPipeline(s.stage))
	for _, policy := range []*string{nil, new("delete")} {
		_, err := s.AlterTopic(t.Context(), "rows", api.TopicChange{Config: map[string]*string{"cleanup.policy": policy}})
		wantError(t, err, errcode.TopicInUse, "must stay compacted")
	}
	s.must(s.DeletePipeline(t.Context(), "probes", nil))
	s.put("a", "of the deleted topic")
	s.must(s.DeleteTopic(t.Context(), "rows"))
	_, _, err = s.RollbackPipeline(t.Context(), "probes", 0, nil)
	wantError(t, err, errcode.InvalidPipeline, "does not exist")

	_, err = s.CreateTopic(t.Context(), api.TopicSpec{Name: "rows", Config: map[string]string{"cleanup.policy": "compact"}})
	s.must(err)
	_, _, err = s.RollbackPipeline(t.Context(), "probes", 0, nil)
	s.must(err)
	s.probe("a")
	brokertest.Await(t, s.Broker, "probes", 0, missing)
}

func (s site) rejection(key, value string) string {
	s.t.Helper()
	result, err := s.ProduceRecords(s.t.Context(), "probes", records(0, 1, key, value))
	s.must(err)
	if len(result.Rejected) == 0 {
		return ""
	}
	return result.Rejected[0].Message
}

func TestAStageReadsOnlyItsTables(t *testing.T) {
	s := start(t, broker.Options{}, 1)
	_, err := s.CreateTopic(t.Context(), api.TopicSpec{Name: "other", Config: map[string]string{"cleanup.policy": "compact"}})
	s.must(err)
	s.put("a", "1", "damaged", "\x00\x00\x00\x00\x09?")
	for problem, stage := range map[string]api.Stage{
		"has no tables":      {Module: "lookup"},
		"may not read table": {Module: "lookup", Tables: []string{"other"}},
		"schema id 9":        s.stage,
	} {
		s.must(s.setPipeline(stage))
		if got := s.rejection("damaged", missing); !strings.Contains(got, problem) {
			t.Errorf("got %q, want %q", got, problem)
		}
	}
}

func TestRoutesOfAWritePipelineDoNotDependOnTables(t *testing.T) {
	s := start(t, broker.Options{}, 1)
	brokertest.MakeTopic(t, s.Broker, wasmtest.CommandTopic, 3)
	commands := brokertest.Commands(t, s.Broker)
	letters := commands
	letters.OnError, letters.DeadLetterTopic = api.OnErrorDeadLetter, wasmtest.CommandTopic
	wantError(t, s.setPipeline(s.stage, letters), errcode.InvalidPipeline, "dead letters")

	s.must(s.setPipeline(s.stage, commands))
	if got := s.rejection("a", "x: route"); !strings.Contains(got, "route differently") {
		t.Errorf("a route after the table: %q", got)
	}
	s.must(s.setPipeline(letters, s.stage))
	if got := s.rejection("a", "c: copy"); !strings.Contains(got, "route differently") {
		t.Errorf("a copy before the table: %q", got)
	}
	brokertest.WantValues(t, brokertest.ReadAll(t, s.Broker, wasmtest.CommandTopic, 3))
	brokertest.WantValues(t, []string{s.rejection("a", "x: route"), s.rejection("a", "r: reject")}, "", "")
	brokertest.WantValues(t, slices.Sorted(slices.Values(brokertest.ReadAll(t, s.Broker, wasmtest.CommandTopic, 3))), "r: reject", "x: route")
}

func TestRemotePartitionsAndALostBroker(t *testing.T) {
	if testing.Short() {
		t.Skip("waits until a copy is stale")
	}
	t.Parallel()
	c := brokertest.NewTrio(t)
	s := prepare(t, c.Brokers[0], api.TopicSpec{Partitions: 3, Replication: 1})
	s.probe("0", "1", "2")
	s.view()
	for number, key := range []string{"0", "1", "2"} {
		s.putAt("rows", int32(number), 1, key, "row "+key)
	}
	s.awaitTable("every broker has all rows", func(table *api.Table) bool {
		return len(table.Copies) == 3 && !slices.ContainsFunc(table.Copies, func(c api.TableCopy) bool { return c.Keys != 3 })
	})
	s.await("row 0", "row 1", "row 2")

	brokertest.CloseBroker(t, c.Brokers[2])
	replicatest.Await(t, "the view refuses the stale copy", func() bool {
		got, err := brokertest.FetchOne(t, s.Broker, "joined", 0)
		if slices.Contains(got, missing) {
			t.Fatalf("the view shows %q", got)
		}
		return err != nil && err.Code == errcode.TableUnavailable
	})
	s.awaitTable("the table is stale", func(table *api.Table) bool {
		return table.State == api.TableStale && table.Copies[2].State == api.TableUnknown
	})
	c.Reopen(2)
	s.putAt("rows", 2, 1, "2", tombstone)
	s.await("row 0", "row 1", missing)
}
