package httpapi

import (
	"bufio"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/guard/admission"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/recordtest"
)

const realRecords = "/v1/topics/t/records"

// serveRealTopic serves a real broker with a topic "t".
func serveRealTopic(t *testing.T, o Options, partitions int) (*testServer, *admission.Controller) {
	t.Helper()
	o.Admission = cmp.Or(o.Admission, admission.Default())
	ts := serveRealWith(t, o)
	spec := fmt.Sprintf(`{"name":"t","partitions":%d,"config":{"flush":"relaxed"}}`, partitions)
	ts.want(http.StatusCreated, ts.post("/v1/topics", mediaJSON, spec))
	return ts, o.Admission
}

// leaveOnly holds all of a budget but n bytes.
func leaveOnly(t *testing.T, b *admission.Budget, n int64) (release func()) {
	t.Helper()
	if err := b.Acquire(t.Context(), b.Limit()-n); err != nil {
		t.Fatal(err)
	}
	return func() { b.Release(b.Limit() - n) }
}

// Each body fits into the budget, but the data derived from it does not.
func TestParsedRecordsAreCounted(t *testing.T) {
	t.Parallel()
	ts, memory := serveRealTopic(t, Options{}, 2)
	var keyed []string
	for i := range 400 {
		keyed = append(keyed, fmt.Sprintf("%d=%01000d", i, 0))
	}
	for _, c := range []struct{ form, body string }{
		{mediaNDJSON, strings.Repeat(`{"value":1}`+"\n", 5000)},
		{mediaJSON, `{"records":[` + strings.Repeat(`{},`, 5000) + `{}]}`},
		{mediaNDJSON, strings.Repeat(`{"headers":{`+strings.Repeat(`"":1,`, 999)+`"":1}}`+"\n", 20)},
		{"text/plain", strings.Repeat("x", 400_000)},
		{mediaBatches, string(recordtest.Build(t, record.BuilderOptions{}, recordtest.Pairs(keyed...)...))},
	} {
		release := leaveOnly(t, memory.Bodies, 1<<20)
		refused := ts.post(realRecords, c.form, c.body)
		release()
		ts.wantCode(errcode.Overloaded, refused)
		ts.want(http.StatusOK, ts.post(realRecords, c.form, c.body))
	}
}

func TestJSONResponseIsCutToTheFreeMemory(t *testing.T) {
	t.Parallel()
	const total = 60_000
	small, _ := admission.New(16 << 20)
	ts, memory := serveRealTopic(t, Options{Admission: small, MaxBodyBytes: 1 << 20, MaxModuleBytes: 1 << 20}, 1)
	ts.want(http.StatusOK, ts.post(realRecords, mediaNDJSON, strings.Repeat("{}\n", total)))
	defer leaveOnly(t, memory.Answers, 1500<<10)()
	page := ts.object(ts.want(http.StatusOK, ts.get(realRecords+"?max_bytes=300000")))
	if n := len(page["records"].([]any)); n == 0 || n > total/4 || page["next"] != fmt.Sprint("0:", n) {
		t.Errorf("%d records, next is %v", n, page["next"])
	}
	n := 0
	for line := range strings.Lines(string(ts.get(realRecords+"?max_bytes=300000", "Accept", mediaNDJSON).body)) {
		if !strings.Contains(line, fmt.Sprintf(`"offset":%d,`, n)) {
			t.Fatalf("line %d is %s", n, line)
		}
		n++
	}
	if n != total {
		t.Errorf("the stream has %d records", n)
	}
}

func TestInvalidOffsetsParameterWritesNothing(t *testing.T) {
	t.Parallel()
	ts, _ := serveRealTopic(t, Options{}, 1)
	ts.wantCode(errcode.InvalidRequest, ts.post(realRecords+"?offsets=maybe", "text/plain", "x"))
	if next := ts.object(ts.get(realRecords))["next"]; next != "0:0" {
		t.Errorf("next is %v", next)
	}
}

func TestConnectionBeyondTheLimitGetsAProblem(t *testing.T) {
	ts := serveRealWith(t, Options{Admission: admission.Default(), MaxConnections: 1})
	held := ts.dial()
	ts.wantCode(errcode.Overloaded, ts.post(realRecords, "text/plain", strings.Repeat("x", 100_000)))
	io.WriteString(held, "GET /healthz HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n")
	io.Copy(io.Discard, held)
	ts.want(http.StatusOK, ts.get("/healthz"))
}

func TestIdleNDJSONStreamStaysAliveAndParseable(t *testing.T) {
	t.Parallel()
	ts, _ := serveRealTopic(t, Options{KeepAlive: 10 * time.Millisecond}, 1)
	c := ts.raw("GET " + realRecords + "?follow&limit=1 HTTP/1.1\r\nHost: localhost\r\n\r\n")
	defer c.Close()
	resp, err := http.ReadResponse(bufio.NewReader(c), nil)
	if err != nil {
		t.Fatal(err)
	}
	body := bufio.NewReader(resp.Body)
	if _, err := body.Peek(2); err != nil {
		t.Fatal(err)
	}
	ts.want(http.StatusOK, ts.post(realRecords, "text/plain", "x"))
	if got, err := io.ReadAll(body); err != nil || !json.Valid(got) || strings.IndexByte(string(got), '\n') != len(got)-1 {
		t.Errorf("got %q, %v; want one line of JSON", got, err)
	}
}

func TestLongPositionIsLeftOutOfTheHeaders(t *testing.T) {
	if testing.Short() {
		t.Skip("creates 600 partitions")
	}
	t.Parallel()
	ts, _ := serveRealTopic(t, Options{}, 600)
	for headers, want := range map[string]bool{mediaJSON: false, mediaNDJSON: false, mediaNDJSON + "\r\nTE: trailers": true} {
		got, err := io.ReadAll(ts.raw("GET " + realRecords + " HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n" +
			"Accept: " + headers + "\r\n\r\n"))
		if err != nil || !strings.Contains(string(got), " 200 ") || strings.Contains(string(got), headerNextOffset+":") != want {
			t.Errorf("%q: %v: %.500s", headers, err, got)
		}
	}
}
