//go:build !race

package e2e

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/sr"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/tests/harness"
)

// startWithin starts a broker in a cgroup, from which it takes its limit, or else with --memory-limit.
func startWithin(t *testing.T, limit int64) *harness.Broker {
	g, err := newCgroup(t, limit)
	if err != nil {
		t.Logf("measuring only the RSS, because there is no cgroup: %v", err)
		args := append([]string{"--memory-limit", fmt.Sprint(limit)}, allowLoopback...)
		return harness.Start(t, harness.Options{Args: args, Env: compileAlways})
	}
	t.Logf("the broker runs in the cgroup %s", g.dir)
	t.Cleanup(func() { g.wantNoKills(t) })
	return harness.Start(t, harness.Options{Binary: g.binary(t), Args: allowLoopback, Env: compileAlways})
}

func batchRequest(name string, body []byte) heavyRequest {
	return heavyRequest{name, "POST", "/v1/topics/" + name + "/records?partition=0", typeBatches, body}
}

func viewRequest(name string, offset int) heavyRequest {
	return heavyRequest{name, "GET", fmt.Sprintf("/v1/topics/%s/partitions/0/records?offset=%d&max_bytes=1", name, offset), typeBatches, nil}
}

// schemaLoad checks and decodes large records, and uses more compiled schemas than the cache holds.
func schemaLoad(t *testing.T, b *harness.Broker) (requests []heavyRequest) {
	cliOutput(t, b, "module", "push", "--builtin", "redact")
	for name, heavy := range heavyValues {
		_, body := framedBatch(t, typedTopic(t, b, name, heavy.schema), heavy.payload)
		cliOutput(t, b, "view", "create", name+"-view", "--topic", name, "-s", maskMail)
		requests = append(requests, batchRequest(name, body), viewRequest(name+"-view", 0))
	}
	for i := range 12 {
		name := fmt.Sprint("wide-", i)
		var properties []string
		for field := range 40 {
			properties = append(properties, fmt.Sprintf(`"f%d":{"pattern":"^[a-z]{1,1000}%[1]d-%d$"}`, field, i))
		}
		wide := sr.Schema{Type: sr.TypeJSON, Schema: `{"properties":{` + strings.Join(properties, ",") + `}}`}
		_, body := framedBatch(t, typedTopic(t, b, name, wide), `{}`)
		requests = append(requests, batchRequest(name, body))
	}
	return requests
}

// lookupLoad joins orders with a table of 60 MB, in a view whose results exceed their cache and in a derivation.
func lookupLoad(t *testing.T, b *harness.Broker) (requests []heavyRequest) {
	const batches, rows = 75, 800
	c := b.Client(t)
	cliOutput(t, b, "module", "push", "--builtin", "lookup")
	cliOutput(t, b, "topic", "create", "customers", "--partitions", "1", "--cleanup", "compact")
	topic(t, c, "orders", 1)
	topic(t, c, "joined", 1)
	for i := range batches {
		var customers, orders []string
		for row := range rows {
			customers = append(customers, fmt.Sprintf(`%d={"name":"%01000d"}`, i*rows+row, row))
			orders = append(orders, fmt.Sprintf(`{"customer_id":%d}`, row*batches+i))
		}
		produce(t, c, "customers", 0, customers...)
		produce(t, c, "orders", 0, orders...)
		if i%3 == 0 {
			requests = append(requests, viewRequest("full-orders", i*rows))
		}
	}
	const join = `lookup,config={"table":"customers","key":"value.customer_id","into":"customer"}`
	cliOutput(t, b, "view", "create", "full-orders", "--topic", "orders", "-s", join)
	cliOutput(t, b, "derive", "create", "join", "--topic", "orders", "--output", "joined", "-s", join)
	return requests
}

// sinkLoad starts many sinks with large records whose endpoint hangs, and one sink whose endpoint counts its requests.
func sinkLoad(t *testing.T, b *harness.Broker, records int) (delivered *atomic.Int64) {
	c, delivered := b.Client(t), new(atomic.Int64)
	hung := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { <-t.Context().Done() }))
	t.Cleanup(hung.Close)
	healthy := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if _, err := io.Copy(io.Discard, r.Body); err == nil {
			delivered.Add(1)
		}
	}))
	t.Cleanup(healthy.Close)
	topic(t, c, "documents", 1)
	put := func(name, url string) {
		spec := api.SinkSpec{Topic: "documents", HTTP: &api.HTTPDestination{URL: url, Format: api.SinkFormatJSON}}
		must(sinksOf(c).Put(deadline(t), name, spec))(t)
	}
	for i := range 250 {
		put(fmt.Sprint("customer-", i), hung.URL)
	}
	put("healthy", healthy.URL)
	for range records {
		produceBatch(t, c, "documents", 0, batch(t, record.BuilderOptions{}, strings.Repeat("x", 900_000)))
	}
	return delivered
}

// sendUntilServed repeats a request after a retriable refusal.
func (r heavyRequest) sendUntilServed(t *testing.T, b *harness.Broker) {
	for ctx, pace := deadline(t), time.Tick(time.Second); !t.Failed() && !r.send(t, b); <-pace {
		if ctx.Err() != nil {
			t.Errorf("%s was never served", r.name)
		}
	}
}

func TestAllConsumersStayWithinTheMemoryLimit(t *testing.T) {
	if os.Getenv("WASMILL_TEST_MEMORY") == "" {
		t.Skip("loads every feature at once; set WASMILL_TEST_MEMORY=1")
	}
	const limit, documents, clientsPerRequest = 512 << 20, 20, 4
	b := startWithin(t, limit)
	requests := append(schemaLoad(t, b), lookupLoad(t, b)...)
	delivered := sinkLoad(t, b, documents)
	topic(t, b.Client(t), "plain", 4)
	for _, r := range heavyRequests(t) {
		if strings.HasPrefix(r.path, "/v1/topics/plain/") {
			requests = append(requests, r)
		}
	}
	for _, r := range requests { // the views have records afterward
		r.sendUntilServed(t, b)
	}
	var clients sync.WaitGroup
	for range clientsPerRequest {
		for _, r := range requests {
			clients.Go(func() { r.sendUntilServed(t, b) })
		}
	}
	cliOutput(t, b, "module", "push", "--builtin", "pii") // the compiler runs during the load
	clients.Wait()
	awaitEnd(t, b.Client(t), "joined", 0, 60_000)
	awaitSink(t, b.Client(t), "healthy", func(*api.Sink) bool { return delivered.Load() >= documents })
	_, peak := b.Memory(t)
	t.Logf("peak RSS %d MiB", peak>>20)
	if peak > limit {
		t.Errorf("the broker exceeds its limit of %d MiB", limit>>20)
	}
	if log := b.Log(); !strings.Contains(log, "limit=512MiB") || strings.Contains(log, "exceed the memory limit") {
		t.Error("want budgets that are derived from the limit and fit it")
	}
}
