package main

import (
	"context"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/wasmill/wasmill/benchmarks/internal/sqlbench"
	"github.com/wasmill/wasmill/tests/launch"
)

const (
	toolsVariable = "WASMILL_TEST_NEXMARK_TOOLS"
	// patience bounds a run. Only a hang or a missing row should reach it.
	patience = 10 * time.Minute
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func testBinary(t *testing.T) string {
	t.Helper()
	if binary := os.Getenv("TEST_BROKER_BINARY"); binary != "" {
		return binary
	}
	binary, err := launch.Build(t.Context(), t.TempDir())
	check(t, err)
	return binary
}

func TestManifestsApply(t *testing.T) {
	if testing.Short() {
		t.Skip("starts a broker")
	}
	files, err := fs.Glob(manifests, "queries/*")
	if err != nil || len(files) != len(allQueries()) {
		t.Fatalf("the manifests are %v (%v), want one for each of %v", files, err, allQueries())
	}
	w, err := sqlbench.StartWasmill(t.Context(), manifests, launch.Options{Binary: testBinary(t), DataDir: t.TempDir()}, 1, 1)
	check(t, err)
	defer func() { check(t, w.StopAll()) }()
	check(t, w.Deploy(t.Context(), allQueries()...))
}

func TestDifferentRowsAreFound(t *testing.T) {
	for got, equal := range map[string]bool{
		`{"b":1.50,"a":1} {"a":2} {"a":2}`:         true,
		`{"a":1,"b":1.5} {"a":1,"b":1.5} {"a":2}`:  false,
		`{"a":1,"b":1.5} {"a":2} {"a":"2"}`:        false,
		`{"a":1,"b":1.5} {"a":2} {"a":2,"b":null}`: false,
	} {
		r := result{balance: map[string]int{}}
		for row := range strings.FieldsSeq(`{"a":1,"b":1.5} {"a":2} {"a":2}`) {
			r.add([]byte(row), 1)
		}
		for row := range strings.FieldsSeq(got) {
			r.add([]byte(row), -1)
		}
		if err := r.difference(); (err == nil) != equal {
			t.Errorf("%s: %v", got, err)
		}
	}
}

func TestUpdatesReplaceRows(t *testing.T) {
	for query, equal := range map[string]bool{"q19": true, "q20": false} {
		r := result{query: query, want: 2, balance: map[string]int{}, current: map[string][][]byte{}}
		r.add([]byte(`{"p":9,"rank_number":1}`), 1)
		r.add([]byte(`{"p":5,"rank_number":2}`), 1)
		r.take(&kgo.Record{Key: []byte("a"), Value: []byte(`{"top":[{"p":5}]}`)})
		r.take(&kgo.Record{Key: []byte("b"), Value: []byte(`{"top":[{"p":1}]}`)})
		r.take(&kgo.Record{Key: []byte("a"), Value: []byte(`{"top":[{"p":9},{"p":5}]}`)})
		r.take(&kgo.Record{Key: []byte("b")})
		if err := r.difference(); (err == nil) != equal {
			t.Errorf("%s: %v", query, err)
		}
	}
}

// scenario is a way to run all queries at once.
type scenario struct {
	name                string
	brokers, partitions int
	run                 func(context.Context, *testing.T, *sqlbench.Wasmill, *feed)
}

func TestResultsEqualDuckDB(t *testing.T) {
	tools := os.Getenv(toolsVariable)
	if tools == "" {
		t.Skip("needs the generator and DuckDB; run make nexmark-test")
	}
	// Five minutes of event time, across midnight.
	load := workload{dir: t.TempDir(), events: 60_000, rate: 200}
	check(t, load.generate(t.Context(), tools, allQueries()))
	binary := testBinary(t)
	for _, s := range []scenario{{"one partition", 1, 1, live}, {"backlog", 1, 4, backlog}, {"kills", 3, 4, kills}} {
		t.Run(s.name, func(t *testing.T) { s.test(t, binary, load) })
	}
}

func (s scenario) test(t *testing.T, binary string, load workload) {
	w, err := sqlbench.StartWasmill(t.Context(), manifests, launch.Options{Binary: binary, DataDir: t.TempDir()}, s.brokers, s.partitions)
	check(t, err)
	defer func() {
		if t.Failed() {
			describe(t, w)
		}
		check(t, w.StopAll())
	}()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	f, err := newFeed(load, w.Addresses(), s.partitions)
	check(t, err)
	defer f.client.Close()
	check(t, f.writeSide(ctx))
	s.run(ctx, t, w, f)

	caughtUp := func() (bool, error) { return w.Settled(ctx) }
	check(t, launch.Poll(ctx, 500*time.Millisecond, caughtUp))
	for _, query := range allQueries() {
		t.Run(query, func(t *testing.T) {
			r, err := openResult(load, query, w.Addresses(), true)
			check(t, err)
			defer r.client.Close()
			if len(r.balance) < 2 {
				t.Fatalf("the expected rows are trivial: %v", r.balance)
			}
			check(t, r.readUntil(ctx, func() (bool, error) { return r.complete(), nil }))
			check(t, r.verify(ctx, f))
			t.Logf("%d rows", r.got)
		})
	}
	check(t, launch.Poll(ctx, 500*time.Millisecond, caughtUp))
}

func describe(t *testing.T, w *sqlbench.Wasmill) {
	log, err := os.ReadFile(filepath.Join(w.Options.DataDir, "wasmill.log"))
	t.Logf("the log ends with (%v):\n%s", err, log[max(0, len(log)-4000):])
	if b := w.Brokers[0]; b != nil {
		out, err := exec.CommandContext(t.Context(), w.Options.Binary, "derive", "list", "--server", b.URL).CombinedOutput()
		t.Logf("the derivations are (%v):\n%s", err, out)
	}
}

// writePart writes one of several equal parts of the events.
func writePart(ctx context.Context, t *testing.T, f *feed, part, parts int) {
	t.Helper()
	_, err := f.write(ctx, eventTopics, f.workload.events*part/parts, f.workload.events*(part+1)/parts)
	check(t, err)
}

func live(ctx context.Context, t *testing.T, w *sqlbench.Wasmill, f *feed) {
	check(t, w.Deploy(ctx, allQueries()...))
	writePart(ctx, t, f, 0, 1)
}

func backlog(ctx context.Context, t *testing.T, w *sqlbench.Wasmill, f *feed) {
	writePart(ctx, t, f, 0, 1)
	check(t, w.Deploy(ctx, allQueries()...))
}

// kills ends each broker in turn just after a write, while the queries process it, and writes more while it is down.
// The last kill follows the end markers, which close the long windows.
func kills(ctx context.Context, t *testing.T, w *sqlbench.Wasmill, f *feed) {
	check(t, w.Deploy(ctx, allQueries()...))
	const parts = 7
	for part := 0; part < parts; part += 2 {
		victim := part / 2 % len(w.Brokers)
		check(t, w.AwaitReplicas(ctx, w.Brokers[victim].Client))
		writePart(ctx, t, f, part, parts)
		check(t, w.Kill(victim))
		if part+1 < parts {
			writePart(ctx, t, f, part+1, parts)
		}
		check(t, w.Start(t.Context(), victim))
	}
	check(t, w.AwaitReplicas(ctx, w.Brokers[0].Client))
}
