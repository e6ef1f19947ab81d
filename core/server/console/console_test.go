package console

import (
	"bytes"
	"compress/gzip"
	"io"
	"regexp"
	"strings"
	"testing"
)

func TestEveryFileIsServedInBothEncodings(t *testing.T) {
	for name := range files() {
		if name == indexFile {
			continue
		}
		plain, _ := Get(name, false)
		compressed, _ := Get(name, true)
		r, err := gzip.NewReader(bytes.NewReader(compressed.Body))
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		body, err := io.ReadAll(r)
		if want := read("dist/" + name); err != nil || !bytes.Equal(body, want) || !bytes.Equal(plain.Body, want) {
			t.Errorf("%s has the wrong contents, error %v", name, err)
		}
		if plain.ContentType == "" || plain.Header["Content-Encoding"] != "" || compressed.Header["Content-Encoding"] != "gzip" {
			t.Errorf("%s: type %q, headers %v and %v", name, plain.ContentType, plain.Header, compressed.Header)
		}
		if cache := plain.Header["Cache-Control"]; strings.Contains(cache, "immutable") != strings.HasPrefix(name, "assets/") {
			t.Errorf("%s has Cache-Control %q", name, cache)
		}
	}
}

func TestEachPageHasItsOwnNonce(t *testing.T) {
	seen := map[string]bool{}
	for _, name := range []string{"", "index.html", "topics/app.js/records", "../console.go"} {
		r, ok := Get(name, true)
		csp := r.Header["Content-Security-Policy"]
		nonce := regexp.MustCompile(`style-src 'self' 'nonce-(\w+)'$`).FindStringSubmatch(csp)
		if !ok || nonce == nil || strings.Contains(csp, "unsafe") || r.Header["Cache-Control"] != "no-store" {
			t.Fatalf("%q: found %v, headers %v", name, ok, r.Header)
		}
		if seen[nonce[1]] || !bytes.Contains(r.Body, []byte(`content="`+nonce[1]+`"`)) {
			t.Errorf("%q: nonce %s is reused or missing from the page", name, nonce[1])
		}
		seen[nonce[1]] = true
	}
}
