package httpapi

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/guard/admission"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/recordtest"
	"github.com/wasmill/wasmill/core/server/httpapi/internal/wire"
)

func TestMain(m *testing.M) {
	// The tests mostly wait, so more of them can run than there are processors. -parallel overrides this.
	// A test stays serial if it must act within a timeout of the server, or if it expects a port to stay closed.
	if err := flag.Set("test.parallel", "8"); err != nil {
		panic(err)
	}
	goleak.VerifyTestMain(m,
		// fasthttp's own, without a way to stop them: the clock for the Date header runs as long as
		// the process, a worker pool's cleaner notices after ten seconds that its server has ended.
		goleak.IgnoreAnyFunction("github.com/valyala/fasthttp.updateServerDate.func1"),
		goleak.IgnoreAnyFunction("github.com/valyala/fasthttp.(*workerPool).Start.func2"),
		// The benchmarks' client, likewise.
		goleak.IgnoreAnyFunction("github.com/valyala/fasthttp.(*HostClient).connsCleaner"),
	)
}

// The names and limits of the protocol are repeated here, so that a change to one fails a test.
const (
	mediaBatches  = "application/vnd.wasmill.batches"
	mediaFetch    = "application/vnd.wasmill.fetch"
	mediaJSON     = "application/json"
	mediaNDJSON   = "application/x-ndjson"
	mediaSSE      = "text/event-stream"
	mediaWasm     = "application/wasm"
	mediaScript   = "text/javascript"
	mediaOctets   = "application/octet-stream"
	mediaRegistry = "application/vnd.schemaregistry.v1+json"

	headerHighWatermark  = "Wasmill-High-Watermark"
	headerLogStart       = "Wasmill-Log-Start-Offset"
	headerNextOffset     = "Wasmill-Next-Offset"
	headerLeader         = "Wasmill-Leader"
	headerRebalance      = "Wasmill-Rebalance"
	headerRequestID      = "X-Request-Id"
	headerIdempotencyKey = "Idempotency-Key"

	codingZstd = "zstd"
	codingGzip = "gzip"

	maxAdminBytes    = 1 << 20
	maxDecodeValues  = 100
	preflightSeconds = "600"
)

func allRoutes(t *testing.T) []*wire.Route {
	t.Helper()
	return routes(Options{}.withDefaults(), openBroker(t, broker.Options{}))
}

// testTimeout is far beyond what any step of a test takes.
const testTimeout = time.Minute

// testServer is a server on a loopback socket.
type testServer struct {
	t      *testing.T
	broker *hookedBroker // set by serve
	server *Server
	memory *admission.Controller
	addr   string
	client *http.Client
	served chan error
}

// serve starts a server over a hookedBroker with topic "t" of two partitions. It is shut down when the test ends, and
// every fetch response must then be released.
func serve(t *testing.T, o Options) *testServer {
	t.Helper()
	o.Admission = cmp.Or(o.Admission, admission.Default())
	b := &hookedBroker{Broker: openBroker(t, broker.Options{Admission: o.Admission})}
	t.Cleanup(func() {
		if n := b.lent.Load() - b.released.Load(); n != 0 {
			t.Errorf("%d fetched answers were never released", n)
		}
	})
	config := map[string]string{"retention.ms": "-1", "max.message.bytes": fmt.Sprint(16 << 20)}
	if _, err := b.CreateTopic(t.Context(), api.TopicSpec{Name: "t", Partitions: 2, Config: config}); err != nil {
		t.Fatal(err)
	}
	ts := serveRoutes(t, o, b.Broker, routesThrough(b))
	ts.broker = b
	return ts
}

// serveReal serves a broker without hooks and topics.
func serveReal(t *testing.T) *testServer {
	t.Helper()
	return serveRealWith(t, Options{Admission: admission.Default()})
}

func serveRealWith(t *testing.T, o Options) *testServer {
	t.Helper()
	return serveBroker(t, o, openBroker(t, broker.Options{Admission: o.Admission}))
}

// expectMemoryBack checks at the test's end, after all that is to be cleaned up later than this call, that nothing
// of the memory for requests is held.
func expectMemoryBack(t testing.TB, memory *admission.Controller) {
	t.Cleanup(func() {
		// A shutdown that has given up does not wait for its handlers.
		late, tick := time.After(time.Minute), time.Tick(time.Millisecond)
		for slices.ContainsFunc(memory.Usage(), func(u admission.Usage) bool { return u.InUse != 0 }) {
			select {
			case <-tick:
			case <-late:
				t.Fatalf("memory was not given back: %+v", memory.Usage())
			}
		}
	})
}

// announcingListener reports each call of Accept.
type announcingListener struct {
	net.Listener
	announce func()
}

func (ln announcingListener) Accept() (net.Conn, error) {
	ln.announce()
	return ln.Listener.Accept()
}

func serveBroker(t *testing.T, o Options, b *broker.Broker) *testServer {
	t.Helper()
	return serveRoutes(t, o, b, routes)
}

