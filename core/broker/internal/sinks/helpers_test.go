package sinks_test

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

const adminToken = "admin-token-of-the-test"

func must[T any](v T, err error) func(*testing.T) T {
	return func(t *testing.T) T {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return v
	}
}

// await waits until check reports no difference.
func await(t *testing.T, check func() (difference string)) {
	t.Helper()
	late := time.After(2 * time.Minute)
	for {
		difference := check()
		if difference == "" {
			return
		}
		select {
		case <-late:
			t.Fatal(difference)
		case <-time.After(10 * time.Millisecond):
		}
	}
}

func differ[T comparable](what string, got, want T) string {
	if got == want {
		return ""
	}
	return fmt.Sprintf("%s: got %+v, want %+v", what, got, want)
}

func wantValues(t *testing.T, got []string, want ...string) {
	t.Helper()
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// world is a real broker with the topics in, dead and replies, and an endpoint.
type world struct {
	*brokertest.Broker
	*endpoint
	t       *testing.T
	admin   context.Context
	options broker.Options
}

func allowLoopback(o *broker.Options) { o.AllowOutbound = []string{"127.0.0.1"} }

func start(t *testing.T, changes ...func(*broker.Options)) *world {
	t.Helper()
	t.Parallel()
	w := &world{t: t, endpoint: newEndpoint(t), admin: t.Context()}
	o := broker.Options{DataDir: t.TempDir()}
	for _, change := range append(changes, allowLoopback) {
		change(&o)
	}
	w.open(o)
	for _, name := range []string{"in", "dead", "replies"} {
		w.topic(name, 1, nil)
	}
	return w
}

func (w *world) open(o broker.Options) {
	if w.Broker, w.options = brokertest.OpenWith(w.t, o), o; o.Auth.AdminToken != "" {
		w.admin = w.as(adminToken)
	}
}

// view stores a view of wasmtest.Commands: a value that begins with d is filtered out, r is rejected, t traps, and e
// loses one byte per stage.
func (w *world) view(name, topic string, stages int) {
	w.t.Helper()
	m, _, err := w.PutModule(w.admin, "commands", wasmtest.Commands(0))
	w.check(err)
	spec := api.ViewSpec{Topic: topic, Stages: slices.Repeat([]api.Stage{{Module: m.Name, Version: m.Version}}, stages)}
	_, _, err = w.PutView(w.admin, name, spec, nil)
	w.check(err)
}

func (w *world) as(token string) context.Context {
	id := must(w.Security().Authenticate(w.t.Context(), broker.Credentials{Token: token}))(w.t)
	return broker.CalledBy(w.t.Context(), broker.Caller{Address: "127.0.0.1:9", Identity: id})
}

func (w *world) check(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

func (w *world) wantError(err error, code errcode.Code, text string) {
	w.t.Helper()
	if !errcode.Is(err, code) || !strings.Contains(err.Error(), text) {
		w.t.Errorf("got %v, want %v with %q", err, code, text)
	}
}

func (w *world) topic(name string, partitions int32, config map[string]string) {
	w.t.Helper()
	must(w.CreateTopic(w.admin, api.TopicSpec{Name: name, Partitions: partitions, Config: config}))(w.t)
}

func (w *world) secret(name, value string) {
	w.t.Helper()
	_, _, err := w.Security().PutSecret(w.admin, name, api.SecretSpec{Value: value})
	w.check(err)
}

// inputs parses records of the form VALUE or KEY=VALUE.
func inputs(texts ...string) (records []broker.InputRecord) {
	for _, text := range texts {
		r := record.Record{Value: []byte(text), Timestamp: time.Now().UnixMilli()}
		if key, value, ok := strings.Cut(text, "="); ok {
			r.Key, r.Value = []byte(key), []byte(value)
		}
		records = append(records, broker.InputRecord{Record: r, Partition: broker.AnyPartition})
	}
	return records
}

func (w *world) produce(topic string, texts ...string) {
	w.t.Helper()
	w.write(topic, inputs(texts...))
}

func (w *world) write(topic string, records []broker.InputRecord) {
	w.t.Helper()
	for _, p := range must(w.ProduceRecords(w.admin, topic, records))(w.t).Partitions {
		if p.Error != nil {
			w.t.Fatal(p.Error)
		}
	}
}

// records returns the records of a topic with one partition.
func (w *world) records(topic string) (all []record.Record) {
	w.t.Helper()
	for offset := int64(0); ; {
		response := must(w.Fetch(w.admin, brokertest.FetchOf(topic, 0, offset)))(w.t)
		p := response.Partitions[0]
		batches := slices.Clone(p.Batches)
		response.Release()
		if p.Err != nil {
			w.t.Fatal(p.Err)
		}
		for batch, err := range record.All(batches) {
			w.check(err)
			all = append(all, must(record.NewDecoder(record.StoredLimits()).Decode(batch, nil))(w.t)...)
		}
		if offset = p.NextOffset; offset >= p.HighWatermark {
			return all
		}
	}
}

func valuesOf(records []record.Record) (values []string) {
	for _, r := range records {
		values = append(values, string(r.Value))
	}
	return values
}

func headerOf(r record.Record, key string) string {
	for _, h := range slices.Backward(r.Headers) {
		if string(h.Key) == key {
			return string(h.Value)
		}
	}
	return ""
}

// spec delivers the topic in to the endpoint.
func (w *world) spec() api.SinkSpec {
	return api.SinkSpec{Topic: "in", HTTP: &api.HTTPDestination{URL: w.URL + "/hook"}}
}

func (w *world) connectors() broker.Connectors { return broker.Connectors{Broker: w.Broker.Broker} }

func (w *world) tryPut(ctx context.Context, spec api.SinkSpec) error {
	_, _, err := w.connectors().Put(ctx, api.KindSink, "s", must(json.Marshal(spec))(w.t), broker.PutOptions{})
	return err
}

func (w *world) put(spec api.SinkSpec) { w.t.Helper(); w.check(w.tryPut(w.admin, spec)) }

func (w *world) pause(paused bool) {
	w.t.Helper()
	must(w.connectors().Alter(w.admin, api.KindSink, "s", api.ConnectorChange{Paused: &paused}, nil))(w.t)
}

func (w *world) describe() (s api.Sink) {
	w.t.Helper()
	text := must(json.Marshal(must(w.connectors().Describe(w.admin, api.KindSink, "s"))(w.t)))(w.t)
	w.check(json.Unmarshal(text, &s))
	return s
}

func (w *world) awaitCounts(want api.SinkCounts) {
	w.t.Helper()
	await(w.t, func() string {
		s := w.describe()
		if difference := differ("counts", s.Status.SinkCounts, want); difference != "" {
			return fmt.Sprintf("%s; the sink is %s: %s", difference, s.State, s.LastError)
		}
		return ""
	})
}

func (w *world) awaitState(state api.ConnectorState, text string) (s api.Sink) {
	w.t.Helper()
	await(w.t, func() string {
		if s = w.describe(); s.State == state && strings.Contains(s.LastError, text) {
			return ""
		}
		return fmt.Sprintf("the sink is %s with %q, want %s with %q", s.State, s.LastError, state, text)
	})
	return s
}

// request is what the endpoint has received.
type request struct {
	*http.Request
	body string
	at   time.Time
}

func (r request) id() string { return r.Header.Get("Webhook-Id") }

func (r request) key() string { return r.Header.Get("Wasmill-Key") }

type handler func(http.ResponseWriter, request)

// endpoint is an HTTP server that records its requests. It responds with 200 until it gets a handler.
type endpoint struct {
	*httptest.Server
	mu       sync.Mutex // guards the fields below
	handler  handler
	received []request
}

func newEndpoint(t *testing.T) *endpoint {
	e := new(endpoint)
	e.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, raw *http.Request) {
		body, err := io.ReadAll(raw.Body)
		if err != nil {
			return
		}
		r := request{raw, string(body), time.Now()}
		e.mu.Lock()
		e.received = append(e.received, r)
		handle := e.handler
		e.mu.Unlock()
		if handle != nil {
			handle(w, r)
		}
	}))
	t.Cleanup(e.Server.Close)
	return e
}

