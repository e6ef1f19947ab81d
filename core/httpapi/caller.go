package httpapi

import (
	"context"

	"github.com/valyala/fasthttp"

	"github.com/wasmill/wasmill/core/broker"
)

// callerContexts are a client's contexts with its caller attached. The cache belongs to the connection's goroutine.
// The contexts are immutable, so work that outlives a request never sees the caller of the next one.
type callerContexts struct {
	caller       broker.Caller // without a request id
	calls, polls context.Context
}

// newCaller describes the sender of a request.
func newCaller(http *fasthttp.RequestCtx) broker.Caller {
	return broker.Caller{Address: http.RemoteAddr().String(), Agent: string(clip(http.UserAgent()))}
}

// contextFor returns the context of a request, which carries its caller. Produce requests and polls are not audited,
// so they omit the request id and share a cached context instead of allocating one.
func (c *client) contextFor(rt *route, http *fasthttp.RequestCtx, requestID []byte) context.Context {
	if c.cached.calls == nil || c.cached.caller.Agent != string(clip(http.UserAgent())) {
		caller := newCaller(http)
		c.cached = callerContexts{caller, broker.CalledBy(c.calls, caller), broker.CalledBy(c.polls, caller)}
	}
	switch {
	case rt.waits:
		return c.cached.polls
	case rt.produces:
		return c.cached.calls
	}
	caller := c.cached.caller
	caller.RequestID = string(requestID)
	return broker.CalledBy(c.calls, caller)
}
