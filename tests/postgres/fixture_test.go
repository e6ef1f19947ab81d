//go:build linux

// Package postgres tests the PostgreSQL sink with a real server. make postgres-test installs one and runs the tests.
package postgres

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/recordtest"
	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
)

func TestMain(m *testing.M) { os.Exit(harness.Main(m, os.Stderr)) }

const patience = 90 * time.Second // only a hang reaches it

const noon = 1_709_208_000_000 // 2024-02-29T12:00:00Z

func TestPostgres(t *testing.T) {
	s := startServer(t)
	for name, test := range map[string]func(*fixture){
		"Tables": testTables, "Schemas": testSchemas, "Flow": testFlow, "Halt": testHalt, "ForeignKey": testForeignKey,
		"Access": testAccess, "BrokerSettings": testBrokerSettings, "TLS": testTLS, "Recreation": testRecreation,
		"Restore": testRestore, "OtherCopy": testOtherCopy, "MovedKeys": testMovedKeys, "Fence": testFence, "Purge": testPurge,
		"ManyPartitions": testManyPartitions, "LargeRecords": testLargeRecords, "View": testView,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(newFixture(t, s, strings.ToLower(name)))
		})
	}
}

// fixture is one test's broker and database. A topic, its sink and its table have the same name.
type fixture struct {
	*server
	t        testing.TB
	database string
	broker   *harness.Broker
	client   *client.Client
}

