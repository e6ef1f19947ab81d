package wire

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/guard/admission"
)

// retryShutdownMillis is when a client that meets a shutdown should ask again, here or at another broker.
const retryShutdownMillis = 1000

// Server accepts HTTP requests and passes them to the handlers of its routes. Make one with NewServer.
type Server struct {
	opts  Options
	log   *slog.Logger
	gate  *gate // nil without authentication
	http  *fasthttp.Server
	calls sync.Pool // of *Call
	ids   requestIDs

	limiter    *connLimiter
	streamText *admission.Budget // the part of the budget for responses that slow streams can hold
	unverified *admission.Budget // the part of the budget for bodies that senders without credentials can hold

	// base ends when a shutdown ran out of patience, polls when one begins.
	base      context.Context
	stopBase  context.CancelFunc
	polls     context.Context
	stopPolls context.CancelFunc
	draining  atomic.Bool
	detached  sync.WaitGroup // streams on connections that fasthttp has given away, and watchClients
	watch     func()         // starts watchClients once

	mu    sync.Mutex
	conns map[*conn]struct{} // guarded by mu; those that are open
}

// NewServer makes a server; it does nothing until Serve.
func NewServer(o Options) *Server {
	s := &Server{
		opts:  o,
		log:   o.Logger,
		gate:  newGate(o.Security),
		conns: make(map[*conn]struct{}),
	}
	s.ids.init()
	s.limiter = newConnLimiter(o, &s.ids)
	s.streamText, s.unverified = o.Admission.Streams, o.Admission.Webhooks
	s.base, s.stopBase = context.WithCancel(context.Background())
	s.polls, s.stopPolls = context.WithCancel(s.base)
	s.watch = sync.OnceFunc(func() { s.detached.Go(s.watchClients) })
	s.http = &fasthttp.Server{
		Handler:       s.handle,
		ExpectHandler: s.expect,
		ErrorHandler:  s.refuse,
		ConnState:     s.track,
		Logger:        fasthttpLog{o.Logger},
		Name:          "wasmill",
		Concurrency:   math.MaxInt32, // connLimiter enforces the limit

		// Handlers are called as soon as the headers are there. The limit of one byte is what
		// fasthttp reads ahead before that; how much of a body is taken is decided in Body.Read.
		StreamRequestBody:            true,
		MaxRequestBodySize:           1,
		DisablePreParseMultipartForm: true,

		ReadBufferSize:  o.MaxHeaderBytes,
		WriteBufferSize: writeBuffer,
		ReadTimeout:     o.HeaderTimeout,
		IdleTimeout:     o.IdleTimeout,
		WriteTimeout:    o.WriteTimeout,
		CloseOnShutdown: true,

		NoDefaultContentType:  true,
		SecureErrorLogMessage: true,
	}
	return s
}

// Serve answers connections of the listener until Shutdown, then returns nil; Shutdown waits
// for what is still being answered. It may run for several listeners.
func (s *Server) Serve(ln net.Listener) error {
	if s.draining.Load() {
		return errors.Join(errcode.New(errcode.ShuttingDown, "serve %s: the server was shut down", ln.Addr()), ln.Close())
	}
	s.watch()
	limited := &limitedListener{Listener: newPatientListener(ln, s.log), limiter: s.limiter}
	defer limited.refusals.Wait()
	if err := s.http.Serve(limited); err != nil {
		return fmt.Errorf("serve %s: %w", ln.Addr(), err)
	}
	return nil
}

// Drain is the first step of Shutdown: it ends long polls and streams, and refuses further requests.
func (s *Server) Drain() {
	s.draining.Store(true)
	s.stopPolls()
}

// Draining reports whether a shutdown has begun.
func (s *Server) Draining() bool { return s.draining.Load() }

// Shutdown stops accepting, ends long polls and streams with what they have, and waits until every
// request that was accepted is answered. When ctx ends first, requests still in the broker are
// cancelled, the connections closed, and ctx's error is returned. The server cannot be used again.
func (s *Server) Shutdown(ctx context.Context) error {
	s.Drain()
	defer time.AfterFunc(idleGrace, s.closeIdle).Stop()
	err := s.http.ShutdownWithContext(ctx)
	s.stopBase()
	s.detached.Wait() // they end with their contexts, and write no longer than WriteTimeout
	if err == nil {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	n := len(s.conns)
	for c := range s.conns {
		c.unread.Store(false) // there is no time left to drain it
		// The error of closing a connection that is abandoned has no use.
		_ = c.Close()
	}
	return fmt.Errorf("shut down HTTP server: %d connections closed without a response: %w", n, err)
}

// idleGrace is how long a shutdown leaves idle connections to fasthttp, which gives new ones as long for their first request.
const idleGrace = 5 * time.Second

// closeIdle closes the connections without a request. fasthttp tells them by the system clock, and misses those that were last
// used before that was set back.
func (s *Server) closeIdle() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for c := range s.conns {
		if !c.client.waits.Load() {
			_ = c.Close() // nothing was under way
		}
	}
}

