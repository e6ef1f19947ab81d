package httpapi

import (
	"bufio"
	"context"
	"errors"
	"io"
	"net"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/errcode"
)

// growEvery is how often a stream of a whole topic looks for partitions that were added.
const growEvery = time.Second

// memoryRetry is how long a stream pauses when there is no memory to render its next record.
const memoryRetry = 100 * time.Millisecond

// errCut ends an answer so that its client can tell that it is not complete.
var errCut = errors.New("stream interrupted")

// recordStream is the body of an answer that is longer than what is held in memory: reading it reads records, and waits
// for them if it follows. It runs on the connection's goroutine; fasthttp flushes what each Read gave.
type recordStream struct {
	rounds
	topic    string // whose added partitions are read too; empty: those that were asked for
	form     string
	maxBytes int // of a round
	minBytes int
	ctx      context.Context // ends with the client, the server or the call
	cancel   context.CancelFunc
	conn     net.Conn
	watcher  chan struct{} // closed when the watcher has ended; nil without one
	unread   []byte        // of the call's buffer
	said     time.Time
	grown    time.Time // when it last looked for partitions
	greeted  bool
	end      error // what Read gives after what is unread; nil: there is more to come
}

// stream answers with all records that r reads. It ends when it has them, or, if it follows, when the client leaves,
// the server shuts down or an error occurs. Errors of the first round still get a status of their own.
func (c *call) stream(r rounds, q *fetchQuery, form, topic string) error {
	s := &recordStream{rounds: r, topic: topic, form: form, maxBytes: q.maxBytes, minBytes: max(1, q.minBytes)}
	s.gaps = form == mediaSSE
	s.ctx, s.cancel = context.WithCancel(c.ctx)
	c.streamed = s
	s.said, c.text.budget = time.Now(), c.s.streamText
	resp, err := s.fetch(s.ctx, s.maxBytes, 0, 0)
	if err != nil {
		return err
	}
	err = s.begin(resp, q.resumed)
	resp.Release()
	if err != nil {
		return err
	}
	h := &c.http.Response.Header
	h.SetContentType(form)
	h.Set(fasthttp.HeaderCacheControl, "no-store")
	h.Set("X-Accel-Buffering", "no")
	c.http.SetConnectionClose()
	c.http.Response.ImmediateHeaderFlush = true
	s.watch(c.http.Conn())
	if c.http.Request.Header.IsHTTP11() {
		c.http.Response.SetBodyStream(s, -1)
	} else {
		c.streamUntilClose(s)
	}
	return nil
}

// begin looks at the first round for errors, and for the headers of the answer. A client that resumes learns by an event
// of records that are gone.
func (s *recordStream) begin(resp *broker.FetchResponse, resumed bool) error {
	s.turn-- // the first round is read again
	for i := range resp.Partitions {
		fp, part := &resp.Partitions[i], &s.parts[s.asked[i]]
		if fp.Err != nil && !(resumed && isTrimmed(fp, part.Offset)) {
			return withBounds(fp).With("partition", fp.Partition)
		}
		part.bounds = boundsOf(fp)
	}
	if s.topic != "" {
		if s.follow {
			s.call.setPosition(s.next())
			return nil
		}
		// Where to go on is known, and sent, behind the last record.
		return s.call.http.Response.Header.SetTrailer(headerNextOffset)
	}
	part := &s.parts[0]
	s.call.setFetchHeaders(&part.bounds, part.Offset)
	return nil
}

// streamUntilClose answers a client of HTTP/1.0, which knows no chunks: the connection's end ends the body. fasthttp
// has no such answer, so the connection is taken over.
func (c *call) streamUntilClose(s *recordStream) {
	h := &c.http.Response.Header
	h.SetContentLength(-2) // neither a length nor chunks
	c.s.detached.Add(1)
	c.http.HijackSetNoResponse(true)
	c.http.Hijack(func(conn net.Conn) {
		defer c.s.detached.Done()
		w := bufio.NewWriter(conn)
		if err := h.Write(w); err != nil || w.Flush() != nil {
			return
		}
		// Its end says all that there is to say about errors.
		_, _ = io.Copy(struct{ io.Writer }{conn}, s)
	})
}