func serveRoutes(t *testing.T, o Options, b *broker.Broker, routes routeTable) *testServer {
	t.Helper()
	s, err := newServer(o, b, routes)
	if err != nil {
		t.Fatal(err)
	}
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	ts := &testServer{t: t, server: s, memory: o.Admission, addr: ln.Addr().String(), served: make(chan error, 1)}
	// Every answer of every test must be one that the API document describes.
	transport := &http.Transport{DisableCompression: true}
	ts.client = &http.Client{Transport: conforming{t, transport}, Timeout: testTimeout}
	accepting := make(chan struct{})
	go func() { ts.served <- s.Serve(announcingListener{ln, sync.OnceFunc(func() { close(accepting) })}) }()
	<-accepting // or an early shutdown would precede Serve
	t.Cleanup(func() {
		transport.CloseIdleConnections()
		ts.shutdown()
	})
	return ts
}

func (ts *testServer) shutdown() {
	ts.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), testTimeout)
	defer cancel()
	if err := ts.server.Shutdown(ctx); err != nil {
		ts.t.Errorf("shutdown: %v", err)
	}
	if ts.served != nil {
		if err := <-ts.served; err != nil {
			ts.t.Errorf("serve: %v", err)
		}
		ts.served = nil
	}
}

// answer is a response whose body was read.
type answer struct {
	*http.Response
	body []byte
}

// do sends a request; header pairs follow the body.
func (ts *testServer) do(method, path string, body io.Reader, header ...string) answer {
	ts.t.Helper()
	req, err := http.NewRequest(method, "http://"+ts.addr+path, body)
	if err != nil {
		ts.t.Fatal(err)
	}
	for i := 0; i+1 < len(header); i += 2 {
		req.Header.Set(header[i], header[i+1])
	}
	resp, err := ts.client.Do(req)
	if err != nil {
		ts.t.Fatalf("%s %s: %v", method, path, err)
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	if err != nil {
		ts.t.Fatalf("%s %s: read answer: %v", method, path, err)
	}
	return answer{resp, b}
}

func (ts *testServer) get(path string, header ...string) answer {
	ts.t.Helper()
	return ts.do("GET", path, nil, header...)
}

func (ts *testServer) post(path, contentType, body string, header ...string) answer {
	ts.t.Helper()
	return ts.do("POST", path, strings.NewReader(body), append([]string{"Content-Type", contentType}, header...)...)
}

// want checks the status and hands the answer on.
func (ts *testServer) want(status int, a answer) answer {
	ts.t.Helper()
	if a.StatusCode != status {
		ts.t.Fatalf("%s %s: status %d, want %d: %s", a.Request.Method, a.Request.URL.Path, a.StatusCode, status, a.body)
	}
	return a
}

// wantCode checks that the answer is problem details with the code, and gives its members.
func (ts *testServer) wantCode(code errcode.Code, a answer) map[string]any {
	ts.t.Helper()
	if got := a.Header.Get("Content-Type"); got != errcode.ProblemContentType {
		ts.t.Fatalf("Content-Type %q, want %q: %s", got, errcode.ProblemContentType, a.body)
	}
	var p map[string]any
	if err := json.Unmarshal(a.body, &p); err != nil {
		ts.t.Fatalf("problem: %v: %s", err, a.body)
	}
	if p["code"] != float64(code) || a.StatusCode != code.Info().HTTPStatus {
		ts.t.Fatalf("status %d, want %s: %s", a.StatusCode, code, a.body)
	}
	if p["detail"] == "" {
		ts.t.Errorf("%s comes without a detail", code)
	}
	return p
}

// object decodes a JSON answer.
func (ts *testServer) object(a answer) map[string]any {
	ts.t.Helper()
	var v map[string]any
	dec := json.NewDecoder(bytes.NewReader(a.body))
	dec.UseNumber()
	if err := dec.Decode(&v); err != nil {
		ts.t.Fatalf("answer: %v: %s", err, a.body)
	}
	return v
}

// batch makes a record batch of values v0, v1 ...
func batch(t testing.TB, n int) []byte {
	t.Helper()
	return recordtest.Build(t, record.BuilderOptions{}, recordtest.At(time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC).UnixMilli(), recordtest.Numbered(n))...)
}

// dial opens a raw connection.
func (ts *testServer) dial() *net.TCPConn {
	ts.t.Helper()
	c, err := net.Dial("tcp", ts.addr)
	if err != nil {
		ts.t.Fatal(err)
	}
	if err := c.SetDeadline(time.Now().Add(testTimeout)); err != nil {
		ts.t.Fatal(err)
	}
	ts.t.Cleanup(func() { c.Close() })
	return c.(*net.TCPConn)
}

// raw sends bytes as they are on a connection of their own.
func (ts *testServer) raw(request string) *net.TCPConn {
	ts.t.Helper()
	c := ts.dial()
	if _, err := io.WriteString(c, request); err != nil {
		ts.t.Fatal(err)
	}
	return c
}

// readAnswer reads one response from a raw connection.
func (ts *testServer) readAnswer(c net.Conn) answer {
	ts.t.Helper()
	resp, err := http.ReadResponse(bufio.NewReader(c), nil)
	if err != nil {
		ts.t.Fatalf("read answer: %v", err)
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	if err != nil {
		ts.t.Fatalf("read answer: %v", err)
	}
	return answer{resp, b}
}

// await polls a condition that no channel reports.
func (ts *testServer) await(what string, done func() bool) {
	ts.t.Helper()
	for late, tick := time.After(testTimeout), time.Tick(time.Millisecond); !done(); {
		select {
		case <-tick:
		case <-late:
			ts.t.Fatalf("timed out waiting until %s", what)
		}
	}
}
