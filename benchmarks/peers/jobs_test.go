package main

import (
	"encoding/json"
	"encoding/xml"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/launch"
)

func TestCheckerRefusesWrongResults(t *testing.T) {
	e := newEvents()
	eu := slices.IndexFunc(e.shapes, func(s shape) bool { return s.eu && !s.heartbeat })
	heartbeat := slices.IndexFunc(e.shapes, func(s shape) bool { return s.heartbeat })
	redacted := func(n int) []byte { return appendEvent(nil, n, e.shape(n).redacted) }
	if value := redacted(eu); !json.Valid(value) || strings.Contains(string(value), "@") {
		t.Fatalf("the expected result is %s", value)
	}
	next := eu + keyCount
	for name, c := range map[string]struct {
		output     int
		key, value []byte
		ok         bool
	}{
		"correct":      {1, e.key(eu), redacted(next), true},
		"duplicate":    {1, e.key(eu), redacted(eu), false},
		"after a loss": {1, e.key(eu), redacted(next + keyCount), false},
		"not redacted": {1, e.key(eu), appendEvent(nil, next, e.shape(next).plain), false},
		"not routed":   {0, e.key(eu), redacted(next), false},
		"not filtered": {0, e.key(heartbeat), redacted(heartbeat), false},
		"no key":       {1, nil, redacted(next), false},
		"unknown key":  {1, []byte("user-100000"), redacted(next), false},
	} {
		check := newChecker(cleaning, e)
		if _, err := check.check(1, e.key(eu), redacted(eu)); err != nil {
			t.Fatal(err)
		}
		if n, err := check.check(c.output, c.key, c.value); (err == nil) != c.ok || (c.ok && n != next) {
			t.Errorf("%s: event %d, error %v", name, n, err)
		}
	}
}

func TestKeysAreDistinct(t *testing.T) {
	e := newEvents()
	for n := range keyCount {
		if k, ok := keyIndex(e.key(n)); !ok || k != n {
			t.Fatalf("key %s of event %d belongs to event %d", e.key(n), n, k)
		}
	}
}

func TestVariedEventsHaveManyShapes(t *testing.T) {
	names, shapes := regexp.MustCompile(`"\w+":`), map[string]bool{}
	for _, s := range newEvents().encodedBy(variedJSON).shapes[:1000] {
		if event := appendEvent(nil, 1, s.plain); !json.Valid(event) {
			t.Fatalf("invalid JSON: %s", event)
		}
		shapes[strings.Join(names.FindAllString(string(s.plain), -1), "")] = true
	}
	if len(shapes) < 990 {
		t.Errorf("1,000 events have %d shapes", len(shapes))
	}
}

func TestRequestsAreWideAndVaried(t *testing.T) {
	e, size, counts := newEvents().encodedBy(jsonRequest), 0, map[string]int{}
	for n, s := range e.shapes {
		input, result := appendEvent(nil, n, s.plain), requesting.result(nil, n, &s)
		if !json.Valid(input) || !json.Valid(result) {
			t.Fatalf("invalid JSON: %s or %s", input, result)
		}
		size += len(input)
		for _, text := range []string{`"url":"/health`, `"user":`, `"referer":null`, `\"`, `\n`, "ü"} {
			if strings.Contains(string(input), text) {
				counts[text]++
			}
		}
	}
	if size /= shapeCount; size < 650 || size > 750 || len(counts) != 6 {
		t.Errorf("requests have %d bytes and the features %v", size, counts)
	}
	for text, count := range counts {
		if count < shapeCount/10 || count > shapeCount*7/10 {
			t.Errorf("%d of %d requests contain %s", count, shapeCount, text)
		}
	}
}

func TestJobsWithTheSamePeerFormAGroup(t *testing.T) {
	groups, err := selectedJobs("total-go,pipeline,pipeline-varied,total-p*,total-go-avro,total-rust,requests-go*")
	var got []string
	for _, group := range groups {
		var names []string
		for _, j := range group {
			names = append(names, j.name)
		}
		got = append(got, strings.Join(names, "+"))
	}
	want := "total-go+total-rust pipeline pipeline-varied total-python total-python-avro total-go-avro requests-go+requests-go-untyped"
	if err != nil || strings.Join(got, " ") != want {
		t.Errorf("groups %q, error %v", got, err)
	}
}

