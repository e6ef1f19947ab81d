//go:build unix

package iceberg

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/record"
	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
)

const partitions = 3

// cluster is three brokers under load, whose sink reaches the catalog and the store through proxies.
type cluster struct {
	*fixture
	*harness.Cluster         // Brokers is indexed by id - 1
	catalogProxy, storeProxy *proxy
	schemas                  atomic.Pointer[[]string] // the prefix of each version; version n adds the field fn
	foreign                  []string                 // the rows of the other writer
}

func startCluster(f *fixture, binary string) *cluster {
	c := &cluster{fixture: f, catalogProxy: f.proxyCatalog(), storeProxy: f.proxyStore()}
	o := harness.Options{Binary: binary, Args: []string{"--allow-outbound", "127.0.0.1"}}
	c.Cluster = harness.StartCluster(f.t, 3, o, harness.FixedPorts(f.t), harness.BrokerIDs)
	f.broker = c.Brokers[2]
	f.client = f.broker.ClientWith(f.t, client.Options{Others: c.URLs()[:2]})
	c.awaitSound()
	f.storeSecret()
	f.createTopic(topic, partitions, nil)
	c.schemas.Store(new([]string))
	c.addField()
	f.spec.Iceberg.Columns, f.spec.Iceberg.CommitIntervalMS = api.IcebergColumnsSchema, 300
	f.put()
	return c
}

// awaitSound waits until three brokers vote and have all their replicas.
func (c *cluster) awaitSound() {
	c.t.Helper()
	harness.AwaitReplicas(c.t, patience, c.client, harness.Health{Brokers: 3, CaughtUp: true, NoFailures: true, NoLearners: true})
}

// addField registers a schema with one more field, so that all brokers race to add its column.
func (c *cluster) addField() {
	schemas := *c.schemas.Load()
	var fields []string
	for n := range len(schemas) + 1 {
		fields = append(fields, fmt.Sprintf(`{"name": "f%d", "type": "long", "default": 0}`, n))
	}
	prefix := c.register("AVRO", `{"type": "record", "name": "R", "fields": [`+strings.Join(fields, ",")+`]}`)
	schemas = append(slices.Clip(schemas), prefix)
	c.schemas.Store(&schemas)
}

// load writes to a partition until ctx ends. Each record's key is the JSON of its fields.
func (c *cluster) load(ctx context.Context, partition int32) {
	tick := time.NewTicker(100 * time.Millisecond)
	defer tick.Stop()
	for n := int(partition) << 32; ctx.Err() == nil; <-tick.C {
		var b record.Builder
		b.Reset(record.BuilderOptions{})
		schemas := *c.schemas.Load()
		for _, version := range []int{0, len(schemas) - 1, len(schemas) / 2} {
			r := record.Record{Timestamp: noon, Value: []byte(schemas[version])}
			for field := range version + 1 {
				n++
				r.Key, r.Value = fmt.Appendf(r.Key, `, "f%d": %d`, field, n), append(r.Value, avro(n)...)
			}
			b.Append(r)
		}
		batch, err := b.Build(nil)
		if err != nil {
			c.t.Error(err)
			return
		}
		_, _ = c.client.ProduceBatches(c.t.Context(), topic, partition, batch) // the log decides which rows are expected
	}
}

func isCommit(r *http.Request) bool {
	return r.Method == http.MethodPost && strings.Contains(r.URL.Path, "/tables/")
}

// commit is a request to add a snapshot that the proxy has not forwarded.
type commit struct {
	body      []byte
	abandoned <-chan struct{} // closed when the broker stops waiting
	status    chan int        // gets the response; 0 closes the connection
	retried   chan struct{}   // gets a value when a later commit has the same partition
	partition int             // one that it advances
}

var positionProperty = regexp.MustCompile(`"wasmill\.position\.[^"]+\.(\d+)"`)

// hold returns the next commit that the catalog would accept. Until release, the proxy refuses all other snapshots.
func (c *cluster) hold() *commit {
	c.t.Helper()
	arrived, late := make(chan *commit), time.After(patience)
	var held atomic.Pointer[commit]
	c.catalogProxy.intercept(func(w http.ResponseWriter, r *http.Request) {
		if !isCommit(r) {
			c.catalogProxy.forward.ServeHTTP(w, r)
			return
		}
		body, _ := io.ReadAll(r.Body) // an incomplete body has no position, or is invalid JSON
		m := &commit{body: body, abandoned: r.Context().Done(), status: make(chan int, 1), retried: make(chan struct{}, 1), partition: -1}
		for _, match := range positionProperty.FindAllSubmatch(body, -1) {
			m.partition, _ = strconv.Atoi(string(match[1])) // digits
			if h := held.Load(); h != nil && h.partition == m.partition {
				select {
				case h.retried <- struct{}{}:
				default:
				}
			}
		}
		switch {
		case m.partition < 0 || !bytes.Contains(body, []byte("add-snapshot")): // the next leader may need a new column first
			r.Body = io.NopCloser(bytes.NewReader(body))
			c.catalogProxy.forward.ServeHTTP(w, r)
		case held.Load() != nil:
			w.WriteHeader(http.StatusServiceUnavailable)
		default:
			m.await(c.t.Context(), w, arrived)
		}
	})
	for {
		select {
		case m := <-arrived:
			if c.isCurrent(m) {
				held.Store(m)
				return m
			}
			m.status <- http.StatusConflict
		case <-late:
			c.t.Fatal("no commit arrived")
		}
	}
}