// track keeps the set of open connections, for watchClients and for the end of an impatient shutdown.
func (s *Server) track(accepted net.Conn, state fasthttp.ConnState) {
	c := accepted.(*conn) // our listener accepts no others
	switch state {
	case fasthttp.StateActive:
		c.client.waits.Store(true)
	case fasthttp.StateIdle:
		c.unread.Store(false)
		c.client.waits.Store(false)
		c.head = requestHead{}
	case fasthttp.StateNew:
		c.client.connect(s)
		s.mu.Lock()
		s.conns[c] = struct{}{}
		s.mu.Unlock()
	case fasthttp.StateClosed, fasthttp.StateHijacked:
		s.mu.Lock()
		delete(s.conns, c)
		s.mu.Unlock()
	}
}

// handle is every request's way in.
func (s *Server) handle(ctx *fasthttp.RequestCtx) {
	c := s.newCall(ctx)
	defer c.recoverPanic()
	s.shareAnswer(ctx)
	rt, allow, err := s.admit(ctx, &c.params)
	if err != nil {
		c.fail(err)
		return
	}
	if rt == nil {
		answerOptions(ctx, allow)
		return
	}
	if err := c.start(rt); err != nil {
		c.fail(err)
		return
	}
	if s.draining.Load() && !rt.Always {
		c.fail(errcode.New(errcode.ShuttingDown, "the broker is shutting down; retry on another broker or after the restart").
			With("retry_after_ms", retryShutdownMillis))
		return
	}
	if !rt.Query {
		if err := CheckParameters(ctx.QueryArgs(), nil); err != nil {
			c.fail(err)
			return
		}
	}
	if err := rt.Handle(c); err != nil {
		c.fail(err)
		return
	}
	c.Response.compress(c.info.ID)
	c.Response.sendAtOnce()
}

// admit finds the route of a request that may be answered. Without one or an error it is OPTIONS, and allow has
// the methods of its address.
func (s *Server) admit(ctx *fasthttp.RequestCtx, params *Params) (rt *Route, allow []string, err error) {
	path, options := ctx.URI().PathOriginal(), string(ctx.Method()) == fasthttp.MethodOptions
	rt, allow = s.opts.Router.Find(ctx.Method(), path, params)
	if rt != nil && rt.Signed {
		return rt, nil, nil
	}
	if err := s.checkSender(ctx); err != nil {
		return nil, nil, err
	}
	if options && string(ctx.RequestURI()) == "*" { // the server as a whole
		allow = []string{"DELETE", "GET", "HEAD", "OPTIONS", "PATCH", "POST", "PUT"}
	}
	if rt != nil || options && len(allow) > 0 {
		return rt, allow, nil
	}
	if s.opts.Fallback != nil {
		if rt := s.opts.Fallback(ctx); rt != nil {
			return rt, nil, nil
		}
	}
	if slashless := bytes.TrimRight(path, "/"); len(allow) == 0 && len(slashless) < len(path) {
		if other, methods := s.opts.Router.Find(ctx.Method(), slashless, params); other != nil || len(methods) > 0 {
			return nil, nil, errcode.New(errcode.NotFound, "no resource at %q; remove the trailing slash", ctx.Path())
		}
	}
	return nil, nil, NoRoute(ctx, allow)
}

// expect answers a client that waits to hear whether its body is wanted (Expect: 100-continue): a refusal that needs
// no look at the body comes in place of the body's transfer.
func (s *Server) expect(ctx *fasthttp.RequestCtx) int {
	var params Params
	rt, _, err := s.admit(ctx, &params)
	c, id := ctx.Conn().(*conn), s.ids.forRequest(nil, ctx.Request.Header.Peek(headerRequestID))
	if rt != nil && !rt.Public && s.gate != nil {
		_, err = s.gate.identify(c, ctx, id)
	}
	if most := max(s.opts.MaxBodyBytes, s.opts.MaxModuleBytes); err == nil && ctx.Request.Header.ContentLength() > most {
		err = tooLarge(most)
	}
	if err == nil {
		return fasthttp.StatusContinue
	}
	ctx.Response.Header.SetBytesV(headerRequestID, id)
	c.unread.Store(true) // a client need not wait for the response before it sends the body
	s.failTransaction(c, ctx)
	s.shareAnswer(ctx)
	e := errcode.From(err)
	writeProblem(ctx, e, id)
	return e.HTTPStatus()
}

// NoRoute returns the error for a path without a route. allow lists the methods that the path does support.
func NoRoute(ctx *fasthttp.RequestCtx, allow []string) error {
	if len(allow) == 0 {
		return errcode.New(errcode.NotFound, "no resource at %q; GET /openapi.json lists all endpoints", ctx.Path())
	}
	return errcode.New(errcode.MethodNotAllowed, "%q does not support %s; it supports %v", ctx.Path(), ctx.Method(), allow).
		With("allow", allow)
}

// fasthttpLog passes on what fasthttp logs: mostly clients that went away.
type fasthttpLog struct{ log *slog.Logger }

func (l fasthttpLog) Printf(format string, args ...any) {
	l.log.Debug("http: " + fmt.Sprintf(format, args...))
}
