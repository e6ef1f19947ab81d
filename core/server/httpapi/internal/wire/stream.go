package wire

import (
	"bufio"
	"context"
	"errors"
	"io"
	"net"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/wasmill/wasmill/core/errcode"
)

// ErrCut ends a stream so that its client can tell that it is not complete.
var ErrCut = errors.New("stream interrupted")

// stream is a response body of unknown length. It runs on the connection's goroutine; fasthttp flushes the result of
// each Read.
type stream struct {
	call    *Call
	source  io.Reader
	cancel  context.CancelFunc // nil if the response is not a stream
	conn    net.Conn
	watcher chan struct{} // closed when the watcher has ended; nil without one
}

// PrepareStream moves Response.Text to the budget for streams. It returns a context that ends with the client, the server
// or the call. The handler can still fail until it calls Stream.
func (c *Call) PrepareStream() context.Context {
	ctx, cancel := context.WithCancel(c.Ctx)
	c.stream.cancel, c.Response.Text.budget = cancel, c.s.streamText
	return ctx
}

// Stream responds with the bytes of source, and closes the connection afterwards. It must follow PrepareStream. A Read of
// source may block, and must return either bytes or an error.
func (c *Call) Stream(contentType string, source io.Reader) {
	h := &c.HTTP.Response.Header
	h.SetContentType(contentType)
	h.Set(fasthttp.HeaderCacheControl, "no-store")
	h.Set("X-Accel-Buffering", "no")
	c.HTTP.SetConnectionClose()
	c.HTTP.Response.ImmediateHeaderFlush = true
	c.stream.call, c.stream.source = c, source
	c.stream.watch(c.HTTP.Conn())
	if c.HTTP.Request.Header.IsHTTP11() {
		c.HTTP.Response.SetBodyStream(&c.stream, -1)
	} else {
		c.streamUntilClose()
	}
}

// StreamFailed records the error that ended a stream, for the Observer.
func (c *Call) StreamFailed(e *errcode.Error) { c.info.Err = e }

// RequestID returns the id of the request, for logs.
func (c *Call) RequestID() string { return string(c.info.ID) }

// streamUntilClose answers a client of HTTP/1.0, which knows no chunks: the connection's end ends the body. fasthttp
// has no such answer, so the connection is taken over.
func (c *Call) streamUntilClose() {
	h := &c.HTTP.Response.Header
	h.SetContentLength(-2) // neither a length nor chunks
	c.s.detached.Add(1)
	c.HTTP.HijackSetNoResponse(true)
	c.HTTP.Hijack(func(conn net.Conn) {
		defer c.s.detached.Done()
		w := bufio.NewWriter(conn)
		if err := h.Write(w); err != nil || w.Flush() != nil {
			return
		}
		// Its end says all that there is to say about errors.
		_, _ = io.Copy(struct{ io.Writer }{conn}, &c.stream)
	})
}

// watch ends the stream when the client closes its side. A stream is its connection's last answer,
// so anything else that the client sends is discarded.
func (s *stream) watch(conn net.Conn) {
	if err := conn.SetReadDeadline(time.Time{}); err != nil {
		return
	}
	s.conn, s.watcher = conn, make(chan struct{})
	go func() {
		defer close(s.watcher)
		defer s.cancel()
		var scratch [512]byte
		for {
			if _, err := conn.Read(scratch[:]); err != nil {
				return
			}
		}
	}()
}

// close ends the watcher and waits for it.
func (s *stream) close() {
	if s.cancel == nil {
		return
	}
	s.cancel()
	if s.watcher != nil {
		// A deadline in the past wakes the watcher's read; the connection is not read again. Where
		// that fails the connection is closed already, which wakes it too.
		_ = s.conn.SetReadDeadline(time.Unix(1, 0))
		<-s.watcher
	}
}

// Read implements io.Reader. Each piece gets its own write deadline.
func (s *stream) Read(p []byte) (n int, err error) {
	defer func() {
		if r := recover(); r != nil {
			s.call.logPanic(r)
			n, err = 0, ErrCut
		}
	}()
	if n, err = s.source.Read(p); err != nil {
		return 0, err
	}
	if err := s.call.HTTP.SetWriteDeadline(time.Now().Add(s.call.Limits.WriteTimeout)); err != nil {
		return 0, err
	}
	s.call.Response.sent += int64(n)
	return n, nil
}
