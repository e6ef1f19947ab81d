//go:build unix

package iceberg

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/recordtest"
	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
	"github.com/wasmill/wasmill/tests/launch"
)

const (
	topic, subject, sink, storeSecret = "events", "events-value", "export", "store-key"

	noon, noonText = 1_709_208_000_000, "2024-02-29T12:00:00Z" // the timestamp of most records
)

// fixture is one test's broker, sink and table.
type fixture struct {
	*lake
	t         *testing.T
	namespace string
	spec      api.SinkSpec // that put stores
	broker    *harness.Broker
	client    *client.Client
	withSpark bool // read also asks Spark
}

func newFixture(t *testing.T, l *lake, name string) *fixture {
	f, storage := &fixture{lake: l, t: t, namespace: strings.ToLower(name)}, launch.IcebergStorage(l.store.Address())
	f.spec = api.SinkSpec{Topic: topic, Iceberg: &api.IcebergDestination{
		Catalog: l.catalog.URL, Table: f.table(), CommitIntervalMS: 100,
		Storage: &api.IcebergStorage{
			Endpoint: storage["s3.endpoint"], Region: storage["s3.region"], AccessKeyID: storage["s3.access-key-id"],
			SecretKeySecret: storeSecret,
		},
	}}
	return f
}

func (f *fixture) table() string { return f.namespace + ".events" }

func (f *fixture) tableURL() string {
	return f.catalog.URL + "/v1/namespaces/" + f.namespace + "/tables/events"
}

// run starts a broker that may connect to loopback addresses, unless the options have another allow list.
func (f *fixture) run(o harness.Options) {
	f.t.Helper()
	if !slices.Contains(o.Args, "--allow-outbound") {
		o.Args = append(o.Args, "--allow-outbound", "127.0.0.1")
	}
	f.broker = harness.Start(f.t, o)
	f.client = f.broker.Client(f.t)
}

// start starts a broker with the store's secret and a topic of one partition.
func (f *fixture) start(o harness.Options) {
	f.t.Helper()
	f.run(o)
	f.storeSecret()
	f.createTopic(topic, 1, nil)
}

func (f *fixture) storeSecret() {
	f.t.Helper()
	f.secret(storeSecret, launch.IcebergStorage("")["s3.secret-access-key"])
}

func (f *fixture) secret(name, value string) {
	f.t.Helper()
	must(client.NewSecurity(f.client).PutSecret(deadline(f.t), name, value))(f.t)
}

func (f *fixture) createTopic(name string, partitions int32, settings map[string]string) {
	f.t.Helper()
	config := map[string]string{"retention.ms": "-1"}
	maps.Copy(config, settings)
	harness.CreateTopic(f.t, f.client, client.TopicSpec{Name: name, Partitions: partitions, Config: config})
}

// register adds a version to the subject, and returns the prefix of its values in Confluent's wire format.
func (f *fixture) register(kind, schema string) string {
	f.t.Helper()
	var registered struct{ ID byte }
	body := must(json.Marshal(map[string]string{"schemaType": kind, "schema": schema}))(f.t)
	call(f.t, http.MethodPost, f.broker.URL+"/subjects/"+subject+"/versions", string(body), &registered)
	prefix := []byte{0, 0, 0, 0, registered.ID}
	if kind == "PROTOBUF" {
		prefix = append(prefix, 0) // the first message of the file
	}
	return string(prefix)
}

func (f *fixture) produce(partition int32, records ...record.Record) {
	f.t.Helper()
	batch := recordtest.Build(f.t, record.BuilderOptions{}, records...)
	check(f.t, must(f.client.ProduceBatches(deadline(f.t), topic, partition, batch))(f.t).Err())
}

// write appends values to partition 0.
func (f *fixture) write(values ...string) {
	f.t.Helper()
	f.produce(0, recordtest.At(noon, recordtest.Values(values...))...)
}

// fetch returns all records of a partition.
func (f *fixture) fetch(name string, partition int32) (records []recordtest.Stored) {
	f.t.Helper()
	for offset := int64(0); ; {
		request := client.PartitionFetch{Topic: name, Partition: partition, Offset: fmt.Sprint(offset)}
		p := must(f.client.FetchPartition(deadline(f.t), request))(f.t).Partitions[0]
		records, offset = append(records, recordtest.Read(f.t, p.Batches)...), p.NextOffset
		if offset >= p.HighWatermark && !p.Provisional {
			return records
		}
	}
}

func (f *fixture) sinks() client.Connectors[api.SinkSpec, api.SinkStatus] {
	return f.client.Sinks()
}

func (f *fixture) put() {
	f.t.Helper()
	must(f.sinks().Put(deadline(f.t), sink, f.spec))(f.t)
}

func (f *fixture) resume() {
	f.t.Helper()
	must(f.sinks().Resume(deadline(f.t), sink))(f.t)
}

// await waits for a condition. A sink that halts without meeting it fails the test.
func (f *fixture) await(what string, done func(*api.Sink) bool) (s *api.Sink) {
	f.t.Helper()
	harness.Eventually(f.t, patience, func(context.Context) (err error) {
		if s, err = f.sinks().Describe(f.t.Context(), sink); err != nil || done(s) {
			return err
		}
		err = fmt.Errorf("the sink never %s; it is %s (%s): %+v", what, s.State, s.LastError, s.Status)
		if s.State == api.ConnectorHalted {
			f.t.Fatal(err)
		}
		return err
	})
	return s
}

// awaitEnd waits until the sum of the partitions' positions is at least an offset.
func (f *fixture) awaitEnd(end int64) *api.Sink {
	f.t.Helper()
	return f.await(fmt.Sprint("reaches offset ", end), func(s *api.Sink) bool {
		var sum int64
		for _, p := range s.Status.Partitions {
			sum += p.NextOffset
		}
		return sum >= end
	})
}