// await passes the commit to the test, and sends the test's response.
func (m *commit) await(ctx context.Context, w http.ResponseWriter, test chan<- *commit) {
	status := http.StatusServiceUnavailable
	select {
	case test <- m:
		select {
		case status = <-m.status:
		case <-m.abandoned:
		case <-ctx.Done():
		}
	default:
	}
	if status == 0 {
		panic(http.ErrAbortHandler)
	}
	w.WriteHeader(status)
}

func (c *cluster) isCurrent(m *commit) bool {
	var request struct {
		Requirements []struct {
			Snapshot int64 `json:"snapshot-id"`
		}
	}
	current := c.metadata().Snapshot
	check(c.t, json.Unmarshal(m.body, &request))
	for _, r := range request.Requirements {
		if r.Snapshot != 0 && r.Snapshot != current {
			return false
		}
	}
	return true
}

// apply sends a commit to the catalog, and returns the status.
func (c *cluster) apply(m *commit) int {
	c.t.Helper()
	status, response := send(c.t, http.MethodPost, c.tableURL(), m.body)
	if status != http.StatusOK && status != http.StatusConflict {
		c.t.Fatalf("the catalog answers a commit with status %d: %s", status, response)
	}
	return status
}

func (c *cluster) wait(what string, event <-chan struct{}) {
	c.t.Helper()
	select {
	case <-event:
	case <-time.After(patience):
		c.t.Fatal("timed out waiting for ", what)
	}
}

// sender returns the index of the broker that sent a commit.
func (c *cluster) sender(m *commit) int {
	c.t.Helper()
	leader := must(c.client.Topic(deadline(c.t), topic))(c.t).State[m.partition].Leader
	return must(strconv.Atoi(leader))(c.t) - 1
}

// killDuring kills the sender of a commit, and restarts it after the function.
func (c *cluster) killDuring(m *commit, while func()) {
	c.t.Helper()
	i := c.sender(m)
	c.Kill(c.t, i)
	while()
	c.catalogProxy.repair()
	c.Restart(c.t, i)
	c.awaitSound()
}

// outage fails the requests to a server, until one has failed that matches.
func (c *cluster) outage(p *proxy, matches func(*http.Request) bool, fail http.HandlerFunc) {
	c.t.Helper()
	failed := make(chan struct{})
	signal := sync.OnceFunc(func() { close(failed) })
	p.intercept(func(w http.ResponseWriter, r *http.Request) {
		if !matches(r) {
			p.forward.ServeHTTP(w, r)
			return
		}
		defer signal()
		fail(w, r)
	})
	c.wait("a request", failed)
}

// appendForeign has the other writer append a row, and optionally rewrite the manifests.
func (c *cluster) appendForeign(merge bool) {
	c.t.Helper()
	check(c.t, c.script.Call(nil, "append", c.table(), len(c.foreign), merge))
	c.foreign = append(c.foreign, fmt.Sprintf(`{"wasmill_partition": -1, "wasmill_offset": %d}`, len(c.foreign)))
}

// maintain has the other writer replace every snapshot, manifest and data file of the table.
func (c *cluster) maintain() {
	c.t.Helper()
	check(c.t, c.script.Call(nil, "compact", c.table()))
	c.appendForeign(true)
	check(c.t, c.script.Call(nil, "expire", c.table()))
}

// fault is one disturbance. It returns false if the catalog rejected a commit that it meant to apply.
type fault struct {
	name string
	run  func() bool
}