func TestJobOfAGroupHasItsOwnSamples(t *testing.T) {
	a, b := job{name: "a"}, job{name: "b"}
	r := jobResult{
		sides: []side{{job: a, product: "A"}, {job: b, product: "B"}, {job: a, product: "Kafka"}}, kafka: 2,
		saturated: result{
			samples: [][]sample{{{rate: 1, processor: 1}}, {{rate: 2, processor: 2}}, {{rate: 4, processor: 8}}},
			steady:  []bool{true, true, false}, rounds: 1,
		},
	}
	var table strings.Builder
	r.of(b).print(&table)
	if got := table.String(); strings.Contains(got, "| A,") || !strings.Contains(got, "| 2.00 | 0.25 (0.25–0.25) |") ||
		!strings.Contains(got, "| Kafka,  | 4.00 k ‡ |") {
		t.Errorf("the table is:\n%s", got)
	}
}

func TestCheckerCounts(t *testing.T) {
	e := newEvents()
	check := newChecker(counting, e)
	for i, value := range []string{`{"count":1}`, `{"count":2}`, `{"count":4}`} {
		if _, err := check.check(0, e.key(7), []byte(value)); (err == nil) != (i < 2) {
			t.Errorf("%s: %v", value, err)
		}
	}
}

func TestJoinVisitsEveryRowAndSomeMissingKeys(t *testing.T) {
	const rows, ids = 1000, 1050
	e, l := newEvents(), joining("lookup", false).withTableRows(rows)
	customers := map[int]string{}
	for n := range ids {
		var result struct {
			CustomerID int `json:"customer_id"`
			Customer   struct{ Name string }
		}
		if err := json.Unmarshal(l.result(nil, n, e.shape(n)), &result); err != nil {
			t.Fatal(err)
		}
		customers[result.CustomerID] = result.Customer.Name
	}
	if len(customers) != ids || customers[rows-1] != "Customer 999" || customers[rows] != "" {
		t.Errorf("%d customers; the last with a row is %q, the next %q", len(customers), customers[rows-1], customers[rows])
	}
}

func TestChangesKeepTheSizeOfTheTables(t *testing.T) {
	const rows, count = 1000, 100_000
	d, exists, kinds := newDatabase(rows, true), map[[2]int32]bool{}, map[string]int{}
	for id := range int32(rows) {
		exists[[2]int32{toTable, id}] = true
		exists[[2]int32{toInput, d.next().id}] = true
	}
	for range count {
		c := d.next()
		key, kind := [2]int32{int32(c.table), c.id}, "update"
		if c.deletes {
			kind = "delete"
		} else if !exists[key] {
			kind = "insert"
		}
		if row := c.appendRow(nil); !json.Valid(row) || c.deletes && !exists[key] {
			t.Fatalf("%s of %s", kind, row)
		}
		exists[key] = !c.deletes
		kinds[fmt.Sprint(kind, c.table)]++
	}
	for kind, want := range map[string]int{"insert0": 8182, "update0": 73_636, "delete0": 8182, "insert1": 909, "update1": 8182, "delete1": 909} {
		if got := kinds[kind]; got < want*9/10 || got > want*11/10 {
			t.Errorf("%s: %d of %d changes, want about %d", kind, got, count, want)
		}
	}
}

func TestABurstEndsOnlyWhenTheWholeTableIsRight(t *testing.T) {
	for _, l := range []logic{filteringRows, summingRows, joiningRows} {
		c, b := newTableChecker(*l.query, 100), &burst{count: 1000, done: make(chan struct{})}
		c.begin(b)
		var keys, values [][]byte
		c.evaluate(c.database, func(key int32, value []byte) {
			keys, values = append(keys, fmt.Append(nil, key)), append(values, slices.Clone(value))
		})
		receive := func(key, value []byte, missing int) {
			t.Helper()
			if err := c.receive(b, 0, key, value); err != nil || b.missing.Load() != int64(missing) {
				t.Fatalf("%s: %s=%s leaves %d keys, want %d; error %v", l.streams, key, value, b.missing.Load(), missing, err)
			}
			ended := false
			select {
			case <-b.done:
				ended = true
			default:
			}
			if ended != (missing == 0) {
				t.Fatalf("%s: with %d wrong keys, ended is %v", l.streams, missing, ended)
			}
		}
		stale := fmt.Append(nil, slices.Index(c.want, 0))
		receive(stale, values[0], len(keys)+1)
		for i, key := range keys {
			receive(key, values[i], len(keys)-i)
		}
		receive(keys[0], values[1], 2)
		receive(keys[0], nil, 2)
		receive(stale, nil, 1)
		receive(keys[0], values[0], 0)
		if err := c.receive(b, 0, []byte("ann"), values[0]); err == nil {
			t.Errorf("%s: an unknown key is accepted", l.streams)
		}
	}
}

