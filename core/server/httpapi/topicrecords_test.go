package httpapi

import (
	"bufio"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/errcode"
)

// spread appends n records to each of topic t's two partitions.
func (ts *testServer) spread(n int) {
	ts.t.Helper()
	for p := range 2 {
		for range n {
			ts.want(http.StatusOK, ts.post(fmt.Sprintf("/v1/topics/t/records?partition=%d", p), "text/plain", "v"))
		}
	}
}

// One call reads a topic: in parts as JSON, each of which says where to go on, or as a whole.
func TestReadTopic(t *testing.T) {
	t.Parallel()
	const path = "/v1/topics/t/records"
	ts := serve(t, Options{})
	ts.spread(3)
	seen := map[string]bool{}
	offset, calls := "earliest", 0
	for ; len(seen) < 6; calls++ {
		v := ts.object(ts.want(http.StatusOK, ts.get(path+"?limit=4&offset="+offset)))
		records := v["records"].([]any)
		if len(records) == 0 || len(records) > 4 {
			t.Fatalf("%d records at %s", len(records), offset)
		}
		for _, r := range records {
			r := r.(map[string]any)
			seen[fmt.Sprint(r["partition"], ":", r["offset"])] = true
		}
		offset = v["next"].(string)
	}
	if offset != "0:3,1:3" || calls != 2 {
		t.Errorf("after %d calls the position is %s", calls, offset)
	}

	a := ts.want(http.StatusOK, ts.get(path, "Accept", mediaNDJSON))
	if n := strings.Count(string(a.body), "\n"); n != 6 || a.Trailer.Get(headerNextOffset) != "0:3,1:3" {
		t.Errorf("%d lines, and then %s %q", n, headerNextOffset, a.Trailer.Get(headerNextOffset))
	}
	a = ts.want(http.StatusOK, ts.get(path+"?limit=5&offset=1:1", "Accept", mediaNDJSON))
	if n := strings.Count(string(a.body), "\n"); n != 5 {
		t.Errorf("%d lines from 1:1 on: %s", n, a.body)
	}
	a = ts.want(http.StatusOK, ts.get(path+"?follow=false", "Accept", mediaSSE))
	if n := strings.Count(string(a.body), "data: {"); n != 6 || !strings.HasPrefix(string(a.body), "retry: 1000\n\nid: 0:-1,1:-1\n\nid: 0:0,1:-1\ndata: ") {
		t.Errorf("%d events: %s", n, a.body)
	}
	ts.wantCode(errcode.InvalidRequest, ts.get(path+"?offset=2"))
	ts.wantCode(errcode.InvalidRequest, ts.get(path+"?offset=2:0"))
	ts.wantCode(errcode.OffsetOutOfRange, ts.get(path+"?offset=1:9"))
	ts.wantCode(errcode.NotAcceptable, ts.get(path, "Accept", mediaBatches))
	ts.wantCode(errcode.UnknownTopicOrPartition, ts.get("/v1/topics/none/records"))
	if got := len(ts.object(ts.get("/v1/topics/t/partitions/0/records?limit=2"))["records"].([]any)); got != 2 {
		t.Errorf("%d records of one partition, want 2", got)
	}
	ts.wantCode(errcode.InvalidRequest, ts.get("/v1/topics/t/partitions/0/records?limit=2", "Accept", mediaBatches))
}

// Pages that a limit fills reach every partition, although the first has a backlog throughout.
func TestLimitedPagesStarveNoPartition(t *testing.T) {
	t.Parallel()
	const pages = 20
	ts := serve(t, Options{})
	ts.spread(2 * pages)
	for _, form := range []string{mediaJSON, mediaNDJSON} {
		offset := "earliest"
		for range pages {
			a := ts.want(http.StatusOK, ts.get("/v1/topics/t/records?limit=2&offset="+offset, "Accept", form))
			offset = a.Header.Get(headerNextOffset) + a.Trailer.Get(headerNextOffset)
		}
		var first, second int
		if _, err := fmt.Sscanf(offset, "0:%d,1:%d", &first, &second); err != nil {
			t.Fatalf("%s: position %q: %v", form, offset, err)
		}
		if first+second != 2*pages || min(first, second) < pages/2 {
			t.Errorf("%s: the position after %d pages of 2 records is %s", form, pages, offset)
		}
	}
}

