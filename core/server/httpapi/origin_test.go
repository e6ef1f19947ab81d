package httpapi

import (
	"net/http"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/errcode"
)

// sent is a request with a Host and further headers as a browser or another client sends them.
func (ts *testServer) sent(method, path, host, body string, header ...string) answer {
	ts.t.Helper()
	req, err := http.NewRequest(method, "http://"+ts.addr+path, strings.NewReader(body))
	if err != nil {
		ts.t.Fatal(err)
	}
	if host != "" {
		req.Host = host
	}
	req.Header.Set("Content-Type", "text/plain")
	for i := 0; i+1 < len(header); i += 2 {
		req.Header.Set(header[i], header[i+1])
	}
	resp, err := ts.client.Do(req)
	if err != nil {
		ts.t.Fatal(err)
	}
	defer resp.Body.Close()
	b, err := buffered(resp)
	if err != nil {
		ts.t.Fatal(err)
	}
	return answer{resp, b}
}

// No page of another origin writes, reads or administers, whichever way its browser takes.
func TestForeignPagesAreRefused(t *testing.T) {
	t.Parallel()
	ts := serve(t, Options{Hosts: []string{"broker.example.com"}})
	const path = "/v1/topics/t/records"
	for _, c := range []struct {
		name, host string
		header     []string
		allowed    bool
	}{
		{"no browser", "", nil, true},
		{"another site", "", []string{"Origin", "https://evil.example"}, false},
		{"another port", "", []string{"Origin", "http://127.0.0.1:1"}, false},
		{"a file or a sandbox", "", []string{"Origin", "null"}, false},
		{"a request without Origin", "", []string{"Sec-Fetch-Site", "cross-site", "Sec-Fetch-Mode", "no-cors"}, false},
		{"a form", "", []string{"Sec-Fetch-Site", "cross-site", "Sec-Fetch-Mode", "navigate"}, false},
		{"its own page", "", []string{"Origin", "http://" + ts.addr, "Sec-Fetch-Site", "same-origin"}, true},
		{"a name that was rebound", "rebound.example", nil, false},
		{"its page", "rebound.example:8640", []string{"Origin", "http://rebound.example:8640"}, false},
		{"the configured name", "Broker.Example.com:8640", nil, true},
		{"its page behind a proxy", "broker.example.com", []string{"Origin", "https://broker.example.com"}, true},
		{"localhost", "localhost:8640", nil, true},
		{"a container", "wasmill", nil, true},
		{"a service", "wasmill.default.svc.cluster.local:8640", nil, true},
		{"a service's short name", "wasmill.default.svc:8640", nil, true},
		{"an IPv6 address", "[::1]:8640", nil, true},
		{"another IPv6 address", "[::1]", nil, true},
		{"an address that is a name", "127.0.0.1.evil.example", nil, false},
		{"a name like a private domain", "evillocal.example", nil, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			ts.t = t
			before := ts.appended()
			a := ts.sent("POST", path, c.host, "x", c.header...)
			if !c.allowed {
				// It names the setting that would allow it.
				detail := ts.wantCode(errcode.OriginNotAllowed, a)["detail"].(string)
				if !strings.Contains(detail, "to allowed-host in") && !strings.Contains(detail, "to cors-origin in") {
					t.Error(detail)
				}
			} else {
				ts.want(http.StatusOK, a)
			}
			if written := ts.appended() > before; written != c.allowed {
				t.Errorf("written: %v, want %v", written, c.allowed)
			}
			if a.Header.Get("Access-Control-Allow-Origin") != "" {
				t.Error("the answer is shared with a page")
			}
		})
	}
	// To open an address from a link is no request of the page with the link.
	ts.want(http.StatusOK, ts.get("/v1/topics", "Sec-Fetch-Site", "cross-site", "Sec-Fetch-Mode", "navigate"))
	ts.wantCode(errcode.OriginNotAllowed, ts.get("/v1/topics", "Sec-Fetch-Site", "cross-site", "Sec-Fetch-Mode", "no-cors"))
}

