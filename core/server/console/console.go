// Package console holds the web console: a single-page application that is built from cmd/console into ./dist and
// embedded in the binary. It maps request paths to files and their headers; package httpapi serves them.
package console

import (
	"bytes"
	"compress/gzip"
	"crypto/rand"
	"embed"
	"io/fs"
	"path"
	"strings"
	"sync"
)

// Prefix is the path under which the console is served.
const Prefix = "/ui/"

//go:embed dist
var bundle embed.FS

const (
	indexFile   = "index.html"
	hashedFiles = "assets/" // the names of these files contain a hash of their contents
	noncePlace  = "{{nonce}}"

	// policy allows only the console's own files and API. Trusted Types disable every DOM API that parses markup.
	policy = "default-src 'none'; script-src 'self'; connect-src 'self'; img-src 'self'; base-uri 'none'; " +
		"form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; style-src 'self'"
)

// contentTypes replaces package mime, whose results depend on the host.
var contentTypes = map[string]string{
	".html": "text/html; charset=utf-8",
	".js":   "text/javascript; charset=utf-8",
	".css":  "text/css; charset=utf-8",
	".md":   "text/plain; charset=utf-8",
	".svg":  "image/svg+xml",
}

// Response is a file of the console. Callers must not modify Body.
type Response struct {
	ContentType string
	Header      map[string]string
	Body        []byte
}

// file loads its contents on first use, so that a broker whose console is never opened spends no memory on it.
type file struct{ plain, gzipped func() []byte }

var files = sync.OnceValue(func() map[string]file {
	all := map[string]file{}
	must(fs.WalkDir(bundle, "dist", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		all[strings.TrimPrefix(name, "dist/")] = file{
			plain:   sync.OnceValue(func() []byte { return read(name) }),
			gzipped: sync.OnceValue(func() []byte { return compress(read(name)) }),
		}
		return nil
	}))
	return all
})

// Get returns the response for a path relative to Prefix. A path that names no file is a deep link and gets the page,
// which routes it in the browser. Only a missing asset is not found.
func Get(name string, acceptsGzip bool) (Response, bool) {
	f, exists := files()[name]
	hashed := strings.HasPrefix(name, hashedFiles)
	switch {
	case !exists && hashed:
		return Response{}, false
	case !exists || name == indexFile:
		return page(), true
	}
	r := newResponse(name)
	r.Header["Vary"] = "Accept-Encoding"
	if hashed {
		r.Header["Cache-Control"] = "public, max-age=31536000, immutable"
	}
	if acceptsGzip {
		r.Header["Content-Encoding"], r.Body = "gzip", f.gzipped()
	} else {
		r.Body = f.plain()
	}
	return r, true
}

// page returns index.html with a new nonce, which the editor needs for its style element.
func page() Response {
	nonce := rand.Text()
	r := newResponse(indexFile)
	r.Header["Cache-Control"] = "no-store"
	r.Header["Content-Security-Policy"] += " 'nonce-" + nonce + "'"
	r.Body = bytes.ReplaceAll(files()[indexFile].plain(), []byte(noncePlace), []byte(nonce))
	return r
}

func newResponse(name string) Response {
	return Response{ContentType: contentTypes[path.Ext(name)], Header: map[string]string{
		"Cache-Control":              "no-cache",
		"Content-Security-Policy":    policy,
		"Cross-Origin-Opener-Policy": "same-origin",
		"Referrer-Policy":            "same-origin",
		"X-Content-Type-Options":     "nosniff",
	}}
}

func read(name string) []byte {
	data, err := bundle.ReadFile(name)
	must(err)
	return data
}

func compress(data []byte) []byte {
	var out bytes.Buffer
	w := gzip.NewWriter(&out)
	_, err := w.Write(data)
	must(err)
	must(w.Close())
	return out.Bytes()
}

// must is for operations on embedded files and memory, which cannot fail.
func must(err error) {
	if err != nil {
		panic(err)
	}
}