// A follower of a topic sees a record when it comes though other partitions are quiet, and partitions that are added.
func TestFollowTopic(t *testing.T) {
	t.Parallel()
	ts := serve(t, Options{KeepAlive: time.Hour})
	s := ts.follow("/v1/topics/t/records?offset=latest", "Accept", mediaSSE)
	s.expect("retry: 1000", "id: 0:-1,1:-1")
	ts.want(http.StatusOK, ts.post("/v1/topics/t/records?partition=1", "text/plain", "v"))
	s.expect("id: 0:-1,1:0", `data: {"partition":1,"offset":0,`)
	ts.want(http.StatusOK, ts.do("PATCH", "/v1/topics/t", strings.NewReader(`{"partitions":3}`), "Content-Type", mediaJSON))
	ts.want(http.StatusOK, ts.post("/v1/topics/t/records?partition=2", "text/plain", "v"))
	s.expect("id: 0:-1,1:0,2:0", `data: {"partition":2,"offset":0,`)

	// A client that was cut off goes on in each partition, and in those that it has not seen from their beginning.
	resumed := ts.follow("/v1/topics/t/records?offset=latest", "Accept", mediaSSE, "Last-Event-ID", "0:-1,1:0")
	resumed.expect("retry: 1000", "id: 0:-1,1:0,2:", "id: 0:-1,1:0,2:0", "data: {")
}

// What retention removed before a client came back is told as an event; the stream goes on behind it.
func TestGapInStream(t *testing.T) {
	t.Parallel()
	ts := serve(t, Options{KeepAlive: time.Hour})
	ts.fill(5)
	ts.trim(5)
	s := ts.follow("/v1/topics/t/partitions/0/records", "Accept", mediaSSE, "Last-Event-ID", "0:1")
	s.expect("retry: 1000", "id: 0:1", "event: gap", `data: {"partition":0,"from":2,"to":5}`, "id: 0:4")
	ts.fill(1)
	s.expect("id: 0:5", "data: {")
	ts.wantCode(errcode.OffsetOutOfRange, ts.get("/v1/topics/t/partitions/0/records?offset=2", "Accept", mediaSSE))
}

// A client of HTTP/1.0 knows no chunks: the end of the connection ends its stream.
func TestStreamsOfHTTP10(t *testing.T) {
	t.Parallel()
	ts := serve(t, Options{})
	ts.spread(1)
	c := ts.raw("GET /v1/topics/t/records HTTP/1.0\r\nAccept: application/x-ndjson\r\n\r\n")
	b, err := io.ReadAll(c)
	if err != nil {
		t.Fatal(err)
	}
	head, body, _ := strings.Cut(string(b), "\r\n\r\n")
	if strings.Contains(strings.ToLower(head), "chunked") || !strings.Contains(head, "Connection: close") || strings.Count(body, "\n") != 2 || !strings.HasPrefix(body, `{"partition":`) {
		t.Errorf("got %s", b)
	}
	followed := ts.raw("GET /v1/topics/t/partitions/0/records HTTP/1.0\r\nConnection: keep-alive\r\nAccept: text/event-stream\r\n\r\n")
	rest := bufio.NewReader(followed)
	for line := ""; line != "retry: 1000\n"; {
		if line, err = rest.ReadString('\n'); err != nil {
			t.Fatal(err)
		}
	}
	ts.shutdown()
	if b, err = io.ReadAll(rest); err != nil || !strings.Contains(string(b), "event: error\ndata: {") {
		t.Errorf("at shutdown: %s, %v", b, err)
	}
}

// Strings are exact where JSON is rounded by its reader, or loses white space.
func TestText(t *testing.T) {
	t.Parallel()
	ts := serve(t, Options{})
	ts.want(http.StatusOK, ts.post("/v1/topics/t/records?partition=0", "text/plain", `{"n": 12345678901234567890}`, "Wasmill-Key", "9007199254740993"))
	a := ts.want(http.StatusOK, ts.get("/v1/topics/t/partitions/0/records?text", "Accept", mediaNDJSON))
	if want := `"key":"9007199254740993","value":"{\"n\": 12345678901234567890}"`; !strings.Contains(string(a.body), want) {
		t.Errorf("got %s, want %s", a.body, want)
	}
}
