package wire

import (
	"context"

	"github.com/valyala/fasthttp"

	"github.com/wasmill/wasmill/core/broker"
)

// callerContexts are a client's contexts with its caller attached. The cache belongs to the connection's goroutine.
// The contexts are immutable, so work that outlives a request never sees the caller of the next one.
type callerContexts struct {
	caller       broker.Caller // without a request id and an identity
	calls, polls context.Context
}

// newCaller describes the sender of a request.
func newCaller(http *fasthttp.RequestCtx) broker.Caller {
	return broker.Caller{Address: http.RemoteAddr().String(), Agent: string(Clip(http.UserAgent()))}
}

// caller returns the sender of the connection's current request.
func (c *client) caller(http *fasthttp.RequestCtx, requestID []byte) broker.Caller {
	c.refreshCache(http)
	caller := c.cached.caller
	caller.RequestID = string(requestID)
	return caller
}

func (c *client) refreshCache(http *fasthttp.RequestCtx) {
	if c.cached.calls == nil || c.cached.caller.Agent != string(Clip(http.UserAgent())) {
		caller := newCaller(http)
		c.cached = callerContexts{caller, broker.CalledBy(c.calls, caller), broker.CalledBy(c.polls, caller)}
	}
}

// parent returns the context that ends a request of a route.
func (c *client) parent(rt *Route) context.Context {
	if rt.Waits {
		return c.polls
	}
	return c.calls
}

// contextFor returns the context of a request to a broker without authentication. Produce requests and polls are not
// audited there, so they omit the request id and share a cached context instead of allocating one.
func (c *client) contextFor(rt *Route, http *fasthttp.RequestCtx, requestID []byte) context.Context {
	c.refreshCache(http)
	switch {
	case rt.Waits:
		return c.cached.polls
	case rt.Produces:
		return c.cached.calls
	}
	return broker.CalledBy(c.calls, c.caller(http, requestID))
}
