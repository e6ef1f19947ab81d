package httpapi

import (
	"bytes"

	"github.com/valyala/fasthttp"

	"github.com/wasmill/wasmill/core/internal/console"
)

// The console's files contain no data, so they need no credentials. Its routes are not part of the API.
var (
	consoleFile     = &route{method: "GET", pattern: console.Prefix + "{path}", handle: serveConsole, public: true}
	consoleRedirect = &route{method: "GET", pattern: "/", handle: redirectToConsole, public: true}
)

// consoleRoute returns the route of a request for the web console, or nil.
func consoleRoute(ctx *fasthttp.RequestCtx) *route {
	path := ctx.URI().PathOriginal()
	switch {
	case !ctx.IsGet() && !ctx.IsHead():
		return nil
	case bytes.HasPrefix(path, []byte(console.Prefix)):
		return consoleFile
	case string(path)+"/" == console.Prefix:
		return consoleRedirect
	case string(path) == "/" && bytes.Contains(ctx.Request.Header.Peek(fasthttp.HeaderAccept), []byte("text/html")):
		return consoleRedirect // only for browsers; other clients get the usual error
	}
	return nil
}

func serveConsole(c *call) error {
	name := string(c.http.URI().PathOriginal()[len(console.Prefix):])
	encodings := headerList(&c.http.Request.Header, fasthttp.HeaderAcceptEncoding)
	file, ok := console.Get(name, codingQuality(encodings, codingGzip) > 0)
	if !ok {
		return noRoute(c.http, nil)
	}
	for header, value := range file.Header {
		c.http.Response.Header.Add(header, value)
	}
	c.answerRaw(fasthttp.StatusOK, file.ContentType, file.Body)
	return nil
}

// redirectToConsole sends a location without a scheme or host, which is also correct behind a proxy.
func redirectToConsole(c *call) error {
	c.http.Response.Header.Set(fasthttp.HeaderLocation, console.Prefix)
	c.http.SetStatusCode(fasthttp.StatusFound)
	return nil
}