func TestJobsOnWasmill(t *testing.T) {
	if testing.Short() {
		t.Skip("builds and starts a broker")
	}
	ctx, dir, e := t.Context(), t.TempDir(), newEvents()
	binary := os.Getenv("TEST_BROKER_BINARY")
	if binary == "" {
		var err error
		if binary, err = launch.Build(ctx, dir); err != nil {
			t.Fatal(err)
		}
	}
	p, err := startListener(ctx, dir, binary, 1)
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := p.stop(); err != nil {
			t.Error(err)
		}
	}()
	run := func(host jobHost, j job, name string) (s sample, err error) {
		f, err := startFlow(ctx, host, j, topic{name: name, partitions: 2}, e)
		if err != nil {
			t.Fatal(err)
		}
		if _, err = f.turn(1000, 0); err == nil {
			s, err = f.pace(100_000, time.Millisecond)
		}
		if closed := f.close(ctx); err == nil {
			err = closed
		}
		return s, err
	}
	l := p.(listener)
	for name, host := range map[string]jobHost{"http": l.brokers, "kafka": l} {
		for _, j := range jobs {
			// These guests take many seconds to build, and one needs Cargo.
			if strings.HasPrefix(guests[j.guest], guestDirectory) && os.Getenv("WASMILL_TEST_GUESTS") == "" {
				continue
			}
			if j.tableRows > 0 {
				j.logic = j.withTableRows(500)
			}
			s, err := run(host, j, j.name+"-"+name)
			want := 0 // a query has no result per record
			if j.query == nil {
				want = newChecker(j.logic, e).results(1000, 100)
			}
			if err != nil || len(s.latencies) != want {
				t.Errorf("%s over %s: %d latencies, want %d; error %v", j.name, name, len(s.latencies), want, err)
			}
		}
	}
	leaky := job{logic: cleaning}
	leaky.stages = func(outputs []string) []client.Stage { return slices.Delete(cleaning.stages(outputs), 1, 2) }
	if _, err := run(l.brokers, leaky, "leaky"); err == nil || !strings.Contains(err.Error(), "[redacted]") {
		t.Errorf("a pipeline without redaction: %v", err)
	}
}

func TestJobReport(t *testing.T) {
	samples := [][]sample{
		{{rate: 300, memory: 50, latencies: []time.Duration{time.Millisecond}}},
		{{rate: 100, memory: 1000, latencies: []time.Duration{8 * time.Millisecond}}},
	}
	measured := result{samples: samples, steady: []bool{true, false}, rounds: 1}
	r := jobResult{
		job: jobs[0], sides: []side{{product: "A", notes: "a"}, {product: "B & C", notes: "b"}}, kafka: 1,
		saturated: measured, paced: measured,
	}
	var table strings.Builder
	r.print(&table)
	for _, row := range []string{"| A, a | 300 k | 3.00 (3.00–3.00) † | 1.00 |", "| B & C, b | 100 k ‡ | - | 8.00 |"} {
		if !strings.Contains(table.String(), row) {
			t.Errorf("no row %q in\n%s", row, &table)
		}
	}
	var svg struct {
		Bars []struct {
			Width string `xml:"width,attr"`
		} `xml:"rect"`
	}
	if err := xml.Unmarshal(r.chart(), &svg); err != nil {
		t.Fatal(err)
	}
	var widths []string
	for _, bar := range svg.Bars[1:] { // the first is the background
		widths = append(widths, bar.Width)
	}
	if got := strings.Join(widths, " "); got != "72 24 3 72 1 1 1 1 9 72" {
		t.Errorf("bar widths: %s", got)
	}
}