func (c *cluster) commitFaults() []fault {
	applied := func(m *commit) bool { return c.apply(m) == http.StatusOK }
	answer := func(status int) func() bool {
		return func() bool {
			m := c.hold()
			defer func() { m.status <- status }()
			return applied(m)
		}
	}
	return []fault{
		{"the response is lost", answer(0)},
		{"an applied commit gets 500", answer(http.StatusInternalServerError)},
		{"a gateway repeats a commit, which gets 409", answer(http.StatusConflict)},
		{"a commit gets 500 and is not applied", func() bool { c.hold().status <- http.StatusInternalServerError; return true }},
		{"a commit is applied after its timeout and a retry", func() bool {
			m := c.hold()
			c.wait("the timeout", m.abandoned)
			c.wait("a retry", m.retried)
			return applied(m)
		}},
		{"another writer appends first", func() bool {
			m := c.hold()
			c.appendForeign(false)
			m.status <- c.apply(m)
			return true
		}},
		{"the snapshot of an unanswered commit expires before the sink reloads", func() bool {
			m := c.hold()
			c.catalogProxy.intercept(disconnect)
			defer c.maintain()
			return applied(m)
		}},
		{"kill after a commit is applied", func() bool {
			m := c.hold()
			defer c.killDuring(m, func() {})
			return applied(m)
		}},
		{"a killed broker's commit is applied while the next leader commits", func() (ok bool) {
			m := c.hold()
			c.killDuring(m, func() {
				select {
				case <-m.retried: // by the killed broker
				default:
				}
				c.wait("the next leader's commit", m.retried)
				ok = applied(m)
			})
			return ok
		}},
		{"a killed broker's commit arrives after the next leader's", func() bool {
			m := c.hold()
			c.killDuring(m, func() {
				c.catalogProxy.repair()
				c.awaitProgress()
				c.apply(m)
			})
			return true
		}},
		{"a frozen broker retries a commit after the next leader's", func() bool {
			m := c.hold()
			b := c.Brokers[c.sender(m)]
			b.Pause(c.t)
			m.status <- 0
			c.catalogProxy.repair()
			c.awaitProgress()
			b.Resume(c.t)
			return true
		}},
	}
}

func disconnect(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }

func (c *cluster) outages() []fault {
	all := func(*http.Request) bool { return true }
	writes := func(r *http.Request) bool { return r.Method != http.MethodGet && r.Method != http.MethodHead }
	return []fault{
		{"the catalog is down", func() bool { c.outage(c.catalogProxy, all, disconnect); c.awaitError(""); return true }},
		{"the store is down", func() bool { c.outage(c.storeProxy, all, disconnect); c.awaitError("s3://"); return true }},
		{"the store loses responses", func() bool {
			c.outage(c.storeProxy, writes, func(w http.ResponseWriter, r *http.Request) {
				c.storeProxy.forward.ServeHTTP(httptest.NewRecorder(), r)
				disconnect(w, r)
			})
			return true
		}},
		{"another writer maintains the table before a commit", func() bool {
			m := c.hold()
			c.maintain()
			m.status <- c.apply(m)
			return true
		}},
	}
}

// awaitProgress waits until the table's position of every partition has changed.
func (c *cluster) awaitProgress() {
	c.t.Helper()
	before := c.metadata().Properties
	harness.Eventually(c.t, patience, func(context.Context) error {
		changed, now := 0, c.metadata().Properties
		for name, value := range now {
			if strings.HasPrefix(name, "wasmill.position.") && value != before[name] {
				changed++
			}
		}
		return unless(changed == partitions, "the table's properties were %v, and are %v", before, now)
	})
}

// survive runs faults under load, and returns how the table differs from the topic.
func (c *cluster) survive(faults []fault) error {
	ctx, stop := context.WithCancel(c.t.Context())
	var writers sync.WaitGroup
	defer writers.Wait()
	defer stop()
	for p := range int32(partitions) {
		writers.Go(func() { c.load(ctx, p) })
	}
	c.awaitEnd(1)
	for i, f := range faults {
		if i%3 == 2 {
			c.addField()
		}
		for began, done := time.Now(), false; !done; {
			done = f.run()
			c.catalogProxy.repair()
			c.storeProxy.repair()
			c.awaitProgress()
			c.t.Logf("%s: %v after %.1f s", f.name, done, time.Since(began).Seconds())
		}
	}
	stop()
	writers.Wait()
	var want []string
	for p := range int32(partitions) {
		for _, r := range c.fetch(topic, p) {
			want = append(want, fmt.Sprintf(`{"wasmill_partition": %d, "wasmill_offset": %d%s}`, p, r.Offset, r.Key))
		}
	}
	counts := c.awaitEnd(int64(len(want))).Status.SinkCounts
	ignored := []string{"wasmill_key", "wasmill_headers", "wasmill_timestamp"}
	if err := c.read("true").compare(c.t, ignored, slices.Concat(want, c.foreign)); err != nil {
		return err
	}
	if counts != (api.SinkCounts{Delivered: int64(len(want))}) {
		c.t.Errorf("the counts are %+v for %d records", counts, len(want))
	}
	return nil
}

func testFaults(f *fixture) {
	c := startCluster(f, "")
	check(f.t, c.survive(append(c.commitFaults(), c.outages()...)))
}

// The variant repeats a commit whose outcome is unknown, without comparing the table's positions.
func testBlindRetryIsCaught(f *fixture) {
	const loop = "for name, value := range c.from {"
	c := startCluster(f, harness.Variant(f.t, harness.Change{
		File: "core/connect/sink/iceberg/commit.go",
		Old:  loop, New: "if c.uncertain {\nc.from, c.snapshotID, c.manifest = nil, 0, nil\n}\n" + loop,
	}))
	err := c.survive(c.commitFaults()[:1])
	if err == nil {
		f.t.Fatal("the test misses a commit that is applied twice")
	}
	f.t.Log(err)
}