// A page of an allowed origin is a client like any other: its browser is told so before and with the answer.
func TestAllowedPages(t *testing.T) {
	t.Parallel()
	const origin, path = "https://console.example", "/v1/topics/t/records"
	ts := serve(t, Options{Origins: []string{origin}})
	a := ts.want(http.StatusNoContent, ts.sent("OPTIONS", path, "", "", "Origin", origin,
		"Access-Control-Request-Method", "POST", "Access-Control-Request-Headers", "content-type,wasmill-header-a"))
	for name, want := range map[string]string{
		"Access-Control-Allow-Origin": origin, "Access-Control-Allow-Methods": "GET, HEAD, OPTIONS, POST", "Allow": "GET, HEAD, OPTIONS, POST",
		"Access-Control-Allow-Headers": "content-type,wasmill-header-a", "Access-Control-Max-Age": preflightSeconds,
	} {
		if got := a.Header.Get(name); got != want {
			t.Errorf("preflight: %s is %q, want %q", name, got, want)
		}
	}
	for _, a := range []answer{
		ts.want(http.StatusOK, ts.sent("POST", path, "", "x", "Origin", origin, "Sec-Fetch-Site", "cross-site")),
		ts.sent("GET", "/v1/topics/none", "", "", "Origin", origin), // errors can be read too
	} {
		if a.Header.Get("Access-Control-Allow-Origin") != origin || !strings.Contains(a.Header.Get("Access-Control-Expose-Headers"), headerNextOffset) ||
			a.Header.Get("Vary") != "Origin" {
			t.Errorf("status %d with headers %v", a.StatusCode, a.Header)
		}
	}
	ts.wantCode(errcode.OriginNotAllowed, ts.sent("OPTIONS", path, "", "", "Origin", "https://evil.example", "Access-Control-Request-Method", "POST"))
	if a := ts.get("/v1/topics"); a.Header.Get("Vary") != "Origin" || a.Header.Get("Access-Control-Allow-Origin") != "" {
		t.Errorf("without an origin: headers %v", a.Header)
	}

	all := serve(t, Options{Origins: []string{"*"}, Hosts: []string{"*"}})
	if a := all.want(http.StatusOK, all.sent("POST", path, "any.example", "x", "Origin", "null")); a.Header.Get("Access-Control-Allow-Origin") != "null" {
		t.Errorf("headers %v", a.Header)
	}
}

// OPTIONS says what an address takes, and what the server does.
func TestOptions(t *testing.T) {
	t.Parallel()
	ts := serve(t, Options{})
	for target, allow := range map[string]string{"/healthz": "GET, HEAD, OPTIONS", "*": "DELETE, GET, HEAD, OPTIONS, PATCH, POST, PUT"} {
		a := ts.readAnswer(ts.raw("OPTIONS " + target + " HTTP/1.1\r\nHost: x\r\n\r\n"))
		if got := a.Header.Get("Allow"); a.StatusCode != http.StatusNoContent || got != allow {
			t.Errorf("%s: status %d, Allow %q, want %q", target, a.StatusCode, got, allow)
		}
	}
	ts.wantCode(errcode.NotFound, ts.sent("OPTIONS", "/nothing", "", ""))
}

// A client that waits to hear whether its body is wanted is refused before it sends it.
func TestExpectContinue(t *testing.T) {
	t.Parallel()
	ts := serve(t, Options{MaxBodyBytes: 1 << 20, MaxModuleBytes: 1 << 20})
	for request, want := range map[string]errcode.Code{
		"POST /v1/topics/t/records HTTP/1.1\r\nHost: x\r\nContent-Length: 2000000":                           errcode.RecordListTooLarge,
		"POST /v1/nothing HTTP/1.1\r\nHost: x\r\nContent-Length: 1":                                          errcode.NotFound,
		"POST /v1/topics/t/records HTTP/1.1\r\nHost: x\r\nOrigin: https://evil.example\r\nContent-Length: 1": errcode.OriginNotAllowed,
	} {
		a := ts.readAnswer(ts.raw(request + "\r\nExpect: 100-continue\r\n\r\n"))
		if ts.wantCode(want, a); a.Header.Get("X-Request-Id") == "" {
			t.Errorf("%s: headers %v", want, a.Header)
		}
	}
	c := ts.raw("POST /v1/topics/t/records HTTP/1.1\r\nHost: x\r\nContent-Length: 3\r\nExpect: 100-Continue\r\n\r\n")
	go func() {
		// The client sends it when it is told to, or after a while.
		_, _ = c.Write([]byte("abc"))
	}()
	if a := ts.readAnswer(c); a.StatusCode != http.StatusContinue {
		t.Errorf("status %d", a.StatusCode)
	}
}