// watch ends the stream when the client closes its side. A stream is its connection's last answer,
// so anything else that the client sends is discarded.
func (s *recordStream) watch(conn net.Conn) {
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
func (s *recordStream) close() {
	s.cancel()
	if s.watcher != nil {
		// A deadline in the past wakes the watcher's read; the connection is not read again. Where
		// that fails the connection is closed already, which wakes it too.
		_ = s.conn.SetReadDeadline(time.Unix(1, 0))
		<-s.watcher
	}
}

// Read gives the stream's next bytes. An idle event stream sends comments, and idle NDJSON spaces, so that
// neither side and nothing in between takes the connection for dead.
func (s *recordStream) Read(p []byte) (n int, err error) {
	defer func() {
		if r := recover(); r != nil {
			s.call.logPanic(r)
			n, err = 0, errCut
		}
	}()
	for len(s.unread) == 0 {
		if s.end != nil {
			return 0, s.end
		}
		s.fill()
	}
	if err := s.call.http.SetWriteDeadline(time.Now().Add(s.call.s.opts.WriteTimeout)); err != nil {
		return 0, err
	}
	n = copy(p, s.unread)
	s.unread = s.unread[n:]
	s.call.info.BytesOut += int64(n)
	return n, nil
}

// fill waits for the next records and renders them; it may come back with nothing.
func (s *recordStream) fill() {
	starved := s.call.text.starved()
	s.call.text.release() // an idle stream holds no memory
	out := s.call.buffer(0).b
	if starved {
		select {
		case <-time.After(memoryRetry):
		case <-s.ctx.Done():
		}
	}
	if s.form == mediaSSE && !s.greeted {
		// The position comes before any record: a client that is cut off now goes on where it began.
		s.greeted, s.said = true, time.Now()
		s.give(s.appendPosition(append(out, "retry: 1000\n\n"...)))
		return
	}
	if err := s.grow(); err != nil {
		s.fail(out, err)
		return
	}
	minBytes, wait := 0, time.Duration(0)
	if s.follow {
		minBytes, wait = s.minBytes, s.call.s.opts.KeepAlive
		if s.topic != "" {
			wait = min(wait, growEvery)
		}
	}
	out, n, err := s.read(s.ctx, out, s.maxBytes, minBytes, wait)
	switch {
	case err != nil:
		s.fail(out, err)
	case s.done():
		s.end = io.EOF
		if s.topic != "" {
			s.call.setPosition(s.next()) // sent behind the body
		}
		s.give(out)
	case n > 0 || len(out) > 0:
		s.said = time.Now()
		s.give(out)
	case s.ctx.Err() != nil:
		s.fail(out, s.ctx.Err())
	case s.form == mediaSSE && time.Since(s.said) >= s.call.s.opts.KeepAlive:
		s.said = time.Now()
		s.give(s.appendPosition(append(out, ": keep-alive\n"...)))
	case s.follow && time.Since(s.said) >= s.call.s.opts.KeepAlive:
		// The space prefixes the next line, so every line stays valid JSON. There always is a next line: a stream
		// that follows ends only after a record or an error.
		s.said = time.Now()
		s.give(append(out, ' '))
	}
}

// grow takes up partitions that the topic has got meanwhile, from their beginning.
func (s *recordStream) grow() error {
	if s.topic == "" || !s.follow || time.Since(s.grown) < growEvery {
		return nil
	}
	s.grown = time.Now()
	t, err := s.call.s.broker.Topic(s.ctx, s.topic)
	if err != nil {
		return err
	}
	for n := int32(len(s.parts)); n < t.Partitions; n++ {
		part := s.parts[0].FetchPartition
		part.Partition = n
		if part.Offset, err = s.call.s.broker.ResolveOffset(s.ctx, s.topic, n, broker.OffsetSpec{At: broker.OffsetEarliest}); err != nil {
			return err
		}
		s.parts = append(s.parts, readPart{FetchPartition: part})
	}
	return nil
}

func (s *recordStream) give(out []byte) { s.call.out.b, s.unread = out, out }

// fail ends the stream with an error, as an event or as the last line. Then it breaks off, as an answer that came to its
// proper end would seem complete; an event stream has none. A client that has left gets nothing of it.
func (s *recordStream) fail(out []byte, err error) {
	if s.ctx.Err() != nil {
		err = errcode.New(errcode.ShuttingDown, "the broker is shutting down; reconnect to resume after the last record")
	} else {
		s.call.s.log.Warn("stream ended with an error", "topic", s.parts[0].Topic, "position", s.next(),
			"request_id", string(s.call.info.ID), "error", err)
	}
	e := errcode.From(err)
	s.call.info.Err = e
	if s.form == mediaSSE {
		s.end = io.EOF
		out = append(append(out, "event: error\ndata: "...), withAdvice(e).Problem()...)
		s.give(append(out, "\n\n"...))
		return
	}
	s.end = errCut
	out = append(append(out, `{"error":`...), withAdvice(e).Problem()...)
	s.give(append(out, "}\n"...))
}
