package httpapi

import (
	"bytes"

	"github.com/valyala/fasthttp"

	"github.com/wasmill/wasmill/core/server/console"
	"github.com/wasmill/wasmill/core/server/httpapi/internal/wire"
)

// The console's files contain no data, so they need no credentials. Its routes are not part of the API, and its
// pages read the query.
var (
	consoleFile     = &wire.Route{Method: "GET", Pattern: console.Prefix + "{path}", Handle: serveConsole, Public: true, Query: true}
	consoleRedirect = &wire.Route{Method: "GET", Pattern: "/", Handle: redirectToConsole, Public: true, Query: true}
)

// consoleRoute returns the route of a request for the web console, or nil.
func consoleRoute(ctx *fasthttp.RequestCtx) *wire.Route {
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

func serveConsole(c *wire.Call) error {
	name := string(c.HTTP.URI().PathOriginal()[len(console.Prefix):])
	file, ok := console.Get(name, wire.AcceptsGzip(&c.HTTP.Request.Header))
	if !ok {
		return wire.NoRoute(c.HTTP, nil)
	}
	for header, value := range file.Header {
		c.HTTP.Response.Header.Add(header, value)
	}
	c.Response.Raw(fasthttp.StatusOK, file.ContentType, file.Body)
	return nil
}

// redirectToConsole sends a location without a scheme or host, which is also correct behind a proxy.
func redirectToConsole(c *wire.Call) error {
	c.HTTP.Response.Header.Set(fasthttp.HeaderLocation, console.Prefix)
	c.HTTP.SetStatusCode(fasthttp.StatusFound)
	return nil
}
