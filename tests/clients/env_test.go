//go:build unix

package clients

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"reflect"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/wasmill/wasmill/raftstore/peer/peertest"
	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

const scenarioTimeout = 3 * time.Minute

// An env is one run of a scenario with one driver.
type env struct {
	*testing.T
	ctx    context.Context
	driver string
	idle   chan *driverProcess

	broker   *harness.Broker
	security *harness.Security // nil without authentication
	admin    *client.Client    // bypasses the proxy
	proxy    *proxy
	tlsProxy *proxy
	trust    *tls.Config
	certFile string
}

func newEnv(t *testing.T, driver string, security *harness.Security) *env {
	e := &env{T: t, driver: driver, idle: make(chan *driverProcess, 8), security: security}
	e.broker = harness.Start(t, harness.Options{HTTP: peertest.FreeAddress(t), Security: security})
	ctx, cancel := context.WithTimeout(t.Context(), scenarioTimeout)
	t.Cleanup(cancel)
	e.ctx, e.admin = ctx, e.broker.Client(t)
	e.proxy, e.tlsProxy = e.newProxy(httptest.NewServer), e.newProxy(httptest.NewTLSServer)
	e.trust = e.tlsProxy.Client().Transport.(*http.Transport).TLSClientConfig
	e.certFile = filepath.Join(t.TempDir(), "cert.pem")
	cert := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: e.tlsProxy.Certificate().Raw})
	e.must(nil, os.WriteFile(e.certFile, cert, 0o600))
	return e
}

func (e *env) newProxy(start func(http.Handler) *httptest.Server) *proxy {
	p := &proxy{broker: e.broker.URL, upstream: &http.Transport{
		DisableKeepAlives: true, MaxResponseHeaderBytes: maxHeaderBytes,
	}}
	if e.security != nil {
		p.upstream.TLSClientConfig = e.security.TLS(e)
	}
	p.inject(forward)
	p.Server = start(p)
	e.Cleanup(func() {
		p.CloseClientConnections()
		p.Close()
	})
	return p
}

// run runs a job, by default on topic "t" through the proxy. It is safe for concurrent use.
func (e *env) run(j job, handle handler) (res result) {
	j.Server, j.Topic, j.Start = cmp.Or(j.Server, e.proxy.URL), cmp.Or(j.Topic, "t"), cmp.Or(j.Start, "earliest")
	j.TimeoutMS, j.Bytes = cmp.Or(j.TimeoutMS, 30_000), cmp.Or(j.Bytes, 1<<20)
	if e.security != nil && j.Server == e.broker.URL {
		j.CAFile = cmp.Or(j.CAFile, e.security.CAFile)
	}
	if handle == nil {
		handle = func(received) action { return next }
	}
	if e.driver == "go" {
		return runGo(e.ctx, j, e.trust, handle)
	}
	var d *driverProcess
	var err error
	select {
	case d = <-e.idle:
	default:
		d, err = startDriver(e.ctx, e.T, e.driver, e.certFile)
	}
	if err == nil {
		res, err = d.run(j, handle)
	}
	if err != nil {
		e.Error(err)
		return result{Error: err.Error()}
	}
	e.idle <- d
	return res
}

// ok runs a job that must succeed.
func (e *env) ok(j job, handle handler) result {
	e.Helper()
	res := e.run(j, handle)
	e.equal("error of "+j.Op, res.Error, "")
	return res
}

// read runs a job that must succeed, and returns its records. It stops after limit records unless that is 0.
func (e *env) read(j job, limit int) (records []received) {
	e.Helper()
	e.ok(j, func(r received) action {
		records = append(records, r)
		return actionIf(len(records) == limit, stop)
	})
	return records
}

// background starts a job. The returned function waits for its result.
func (e *env) background(j job, handle handler) func() result {
	var res result
	done := make(chan struct{})
	go func() {
		defer close(done)
		res = e.run(j, handle)
	}()
	e.Cleanup(func() { <-done })
	return func() result {
		<-done
		return res
	}
}

func (e *env) must(_ any, err error) {
	e.Helper()
	if err != nil {
		e.Fatal(err)
	}
}

func (e *env) equal(what string, got, want any) {
	e.Helper()
	if !reflect.DeepEqual(got, want) {
		e.Fatalf("%s:\n got %.600s\nwant %.600s", what, fmt.Sprintf("%+v", got), fmt.Sprintf("%+v", want))
	}
}

