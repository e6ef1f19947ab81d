package httpapi

import (
	"net/http"
	"regexp"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/errcode"
)

func TestConsole(t *testing.T) {
	t.Parallel()
	ts := serve(t, Options{Console: true})
	page := ts.want(http.StatusOK, ts.get("/ui/topics/a%2Fb/records?offset=7"))
	if !strings.HasPrefix(page.Header.Get("Content-Security-Policy"), "default-src 'none'") {
		t.Errorf("the page has headers %v", page.Header)
	}
	script := regexp.MustCompile(`/ui/assets/[^"]+\.js`).FindString(string(page.body))
	for accept, want := range map[string]string{"br, gzip": "gzip", "gzip;q=0": "", "identity": ""} {
		a := ts.want(http.StatusOK, ts.get(script, "Accept-Encoding", accept))
		if got := a.Header.Get("Content-Encoding"); got != want {
			t.Errorf("Accept-Encoding %q: the encoding is %q", accept, got)
		}
	}
	for _, path := range []string{"/", "/ui"} {
		a := ts.readAnswer(ts.raw("GET " + path + " HTTP/1.1\r\nHost: localhost\r\nAccept: text/html\r\n\r\n"))
		if a.StatusCode != http.StatusFound || a.Header.Get("Location") != "/ui/" {
			t.Errorf("%s: status %d, headers %v", path, a.StatusCode, a.Header)
		}
	}
	ts.wantCode(errcode.NotFound, ts.get("/"))
	ts.wantCode(errcode.NotFound, ts.get("/ui/assets/missing.js"))
	ts.wantCode(errcode.NotFound, ts.post("/ui/", mediaJSON, "{}"))
	ts.wantCode(errcode.OriginNotAllowed, ts.get("/ui/", "Origin", "https://example.org"))
}

func TestConsoleDisabled(t *testing.T) {
	t.Parallel()
	ts := serve(t, Options{})
	for _, path := range []string{"/", "/ui", "/ui/", "/ui/icon.svg"} {
		ts.wantCode(errcode.NotFound, ts.get(path, "Accept", "text/html"))
	}
}
