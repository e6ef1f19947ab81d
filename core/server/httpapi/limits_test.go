package httpapi

import (
	"bytes"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/guard/admission"
	"github.com/wasmill/wasmill/core/record/recordtest"
)

const produceHead = "POST /v1/topics/t/records HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\n"

func TestBodyTooLarge(t *testing.T) {
	t.Parallel()
	ts := serve(t, Options{MaxBodyBytes: 100_000})
	a := ts.post("/v1/topics/t/records", "text/plain", strings.Repeat("x", 100_001))
	p := ts.wantCode(errcode.RecordListTooLarge, a)
	if p["max_body_bytes"] != 100_000.0 || p["content_length"] != 100_001.0 {
		t.Errorf("problem %v", p)
	}
	ts.want(http.StatusOK, ts.post("/v1/topics/t/records", "text/plain", strings.Repeat("x", 100_000)))
	// Chunked: the length shows only while reading.
	chunked := func(n int) answer {
		return ts.do("POST", "/v1/topics/t/records", io.MultiReader(strings.NewReader(strings.Repeat("x", n))), "Content-Type", "text/plain")
	}
	ts.want(http.StatusOK, chunked(100_000))
	ts.want(http.StatusOK, chunked(0))
	ts.wantCode(errcode.RecordListTooLarge, chunked(100_001))
	if n := ts.appended(); n != 3 {
		t.Errorf("%d records, want 3", n)
	}
}

// A refusal reaches a client that is still sending a body far too large to be drained.
func TestRefusalReachesASendingClient(t *testing.T) {
	ts := serve(t, Options{MaxBodyBytes: 100_000})
	for _, length := range []int{8 << 20, -1} {
		var body io.Reader = bytes.NewReader(make([]byte, 8<<20))
		if length < 0 {
			body = io.MultiReader(body)
		}
		ts.wantCode(errcode.RecordListTooLarge, ts.do("POST", "/v1/topics/t/records", body, "Content-Type", "text/plain"))
	}
}