// awaitError waits until the sink is failing or halted for a reason that contains a text. A failing sink must report the
// reason for a partition too.
func (f *fixture) awaitError(text string) *api.Sink {
	f.t.Helper()
	affected := func(p api.SinkPartition) bool { return p.Error != "" && strings.Contains(p.Error, text) }
	return f.await("reports "+text, func(s *api.Sink) bool {
		failing := s.State == api.ConnectorFailing && s.Status != nil && slices.ContainsFunc(s.Status.Partitions, affected)
		return (failing || s.State == api.ConnectorHalted) && strings.Contains(s.LastError, text)
	})
}

func (f *fixture) awaitHalt(text string) {
	f.t.Helper()
	f.await("halts for "+text, func(s *api.Sink) bool {
		return s.State == api.ConnectorHalted && strings.Contains(s.LastError, text)
	})
}

// scan is what the readers find in the table. Binary values are strings that begin with "b:".
type scan struct {
	Rows       map[string][]map[string]any // by reader
	Columns    map[string]string           // the types
	Partitions []string                    // of the files that PyIceberg did not prune
}

func (f *fixture) read(where string) (s scan) {
	f.t.Helper()
	check(f.t, f.script.Call(&s, "read", f.table(), where))
	if f.withSpark {
		var rows []map[string]any
		check(f.t, must(f.spark())(f.t).Call(&rows, "read", f.table(), where))
		s.Rows["Spark"] = rows
	}
	return s
}

// The columns that comparisons of values omit.
var envelope = []string{
	"key", "headers", "timestamp", "partition", "wasmill_key", "wasmill_headers", "wasmill_timestamp", "wasmill_partition",
}

// compare reports how each reader's rows differ from JSON objects, in any order. The objects omit null columns and the
// ignored ones, and have wasmill_extra as an object.
func (s scan) compare(t *testing.T, ignored, want []string) (err error) {
	t.Helper()
	err = unless(len(s.Rows) >= 2, "only %d programs have read the table", len(s.Rows))
	for _, reader := range slices.Sorted(maps.Keys(s.Rows)) {
		surplus := map[string]int{}
		for _, row := range want {
			surplus[string(must(json.Marshal(parse(t, row)))(t))]--
		}
		for _, row := range s.Rows[reader] {
			row = maps.Clone(row)
			maps.DeleteFunc(row, func(column string, v any) bool { return v == nil || slices.Contains(ignored, column) })
			if extra, ok := row["wasmill_extra"].(string); ok {
				row["wasmill_extra"] = parse(t, extra)
			}
			surplus[string(must(json.Marshal(row))(t))]++
		}
		var lines []string
		for _, row := range slices.Sorted(maps.Keys(surplus)) {
			if n := surplus[row]; n != 0 {
				lines = append(lines, fmt.Sprintf("%+d %s", n, row))
			}
		}
		err = errors.Join(err, unless(lines == nil, "%s reads %d rows, want %d; %d differ:\n%s",
			reader, len(s.Rows[reader]), len(want), len(lines), strings.Join(lines[:min(12, len(lines))], "\n")))
	}
	return err
}

func parse(t *testing.T, text string) (v any) {
	t.Helper()
	decoder := json.NewDecoder(strings.NewReader(text))
	decoder.UseNumber()
	check(t, decoder.Decode(&v))
	return v
}

// expect checks the offsets and values of all rows.
func (f *fixture) expect(rows ...string) scan {
	f.t.Helper()
	s := f.read("true")
	check(f.t, s.compare(f.t, envelope, rows))
	return s
}

// expectRaw checks all rows of a table with raw columns, whose offsets count from 0.
func (f *fixture) expectRaw(values ...string) {
	f.t.Helper()
	f.expect(rawRows(0, values...)...)
}

func rawRows(offset int, values ...string) (rows []string) {
	for i, v := range values {
		rows = append(rows, fmt.Sprintf(`{"offset": %d, "value": "b:%s"}`, offset+i, v))
	}
	return rows
}

// expectColumns checks the columns that come from schemas, given as "NAME TYPE".
func (s scan) expectColumns(t *testing.T, want ...string) {
	t.Helper()
	var got []string
	for name, kind := range s.Columns {
		if !strings.HasPrefix(name, "wasmill_") {
			got = append(got, name+" "+kind)
		}
	}
	slices.Sort(got)
	if slices.Sort(want); !slices.Equal(got, want) {
		t.Errorf("the columns are\n%q, want\n%q", got, want)
	}
}

// update changes the table's metadata.
func (f *fixture) update(update string) {
	f.t.Helper()
	call(f.t, http.MethodPost, f.tableURL(), `{"requirements": [], "updates": [`+update+`]}`, nil)
}

type tableMetadata struct {
	Properties map[string]string
	Snapshot   int64 `json:"current-snapshot-id"`
	Snapshots  []struct {
		Sequence int `json:"sequence-number"`
	}
}

func (f *fixture) metadata() tableMetadata {
	f.t.Helper()
	var loaded struct{ Metadata tableMetadata }
	call(f.t, http.MethodGet, f.tableURL(), "", &loaded)
	return loaded.Metadata
}

// files returns the locations of all objects below the table, committed or not.
func (f *fixture) files() (locations []string) {
	f.t.Helper()
	for key := range must(f.store.Objects(deadline(f.t), "warehouse/"+f.namespace+"/"))(f.t) {
		locations = append(locations, "s3://"+launch.Bucket+"/"+key)
	}
	return locations
}
