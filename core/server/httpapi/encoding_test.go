package httpapi

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/klauspost/compress/zstd"

	"github.com/wasmill/wasmill/core/errcode"
)

// coded compresses text in a content coding.
func coded(t testing.TB, coding, text string) string {
	t.Helper()
	var out bytes.Buffer
	var w io.WriteCloser = gzip.NewWriter(&out)
	if coding == codingZstd {
		var err error
		if w, err = zstd.NewWriter(&out); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := io.WriteString(w, text); err != nil {
		t.Fatal(err)
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return out.String()
}

func TestCodedBodies(t *testing.T) {
	t.Parallel()
	const path, record = "/v1/topics/t/records?partition=0", `{"records":[{"value":1}]}`
	ts := serve(t, Options{MaxBodyBytes: 1 << 20, MaxModuleBytes: 1 << 20})
	for _, coding := range []string{codingZstd, codingGzip} {
		body := coded(t, coding, record)
		ts.want(http.StatusOK, ts.post(path, mediaJSON, body, "Content-Encoding", coding))
		ts.want(http.StatusOK, ts.do("POST", path, io.MultiReader(strings.NewReader(body)), "Content-Type", mediaJSON, "Content-Encoding", strings.ToUpper(coding))) // in chunks
		ts.want(http.StatusCreated, ts.post("/v1/topics", mediaJSON, coded(t, coding, `{"name":"`+coding+`"}`), "Content-Encoding", "identity, "+coding))

		written := ts.appended()
		// What unpacks to more than a body may have is refused when that shows.
		p := ts.wantCode(errcode.RecordListTooLarge, ts.post(path, "text/plain", coded(t, coding, strings.Repeat("x", 1<<20+1)), "Content-Encoding", coding))
		if p["max_body_bytes"] != float64(1<<20) {
			t.Errorf("problem %v", p)
		}
		ts.wantCode(errcode.InvalidRequest, ts.post(path, "text/plain", body[:len(body)-3], "Content-Encoding", coding))
		ts.wantCode(errcode.InvalidRequest, ts.post(path, "text/plain", "plain", "Content-Encoding", coding))
		ts.wantCode(errcode.InvalidRequest, ts.post(path, "text/plain", body+"more", "Content-Encoding", coding))
		c := ts.raw(fmt.Sprintf("POST %s HTTP/1.1\r\nHost: x\r\nContent-Encoding: %s\r\nContent-Length: %d\r\n\r\n%s", path, coding, len(body)+1, body))
		if err := c.CloseWrite(); err != nil {
			t.Fatal(err)
		}
		ts.wantCode(errcode.RequestIncomplete, ts.readAnswer(c))
		if got := ts.appended(); got != written {
			t.Errorf("%s: %d records of refused bodies were appended", coding, got-written)
		}
		ts.want(http.StatusOK, ts.post(path, "text/plain", coded(t, coding, strings.Repeat("x", 1<<20)), "Content-Encoding", coding))
	}
	for _, coding := range []string{"br", "gzip, zstd", "gzip,gzip"} {
		a := ts.post(path, mediaJSON, "x", "Content-Encoding", coding)
		if ts.wantCode(errcode.UnsupportedMediaType, a); a.Header.Get("Accept-Encoding") != "zstd, gzip" {
			t.Errorf("%s: Accept-Encoding %q", coding, a.Header.Get("Accept-Encoding"))
		}
	}
}

func TestCodedAnswers(t *testing.T) {
	t.Parallel()
	const path = "/v1/topics/t/partitions/0/records"
	ts := serve(t, Options{})
	ts.fill(50)
	plain := ts.want(http.StatusOK, ts.get(path))
	for accept, want := range map[string]string{
		"gzip": codingGzip, "x-gzip": codingGzip, "zstd": codingZstd, "gzip, deflate, br, zstd": codingZstd, "gzip;q=1.0, zstd;q=0.5": codingGzip, "*": codingZstd,
		"gzip;q=0": "", "gzip;q=0, *;q=0.1": codingZstd, "br": "", "identity": "", "": "",
	} {
		a := ts.want(http.StatusOK, ts.get(path, "Accept-Encoding", accept))
		if got := a.Header.Get("Content-Encoding"); got != want || !strings.Contains(strings.Join(a.Header.Values("Vary"), ", "), "Accept-Encoding") {
			t.Errorf("%s: coding %q, want %q; Vary %q", accept, got, want, a.Header.Values("Vary"))
			continue
		}
		var text []byte
		var err error
		switch want {
		case codingGzip:
			r, gerr := gzip.NewReader(bytes.NewReader(a.body))
			if gerr != nil {
				t.Fatal(gerr)
			}
			text, err = io.ReadAll(r)
		case codingZstd:
			d, zerr := zstd.NewReader(nil)
			if zerr != nil {
				t.Fatal(zerr)
			}
			text, err = d.DecodeAll(a.body, nil)
			d.Close()
		default:
			text = a.body
		}
		if err != nil || !bytes.Equal(text, plain.body) {
			t.Errorf("%s: %d bytes are not the answer: %v", accept, len(a.body), err)
		}
	}
	if a := ts.get("/openapi.json", "Accept-Encoding", "gzip"); a.Header.Get("Content-Encoding") != codingGzip {
		t.Error("the API document was not compressed")
	}
	// Small answers, and those whose ETag names their bytes, stay as they are.
	if a := ts.get("/healthz", "Accept-Encoding", "gzip"); a.Header.Get("Content-Encoding") != "" {
		t.Error("a few bytes were compressed")
	}
}

// A list may stand on several lines, and its quoted strings may have commas.
func TestListHeaders(t *testing.T) {
	t.Parallel()
	ts := serve(t, Options{})
	for accept, want := range map[string]string{
		"Accept: text/html\r\nAccept: application/x-ndjson":                         mediaNDJSON,
		"Accept: application/json;q=0.1\r\nAccept: application/x-ndjson;q=0.2":      mediaNDJSON,
		"Accept: text/html;a=\"x, application/x-ndjson;q=1\", application/json":     mediaJSON,
		"Accept: application/jsonl":                                                 mediaNDJSON,
		"Accept: text/event-stream;q=0, text/*;q=0.9, application/json ; q = 0.3":   mediaJSON,
		"Accept: application/json;q=0.001, application/vnd.wasmill.batches;q=0.002": mediaBatches,
	} {
		a := ts.readAnswer(ts.raw("GET /v1/topics/t/partitions/0/records?follow=false HTTP/1.1\r\nHost: x\r\nConnection: close\r\n" + accept + "\r\n\r\n"))
		if got := a.Header.Get("Content-Type"); got != want {
			t.Errorf("%s: Content-Type %s, want %s", accept, got, want)
		}
	}
}

// A client that has the version that is in force is told so, without its content.
func TestNotModified(t *testing.T) {
	t.Parallel()
	ts := serve(t, Options{})
	ts.want(http.StatusCreated, ts.put("/v1/modules/m", mediaWasm, module("one")))
	ts.want(http.StatusCreated, ts.put("/v1/topics/t/pipeline", mediaJSON, `{"stages":[{"module":"m"}]}`))
	for known, status := range map[string]int{`"1"`: http.StatusNotModified, `"7", W/"1"`: http.StatusNotModified, "*": http.StatusNotModified, `"2"`: http.StatusOK} {
		if a := ts.want(status, ts.get("/v1/topics/t/pipeline", "If-None-Match", known)); a.Header.Get("ETag") != `"1"` {
			t.Errorf("%s: ETag %s", known, a.Header.Get("ETag"))
		}
	}
}

// TestLargeAnswersArriveWhole: with their body, without it for HEAD, and where the connection ends with them.
func TestLargeAnswersArriveWhole(t *testing.T) {
	t.Parallel()
	ts := serve(t, Options{})
	const head, get = "HEAD /openapi.json HTTP/1.1\r\nHost: h\r\n", "GET /openapi.json HTTP/1.1\r\nHost: h\r\n"
	for _, last := range []string{head, get} {
		c, err := net.DialTimeout("tcp", ts.addr, testTimeout)
		if err != nil {
			t.Fatal(err)
		}
		r := bufio.NewReader(c)
		for _, request := range []string{head, get, head, last + "Connection: close\r\n"} {
			err := errors.Join(c.SetDeadline(time.Now().Add(testTimeout)), write(c, request+"\r\n"))
			if err != nil {
				t.Fatal(err)
			}
			method, _, _ := strings.Cut(request, " ")
			resp, err := http.ReadResponse(r, &http.Request{Method: method})
			if err != nil {
				t.Fatalf("%s: %v", request, err)
			}
			body, err := io.ReadAll(resp.Body)
			if err != nil || resp.ContentLength != int64(len(openAPI)) || method == "GET" && !bytes.Equal(body, openAPI) {
				t.Errorf("%s: %d bytes announced, %d there: %v", request, resp.ContentLength, len(body), err)
			}
		}
		if err := c.Close(); err != nil {
			t.Error(err)
		}
	}
}

func write(w io.Writer, text string) error {
	_, err := io.WriteString(w, text)
	return err
}