// budgets divides total bytes, half of which is for bodies.
func budgets(t *testing.T, total int64) *admission.Controller {
	t.Helper()
	c, err := admission.New(total)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func TestBodyBudget(t *testing.T) {
	t.Parallel()
	ts := serve(t, Options{MaxBodyBytes: 64 << 10, MaxModuleBytes: 64 << 10, Admission: budgets(t, 128<<10)})
	entered, leave := make(chan struct{}), make(chan struct{})
	ts.broker.onProduce = func(context.Context) error {
		entered <- struct{}{}
		<-leave
		return nil
	}
	body := strings.Repeat("x", 40<<10)
	first := make(chan answer, 1)
	go func() { first <- ts.post("/v1/topics/t/records", "text/plain", body) }()
	<-entered
	a := ts.post("/v1/topics/t/records", "text/plain", body)
	ts.wantCode(errcode.Overloaded, a)
	if got := a.Header.Get("Retry-After"); got != "1" {
		t.Errorf("Retry-After %q", got)
	}
	// What needs no body goes on.
	ts.want(http.StatusOK, ts.get("/v1/topics"))
	close(leave)
	ts.want(http.StatusOK, <-first)
	ts.broker.onProduce = nil
	ts.want(http.StatusOK, ts.post("/v1/topics/t/records", "text/plain", body))
}

// Clients that announce large bodies and send nothing do not keep others from being served.
func TestAnnouncedBodiesHoldLittle(t *testing.T) {
	ts := serve(t, Options{Admission: budgets(t, 128<<20)})
	var idle []io.Closer
	for range 8 {
		idle = append(idle, ts.raw(produceHead+"Content-Length: 30000000\r\n\r\n{\"records\":"))
	}
	body := strings.Repeat(string(recordtest.Batch(t, strings.Repeat("x", 1<<20))), 20)
	ts.want(http.StatusOK, ts.post("/v1/topics/t/records?partition=0", mediaBatches, body))
	for _, c := range idle {
		c.Close()
	}
	// One that could never be held in full is refused before any of it is read.
	if !ts.memory.Bodies.TryAcquire(40 << 20) {
		t.Fatal("abandoned uploads hold their memory")
	}
	c := ts.raw(produceHead + "Content-Length: 30000000\r\n\r\n{")
	if err := c.CloseWrite(); err != nil {
		t.Fatal(err)
	}
	ts.wantCode(errcode.Overloaded, ts.readAnswer(c))
	ts.memory.Bodies.Release(40 << 20)
}

func TestTruncatedUpload(t *testing.T) {
	t.Parallel()
	ts := serve(t, Options{})
	record := `{"records":[{"value":"` + strings.Repeat("x", 20_000) + `"}]}`
	for name, request := range map[string]string{
		"short body":   produceHead + "Content-Length: 20\r\n\r\n" + `{"records":[{}`,
		"long body":    produceHead + fmt.Sprintf("Content-Length: %d\r\n\r\n", len(record)) + record[:15_000],
		"no body":      produceHead + "Content-Length: 20\r\n\r\n",
		"broken chunk": produceHead + "Transfer-Encoding: chunked\r\n\r\n10\r\n{\"records\"",
		"chunks break": produceHead + "Transfer-Encoding: chunked\r\n\r\n10\r\n{\"records\":[{}]}\r\n",
	} {
		t.Run(name, func(t *testing.T) {
			ts.t = t
			c := ts.raw(request)
			if err := c.CloseWrite(); err != nil {
				t.Fatal(err)
			}
			ts.wantCode(errcode.RequestIncomplete, ts.readAnswer(c))
		})
	}
	if n := ts.appended(); n != 0 {
		t.Errorf("%d records of broken uploads were appended", n)
	}
}

func TestSlowUpload(t *testing.T) {
	ts := serve(t, Options{BodyGrace: 60 * time.Millisecond, MinBodyRate: 1000})
	c := ts.raw(produceHead + "Content-Length: 1000\r\n\r\n{\"records\":")
	p := ts.wantCode(errcode.RequestIncomplete, ts.readAnswer(c))
	if p["received_bytes"] != 11.0 {
		t.Errorf("problem %v", p)
	}
}

func TestSlowHeaders(t *testing.T) {
	ts := serve(t, Options{HeaderTimeout: 60 * time.Millisecond})
	c := ts.raw("POST /v1/topics/t/records HTTP/1.1\r\nHost: x\r\nX-Slow: ")
	ts.wantCode(errcode.RequestIncomplete, ts.readAnswer(c))
	// A connection that never sends anything is closed too.
	silent := ts.dial()
	if _, err := io.ReadAll(silent); err != nil {
		t.Errorf("a silent connection: %v", err)
	}
}

func TestLargeHeaders(t *testing.T) {
	t.Parallel()
	ts := serve(t, Options{MaxHeaderBytes: 4096})
	c := ts.raw("GET /v1/topics HTTP/1.1\r\nHost: x\r\nX-Big: " + strings.Repeat("x", 5000) + "\r\n\r\n")
	p := ts.wantCode(errcode.InvalidRequest, ts.readAnswer(c))
	if p["max_header_bytes"] != 4096.0 {
		t.Errorf("problem %v", p)
	}
	ts.wantCode(errcode.InvalidRequest, ts.readAnswer(ts.raw("not http at all\r\n\r\n")))
}

// A connection that is closed with unread data is reset, and a client that is still sending loses the response.
func TestRefusalDoesNotResetTheConnection(t *testing.T) {
	t.Parallel()
	ts := serveTLS(t, Options{MaxHeaderBytes: 4096, MaxBodyBytes: 10_000}, true)
	const unknown = "POST /unknown HTTP/1.1\r\nHost: x\r\n"
	const sized = "Content-Length: 20000\r\n\r\n"
	for transport, send := range map[string]func(string) net.Conn{
		"plaintext": func(request string) net.Conn { return ts.raw(request) },
		"TLS":       func(request string) net.Conn { return ts.send(tls.VersionTLS13, request) },
		"plaintext on the TLS port": func(request string) net.Conn {
			c := ts.socket()
			ts.write(c, request)
			return c
		},
	} {
		for head, code := range map[string]errcode.Code{
			produceHead + "X-Big: " + strings.Repeat("x", 5000) + "\r\n" + sized: errcode.InvalidRequest,
			"not HTTP\r\n" + sized:                                 errcode.InvalidRequest,
			unknown + "Expect: 100-continue\r\n" + sized:           errcode.NotFound,
			unknown + "Connection: close\r\n" + sized:              errcode.NotFound,
			unknown + "Content-Length: 1000000\r\n\r\n":            errcode.NotFound,
			unknown + "Transfer-Encoding: chunked\r\n\r\nffff\r\n": errcode.NotFound,
		} {
			c := send(head + strings.Repeat("x", 20_000))
			ts.wantCode(code, ts.readAnswer(c))
			if _, err := io.Copy(io.Discard, c); err != nil {
				t.Errorf("%s: after the response to %.70q: %v", transport, head, err)
			}
			c.Close()
		}
	}
}

func TestRouting(t *testing.T) {
	t.Parallel()
	ts := serve(t, Options{})
	for _, path := range []string{"/", "/v1", "/v2/topics", "/v1/topics/", "/v1/topics/a/b", "/v1/topics//records", "/v1/a/b/c/d/e/f/g/h/i", "/v1/topics/t/%2e%2e"} {
		ts.wantCode(errcode.NotFound, ts.get(path))
	}
	for _, c := range []struct{ method, path, allow string }{
		{"PUT", "/v1/topics", "GET, HEAD, OPTIONS, POST"},
		{"GET", "/v1/modules/m/dry-run", "OPTIONS, POST"},
		{"PUT", "/v1/topics/t", "DELETE, GET, HEAD, OPTIONS, PATCH"},
		{"BREW", "/healthz", "GET, HEAD, OPTIONS"},
	} {
		a := ts.do(c.method, c.path, nil)
		ts.wantCode(errcode.MethodNotAllowed, a)
		if got := a.Header.Get("Allow"); got != c.allow {
			t.Errorf("%s %s: Allow %q, want %q", c.method, c.path, got, c.allow)
		}
	}
	// An escaped slash belongs to the name.
	ts.wantCode(errcode.UnknownTopicOrPartition, ts.get("/v1/topics/a%2Fb"))
	a := ts.want(http.StatusOK, ts.do("HEAD", "/v1/topics/t", nil))
	if a.ContentLength <= 0 || len(a.body) != 0 {
		t.Errorf("HEAD: Content-Length %d, %d bytes", a.ContentLength, len(a.body))
	}
}

func TestPanicIsContained(t *testing.T) {
	t.Parallel()
	ts := serve(t, Options{})
	ts.broker.onProduce = func(context.Context) error { panic("boom") }
	a := ts.post("/v1/topics/t/records", mediaJSON, `{"records":[{}]}`)
	p := ts.wantCode(errcode.Unknown, a)
	if strings.Contains(fmt.Sprint(p), "boom") {
		t.Errorf("the panic is told to the client: %v", p)
	}
	ts.want(http.StatusOK, ts.get("/healthz"))
}

// Requests that come in one go are answered in order, each with its own bytes.
func TestPipelinedRequests(t *testing.T) {
	t.Parallel()
	ts := serve(t, Options{})
	ts.fill(1)
	get := "GET /v1/topics/t/partitions/0/records HTTP/1.1\r\nHost: x\r\nAccept: " + mediaNDJSON + "\r\n"
	c := ts.raw(strings.Repeat(get+"\r\n", 3) + get + "Connection: close\r\n\r\n")
	all, err := io.ReadAll(c)
	if err != nil {
		t.Fatal(err)
	}
	if n := bytes.Count(all, []byte(`"value":"v0"}`)); n != 4 {
		t.Errorf("%d good answers of 4: %s", n, all)
	}
}

func TestOptionsReportEveryFault(t *testing.T) {
	_, err := New(Options{MaxRecords: -1, MaxWait: -1, Admission: budgets(t, admission.MinTotal)}, nil)
	if err == nil {
		t.Fatal("accepted")
	}
	for _, name := range []string{"MaxRecords", "MaxWait", "Admission"} {
		if !strings.Contains(err.Error(), name) {
			t.Errorf("%s is not named: %v", name, err)
		}
	}
}

// TestBodyThatIsNotCertain: what might be another body than the client's is refused, and stores nothing.
func TestBodyThatIsNotCertain(t *testing.T) {
	t.Parallel()
	ts := serve(t, Options{})
	for name, c := range map[string]struct {
		request string
		status  int
	}{
		"HTTP/1.0 without a length": {"POST /v1/topics/t/records HTTP/1.0\r\nHost: x\r\n\r\nabc", http.StatusBadRequest},
		"HTTP/1.0 with a length":    {"POST /v1/topics/t/records HTTP/1.0\r\nHost: x\r\nContent-Length: 3\r\n\r\nabc", http.StatusOK},
		"HTTP/1.1 without a body":   {"POST /v1/topics/t/records HTTP/1.1\r\nHost: x\r\n\r\n", http.StatusOK},
		"two types":                 {"POST /v1/topics/t/records HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\ncontent-type: text/plain\r\nContent-Length: 3\r\n\r\nabc", http.StatusBadRequest},
	} {
		before := ts.appended()
		a := ts.readAnswer(ts.raw(c.request))
		if stored := ts.appended() - before; a.StatusCode != c.status || stored != 0 != (c.status == http.StatusOK) {
			t.Errorf("%s: status %d, %d batches stored: %s", name, a.StatusCode, stored, a.body)
		}
	}
}
