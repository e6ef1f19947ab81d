package wire

import (
	"context"
	"fmt"
	"runtime/debug"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/errcode"
)

// Call is one request on its way through the server. It lives longer than its handler: fasthttp
// closes it when the answer was written or the connection was lost, and only then are the buffers
// that the answer points to given back. It belongs to the connection's goroutine.
type Call struct {
	HTTP   *fasthttp.RequestCtx
	Ctx    context.Context // the broker's
	Route  *Route
	Limits *Limits

	Body     Body
	Response Response

	// OnePartition backs the request of a fetch from a single partition, which saves an allocation.
	OnePartition [1]broker.FetchPartition

	s        *Server
	params   Params // valid while the handler runs
	info     Request
	idBuf    [maxRequestID]byte
	stream   stream
	observed bool
}

// callKey is where fasthttp keeps the call; values that are io.Closers are closed with the request.
const callKey = "wasmill.call"

func (s *Server) newCall(ctx *fasthttp.RequestCtx) *Call {
	c, ok := s.calls.Get().(*Call)
	if !ok {
		c = &Call{}
	}
	c.s, c.HTTP, c.Ctx, c.Limits = s, ctx, s.base, &s.opts.Limits
	c.info.Started = ctx.Time()
	c.Body.init(ctx, &s.opts)
	c.Response.init(ctx, &s.opts, &c.Body.Memory)
	c.info.ID = s.ids.forRequest(c.idBuf[:0], ctx.Request.Header.Peek(headerRequestID))
	ctx.Response.Header.SetBytesV(headerRequestID, c.info.ID)
	ctx.SetUserValue(callKey, c)
	return c
}

// start is called when the route is known. It refuses a request with invalid credentials or over its quota.
func (c *Call) start(rt *Route) (refusal error) {
	c.Route = rt
	if rt.Signed {
		c.Body.budget, c.Body.first = c.s.unverified, firstUnverifiedChunk
	}
	if c.s.gate == nil || rt.Public {
		c.Ctx = c.HTTP.Conn().(*conn).client.contextFor(rt, c.HTTP, c.info.ID)
	} else {
		refusal = c.s.gate.admit(c)
	}
	headers := Headers{&c.HTTP.Request.Header}
	if c.s.opts.TraceContext != nil {
		c.Ctx = c.s.opts.TraceContext(c.Ctx, headers)
	}
	if c.s.opts.Observer != nil {
		c.info.Method, c.info.Route, c.info.Headers = rt.Method, rt.Pattern, headers
		c.Ctx = c.s.opts.Observer.RequestStarted(c.Ctx, &c.info)
		c.observed = true
	}
	return refusal
}

// Close ends the call. fasthttp calls it once per request, after the last use of the answer.
func (c *Call) Close() error {
	c.stream.close()
	if to, ok := c.HTTP.Conn().(*conn); ok {
		if err := to.separate(); err != nil {
			c.s.log.Debug("http: the end of a response was not sent", "error", err)
		}
	}
	if c.observed {
		c.info.BytesIn, c.info.BytesOut = int64(c.Body.upload.got), c.Response.sent
		c.info.Status = c.HTTP.Response.StatusCode()
		c.info.Duration = time.Since(c.info.Started)
		c.s.opts.Observer.RequestFinished(c.Ctx, &c.info)
	}
	c.Response.release()
	c.Body.Memory.Release()
	s := c.s
	*c = Call{}
	s.calls.Put(c)
	return nil
}

// recoverPanic turns a panic of a handler into a 500 that names nothing but the request.
func (c *Call) recoverPanic() {
	if p := recover(); p != nil {
		c.logPanic(p)
		c.fail(errcode.New(errcode.Unknown, "the broker failed on this request; its log has the reason under request id %s", c.info.ID))
		c.HTTP.SetConnectionClose()
	}
}

func (c *Call) logPanic(p any) {
	c.s.log.Error("panic while handling a request", "request_id", string(c.info.ID), "method", string(c.HTTP.Method()),
		"path", string(c.HTTP.Path()), "panic", fmt.Sprint(p), "stack", string(debug.Stack()))
}

// Param is the i-th path parameter, copied: the broker may keep names.
func (c *Call) Param(i int) string { return string(c.params[i]) }

// Partition is the path parameter that numbers a partition.
func (c *Call) Partition(i int) (int32, error) {
	return ParsePartition(c.params[i])
}

// Draining reports whether a shutdown has begun.
func (c *Call) Draining() bool { return c.s.Draining() }

// WaitsEnded reports whether a shutdown has ended the long polls but still lets requests finish.
func (c *Call) WaitsEnded() bool { return c.s.polls.Err() != nil && c.s.base.Err() == nil }

// ClientLeft checks whether the client has closed the connection. Ctx reports that up to a second later.
func (c *Call) ClientLeft() bool {
	to, ok := c.HTTP.Conn().(*conn)
	return ok && closedByPeer(to.Conn)
}