func newFixture(t testing.TB, s *server, database string) *fixture {
	must(s.query("postgres", "CREATE DATABASE "+database+" OWNER writer"))(t)
	return &fixture{server: s, t: t, database: database}
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func must[T any](v T, err error) func(testing.TB) T { return harness.Must(v, err) }

func (f *fixture) options(o harness.Options) harness.Options {
	o.Args = append(o.Args, "--allow-outbound", fmt.Sprint("127.0.0.1:", f.port))
	return o
}

func (f *fixture) use(b *harness.Broker) { f.broker, f.client = b, b.Client(f.t) }

// run starts a broker that may connect to the server, and has the password.
func (f *fixture) run(o harness.Options) {
	f.use(harness.Start(f.t, f.options(o)))
	f.secret("db", password)
}

func (f *fixture) secret(name, value string) {
	must(client.NewSecurity(f.client).PutSecret(f.t.Context(), name, value))(f.t)
}

func (f *fixture) url() string {
	return fmt.Sprintf("postgres://writer@127.0.0.1:%d/%s", f.port, f.database)
}

// try runs a command whose arguments contain no spaces.
func (f *fixture) try(command string) harness.Result {
	return harness.Run(f.t, nil, append(strings.Fields(command), "--server", f.broker.URL)...)
}

func (f *fixture) wasmill(command string) string {
	f.t.Helper()
	r := f.try(command)
	if r.Code != 0 {
		f.t.Fatalf("wasmill %s: %+v", command, r)
	}
	return r.Stdout
}

func (f *fixture) refuses(command, reason string) {
	f.t.Helper()
	if r := f.try(command); r.Code == 0 || !strings.Contains(r.Stderr, reason) || strings.Contains(r.Stderr, "battery") {
		f.t.Errorf("wasmill %s: %+v; want an error with %q", command, r, reason)
	}
}

const compact, keep = "compact", "delete"

func (f *fixture) topic(name, cleanup string, partitions int32) {
	config := map[string]string{"cleanup.policy": cleanup, "retention.ms": "-1"}
	harness.CreateTopic(f.t, f.client, client.TopicSpec{Name: name, Partitions: partitions, Config: config})
}

// creation returns the command for a sink. flags can replace the usual ones.
func (f *fixture) creation(name, flags string) string {
	for flag, value := range map[string]string{"--topic": name, "--table": name, "--postgres": f.url(), "--password-secret": "db"} {
		if !strings.Contains(flags, flag) {
			flags += " " + flag + " " + value
		}
	}
	return "sink create " + name + " " + flags
}

func (f *fixture) sink(name, flags string) {
	f.t.Helper()
	f.wasmill(f.creation(name, flags))
}

// write appends one batch. A line is KEY => VALUE, KEY => for a tombstone, or a value without a key.
func (f *fixture) write(topic string, lines ...string) {
	f.t.Helper()
	f.writeAt(topic, 0, noon, lines...)
}

func (f *fixture) writeAt(topic string, partition int32, timestamp int64, lines ...string) {
	f.t.Helper()
	var records []record.Record
	for _, line := range lines {
		r := record.Record{Timestamp: timestamp, Value: []byte(line)}
		if key, value, ok := strings.Cut(line, " => "); ok {
			r.Key, r.Value = []byte(key), []byte(value)
		} else if key, ok := strings.CutSuffix(line, " =>"); ok {
			r.Key, r.Value = []byte(key), nil
		}
		records = append(records, r)
	}
	batch := recordtest.Build(f.t, record.BuilderOptions{}, records...)
	check(f.t, must(f.client.ProduceBatches(f.t.Context(), topic, partition, batch))(f.t).Err())
}

// register adds a version to a subject, and returns the prefix of its values in the wire format.
func (f *fixture) register(subject, kind, schema string) string {
	f.t.Helper()
	body := must(json.Marshal(map[string]string{"schemaType": kind, "schema": schema}))(f.t)
	response := must(http.Post(f.broker.URL+"/subjects/"+subject+"/versions", "application/json", strings.NewReader(string(body))))(f.t)
	defer response.Body.Close()
	var registered struct {
		ID      byte
		Message string
	}
	if err := json.NewDecoder(response.Body).Decode(&registered); err != nil || registered.ID == 0 {
		f.t.Fatalf("register %s: %v %s", subject, err, registered.Message)
	}
	return string([]byte{0, 0, 0, 0, registered.ID})
}

// await waits for a condition. A sink that halts without meeting it fails the test.
func (f *fixture) await(name, what string, done func(*api.Sink) bool) (s *api.Sink) {
	f.t.Helper()
	harness.Eventually(f.t, patience, func(ctx context.Context) (err error) {
		if s, err = f.client.Sinks().Describe(ctx, name); err != nil || s.Status != nil && done(s) {
			return err
		}
		err = fmt.Errorf("sink %s never %s; it is %s (%s): %+v", name, what, s.State, s.LastError, s.Status)
		if s.State == api.ConnectorHalted {
			f.t.Fatal(err)
		}
		return err
	})
	return s
}

// drain waits until every record has an outcome.
func (f *fixture) drain(name string) api.SinkCounts {
	f.t.Helper()
	behind := func(p api.SinkPartition) bool { return p.NextOffset < 0 || p.NextOffset != p.HighWatermark }
	return f.await(name, "catches up", func(s *api.Sink) bool { return !slices.ContainsFunc(s.Status.Partitions, behind) }).Status.SinkCounts
}

func (f *fixture) awaitState(name string, state api.ConnectorState, text string) *api.Sink {
	f.t.Helper()
	return f.await(name, fmt.Sprintf("is %s with %q", state, text), func(s *api.Sink) bool {
		return s.State == state && strings.Contains(s.LastError, text)
	})
}

// sql runs statements as the user of the sinks.
func (f *fixture) sql(statements string) []string {
	f.t.Helper()
	return must(f.query(f.database, "SET ROLE writer; "+statements))(f.t)
}

func (f *fixture) expect(query string, want ...string) {
	f.t.Helper()
	if got := f.sql(query); !slices.Equal(got, want) {
		f.t.Errorf("%s returns\n%s\nwant\n%s", query, strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

func (f *fixture) awaitRows(query string, want ...string) {
	f.t.Helper()
	harness.EventuallyEvery(f.t, patience, 100*time.Millisecond, func(context.Context) error {
		got, err := f.query(f.database, query)
		if err == nil && !slices.Equal(got, want) {
			err = fmt.Errorf("%s returns %.2000q, want %.2000q", query, got, want)
		}
		return err
	})
}

func (f *fixture) expectColumns(table, want string) {
	f.t.Helper()
	f.expect("SELECT string_agg(attname || ' ' || format_type(atttypid, atttypmod), ', ' ORDER BY attnum) FROM pg_attribute "+
		"WHERE attnum > 0 AND attrelid = '"+table+"'::regclass", want)
}