func (e *env) await(what string, condition func() bool) {
	e.Helper()
	for tick := time.Tick(10 * time.Millisecond); !condition(); <-tick {
		if e.ctx.Err() != nil || e.Failed() {
			e.Fatalf("gave up waiting for %s", what)
		}
	}
}

// restart kills the broker and starts it on the same data and address.
func (e *env) restart() {
	e.broker.Kill(e)
	e.start()
}

func (e *env) start() {
	e.broker = harness.Start(e, harness.Options{Data: e.broker.Data, HTTP: strings.TrimPrefix(e.broker.URL, "http://")})
	e.admin = e.broker.Client(e)
}

// commands uploads a module that drops values that begin with d, rejects those with r and keeps those with a digit. It
// is tiny, because a broker that runs under the race detector compiles slowly.
func (e *env) commands() []client.Stage {
	e.Helper()
	e.must(e.admin.PutModule(e.ctx, "commands", wasmtest.Commands(0)))
	return []client.Stage{{Module: "commands"}}
}

// topic creates a topic. Each setting is "name=value".
func (e *env) topic(name string, partitions int32, settings ...string) {
	e.Helper()
	spec := client.TopicSpec{Name: name, Partitions: partitions, Config: map[string]string{}}
	for _, setting := range settings {
		key, value, _ := strings.Cut(setting, "=")
		spec.Config[key] = value
	}
	e.must(e.admin.CreateTopic(e.ctx, spec))
}

// fill writes values to the partitions of topic "t" in turn.
func (e *env) fill(values ...string) {
	e.Helper()
	partitions, err := e.admin.PartitionCount(e.ctx, "t")
	e.must(nil, err)
	records := make([]client.JSONRecord, len(values))
	for i, value := range values {
		records[i] = client.NewJSONRecord(nil, []byte(value))
		records[i].Partition = new(int32(i) % partitions)
	}
	e.must(e.admin.ProduceRecords(e.ctx, "t", records))
}

// stored returns the committed records of a topic, read without the proxy.
func (e *env) stored(topic string) (records []received) {
	e.Helper()
	j := job{Op: "consume", Server: e.broker.URL, Topic: topic}
	if e.security != nil {
		j.Token, j.CAFile = e.security.AdminToken, e.security.CAFile
	}
	res := runGo(e.ctx, j, nil, func(r received) action {
		records = append(records, r)
		return next
	})
	e.equal("error reading "+topic, res.Error, "")
	return records
}

// group returns the number of members of group "g" and the sum of its committed offsets.
func (e *env) group() (members, committed int) {
	e.Helper()
	g, err := e.admin.Group(e.ctx, "g")
	if client.IsCode(err, client.CodeGroupIDNotFound) {
		return 0, 0
	}
	e.must(nil, err)
	for _, p := range g.Partitions {
		committed += int(max(p.Offset, 0))
	}
	return g.MemberCount, committed
}

func (e *env) members() int {
	n, _ := e.group()
	return n
}

func (e *env) committed() int {
	_, n := e.group()
	return n
}

// processAll copies the n records of topic "t" to "out" in transactions, and then crashes on one more record.
func (e *env) processAll(n int) {
	e.Helper()
	wait := e.background(job{Op: "process"}, func(r received) action { return actionIf(string(r.Value) == "end", crash) })
	e.await("the commit", func() bool { return e.committed() == n })
	e.fill("end")
	e.equal("error of process", wait().Error, "CRASH")
}

func actionIf(condition bool, a action) action {
	if condition {
		return a
	}
	return next
}

// sequence formats the numbers from 0 to n-1.
func sequence(format string, n int) (out []string) {
	for i := range n {
		out = append(out, fmt.Sprintf(format, i))
	}
	return out
}

// numbers returns n values in sorted order.
func numbers(n int) []string { return sequence("%04d", n) }

// inputs returns records with ASCII values for topic "t".
func inputs(values ...string) (out []input) {
	for _, value := range values {
		out = append(out, input{Topic: "t", Value: datum{Value: json.RawMessage(strconv.Quote(value))}})
	}
	return out
}

func values(records []received) (out []string) {
	for _, r := range records {
		out = append(out, string(r.Value))
	}
	return out
}