func (e *endpoint) handle(h handler) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.handler = h
}

func (e *endpoint) respond(status int) {
	e.handle(func(w http.ResponseWriter, _ request) { w.WriteHeader(status) })
}

// refuse responds with 422 to the requests that contain a text, and quotes them.
func (e *endpoint) refuse(text string) {
	e.handle(func(w http.ResponseWriter, r request) {
		if strings.Contains(r.body, text) {
			http.Error(w, "cannot use "+r.body+r.Header.Get("Authorization"), http.StatusUnprocessableEntity)
		}
	})
}

func (e *endpoint) requests() []request {
	e.mu.Lock()
	defer e.mu.Unlock()
	return slices.Clone(e.received)
}

func (e *endpoint) bodies() (bodies []string) {
	for _, r := range e.requests() {
		bodies = append(bodies, r.body)
	}
	return bodies
}

func (w *world) awaitRequests(n int) []request {
	w.t.Helper()
	await(w.t, func() string { return differ("requests", min(len(w.requests()), n), n) })
	return w.requests()
}

// numbered returns n records whose values count from first, spread over keys.
func numbered(first, n, keys int) (texts []string) {
	for i := first; i < first+n; i++ {
		texts = append(texts, fmt.Sprintf("k%d=%06d", i%keys, i))
	}
	return texts
}

// wantKeyOrder checks that n different values have arrived, and that those of each key first arrived in order.
func wantKeyOrder(t *testing.T, requests []request, n int) {
	t.Helper()
	ids, last := map[string]string{}, map[string]string{}
	for _, r := range requests {
		if id, seen := ids[r.body]; seen {
			if id != r.id() {
				t.Fatalf("record %s has the ids %s and %s", r.body, id, r.id())
			}
			continue
		}
		if r.body < last[r.key()] {
			t.Fatalf("record %s of key %s arrived after %s", r.body, r.key(), last[r.key()])
		}
		ids[r.body], last[r.key()] = r.id(), r.body
	}
	if len(ids) != n {
		t.Errorf("%d different records arrived, want %d", len(ids), n)
	}
}
