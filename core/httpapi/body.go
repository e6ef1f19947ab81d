package httpapi

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/wasmill/wasmill/core/admission"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
)

// firstChunk is the most that is set aside for a body before any of it has come, in bytes. More is
// earned by sending: else a handful of clients that announce large bodies and then do nothing would
// use up the budget.
const firstChunk = 256 << 10

// body is a request's body in memory, held against the budget. The caller closes it once.
type body struct {
	buf  *buffer
	held int64
	from *admission.Budget
}

func (b *body) bytes() []byte { return b.buf.b }

func (b *body) close() {
	if b.buf != nil {
		b.buf.free()
		b.buf = nil
	}
	b.from.Release(b.held)
	b.held = 0
}

// readBody reads the request's body of at most limit bytes, and takes it out of its coding. Nothing is read before
// its size was admitted. An upload that ends early or comes too slowly is an error: the caller never sees a part
// of a body.
func (c *call) readBody(limit int) (body, error) {
	if err := checkBodyHeaders(&c.http.Request.Header); err != nil {
		return body{}, err
	}
	length := c.http.Request.Header.ContentLength()
	if length > limit {
		return body{}, tooLarge(limit).With("content_length", length)
	}
	coding, err := c.coding()
	if err != nil {
		return body{}, err
	}
	b := body{from: c.s.opts.Admission.Bodies}
	if c.http.RequestBodyStream() == nil {
		length = max(length, 0)
	}
	if coding == "" && length > firstChunk && !b.from.Fits(int64(classSize(classOf(length)))) {
		return body{}, b.from.Refusal(nil)
	}
	first := length
	if length < 0 || length > firstChunk {
		first = min(firstChunk, limit)
	}
	if err := b.grow(c.ctx, first); err != nil {
		return body{}, err
	}
	c.upload = upload{call: c, stream: c.http.RequestBodyStream(), length: length, pace: pace{call: c, started: c.info.Started}}
	if coding == "" {
		err = c.fill(&b, &c.upload, limit)
	} else {
		err = c.fillDecoded(&b, coding, limit)
	}
	if err != nil {
		c.refusedHead = bytes.Clone(b.bytes()[:min(len(b.bytes()), record.HeaderSize)])
		b.close()
		return body{}, err
	}
	c.parsed = b.from.Reserve(len(b.bytes()))
	return b, nil
}

// checkBodyHeaders refuses a request of which it is not certain what its body is: without a length there is none in
// HTTP/1.0 (RFC 1945, 7.2.2), whatever the client has sent behind the headers, and of two types it cannot be both.
func checkBodyHeaders(h *fasthttp.RequestHeader) error {
	types, hasLength := 0, false
	for line := range bytes.Lines(h.RawHeaders()) { // the parsed ones have the last type alone, and always a length
		switch name, _, _ := bytes.Cut(line, []byte(":")); {
		case bytes.EqualFold(name, []byte(fasthttp.HeaderContentType)):
			types++
		case bytes.EqualFold(name, []byte(fasthttp.HeaderContentLength)):
			hasLength = true
		}
	}
	if !h.IsHTTP11() && !hasLength {
		return errcode.New(errcode.InvalidRequest, "an HTTP/1.0 request with a body needs Content-Length; send it, or use HTTP/1.1")
	}
	if types > 1 {
		return errcode.New(errcode.InvalidRequest, "header Content-Type is given %d times; send one", types)
	}
	return nil
}

// fillDecoded is fill for a body in a coding, whose decoder needs memory too.
func (c *call) fillDecoded(b *body, coding string, limit int) error {
	needed := b.from.Clip(decoderBytes(coding))
	if err := b.from.Acquire(c.ctx, needed); err != nil {
		return err
	}
	defer b.from.Release(needed)
	plain, free, err := decode(coding, &c.upload)
	if err != nil {
		return err
	}
	defer free()
	return c.fill(b, plain, limit)
}

func tooLarge(limit int) *errcode.Error {
	return errcode.New(errcode.RecordListTooLarge, "the body is too large for this endpoint; send at most %d bytes per request", limit).
		With("max_body_bytes", limit)
}

// grow makes room for n bytes in all, keeping what is there.
func (b *body) grow(ctx context.Context, n int) error {
	size := int64(classSize(classOf(n)))
	if err := b.from.Acquire(ctx, size-b.held); err != nil {
		return err
	}
	b.held = size
	buf := newBuffer(n)
	if b.buf != nil {
		buf.b = append(buf.b, b.buf.b...)
		b.buf.free()
	}
	b.buf = buf
	return nil
}

// fill reads all that r gives into b.
func (c *call) fill(b *body, r io.Reader, limit int) error {
	for {
		room := b.buf.b[len(b.buf.b):min(cap(b.buf.b), limit+1)]
		var one [1]byte
		if len(room) == 0 {
			room = one[:] // to see whether this was all before there is more memory for it
		}
		n, err := r.Read(room)
		if n > 0 && len(b.buf.b)+n > limit {
			return tooLarge(limit)
		}
		if len(b.buf.b)+n > cap(b.buf.b) {
			if err := b.grow(c.ctx, 2*len(b.buf.b)); err != nil {
				return err
			}
		}
		if &room[0] == &one[0] {
			b.buf.b = append(b.buf.b, one[:n]...)
		} else {
			b.buf.b = b.buf.b[:len(b.buf.b)+n]
		}
		if err != nil {
			if err == io.EOF { // not one that wraps it: an upload that broke off
				return nil
			}
			return err
		}
	}
}

// upload is the request's body as the client sends it. It gives io.EOF only after all of it: any other end is an
// error with a code.
type upload struct {
	call   *call
	stream io.Reader // nil: there is nothing to read
	length int       // -1: chunked
	got    int
	pace   pace
}

func (u *upload) Read(p []byte) (int, error) {
	c := u.call
	if u.length >= 0 {
		p = p[:min(len(p), u.length-u.got)]
	}
	switch {
	case u.got == u.length:
		return 0, io.EOF
	case u.stream == nil:
		return 0, c.incomplete(0, u.length, io.ErrUnexpectedEOF)
	}
	if err := u.pace.allow(u.got); err != nil {
		return 0, c.incomplete(u.got, u.length, err)
	}
	n, err := u.stream.Read(p)
	u.got += n
	c.info.BytesIn += int64(n)
	if err == nil {
		return n, nil
	}
	c.bodyEnded = true
	if !errors.Is(err, io.EOF) || u.got < u.length || u.length < 0 && !c.lastChunkSeen(u.stream) {
		return n, c.incomplete(u.got, u.length, err)
	}
	u.length = u.got
	return n, io.EOF
}

// lastChunkSeen reports whether a chunked body that gave io.EOF came to its end. fasthttp gives the same
// io.EOF when the connection ends between two chunks, which would make half of an upload look whole.
// But a stream at its end stays there without touching the connection, while any other one reads on:
// past its deadline that cannot give io.EOF.
func (c *call) lastChunkSeen(stream io.Reader) bool {
	if err := c.http.SetReadDeadline(time.Unix(1, 0)); err != nil {
		return false
	}
	var one [1]byte
	n, err := stream.Read(one[:])
	return n == 0 && err == io.EOF
}

// incomplete is the reason why a body cannot be read in full.
func (c *call) incomplete(got, want int, err error) error {
	c.http.SetConnectionClose()
	var timeout net.Error
	if errors.As(err, &timeout) && timeout.Timeout() {
		return errcode.New(errcode.RequestIncomplete,
			"the body arrived too slowly: %d bytes within %v; after %v at least %d bytes per second must arrive. Nothing was done",
			got, time.Since(c.info.Started).Round(time.Millisecond), c.s.opts.BodyGrace, c.s.opts.MinBodyRate).
			With("received_bytes", got)
	}
	if want < 0 {
		return errcode.New(errcode.RequestIncomplete, "the body was interrupted after %d bytes; nothing was done: %w", got, err).
			With("received_bytes", got)
	}
	return errcode.New(errcode.RequestIncomplete, "the body ended after %d of its %d bytes; nothing was done. Send it again in full", got, want).
		With("received_bytes", got).With("content_length", want)
}

// pace keeps an upload moving: by its deadline it must have brought MinBodyRate bytes for every
// second beyond the grace. Deadlines are renewed at most once a second, for their cost.
type pace struct {
	call    *call
	started time.Time
	renewed time.Time
}

// allow sets the deadline of the next read when got bytes have arrived.
func (p *pace) allow(got int) error {
	now := p.started // the first read comes at once
	if !p.renewed.IsZero() {
		if now = time.Now(); now.Sub(p.renewed) < time.Second {
			return nil
		}
	}
	p.renewed = now
	o := &p.call.s.opts
	earned := time.Duration(float64(got) / float64(o.MinBodyRate) * float64(time.Second))
	return p.call.http.SetReadDeadline(p.started.Add(o.BodyGrace + earned))
}

// Bounds of lingering: after an early refusal the client is still sending. Closing at once would
// make its kernel throw the answer away, so the rest is read for a while.
const (
	lingerBytes = 1 << 30 // the largest body limit: nginx reads no response while it can send
	lingerTime  = time.Second
)

// drainedByServer is how much of an unread body fasthttp reads itself to keep the connection.
const drainedByServer = 256 << 10

// stillSending reports whether the client has more of its body to send than fasthttp would drain.
func (c *call) stillSending() bool {
	if c.http.RequestBodyStream() == nil || c.bodyEnded {
		return false
	}
	length := int64(c.http.Request.Header.ContentLength())
	return length < 0 || length-c.info.BytesIn > drainedByServer
}

// linger sends the problem at once and then drains the request's body before the answer ends.
func (c *call) linger() {
	problem := c.http.Response.Body()
	c.http.SetConnectionClose()
	c.http.Response.SetBodyStream(&lingering{call: c, problem: problem}, -1)
}

// lingering is a response body: the problem, then nothing for as long as the client keeps sending.
type lingering struct {
	call    *call
	problem []byte
}

// Read gives the problem, which is flushed before the next Read drains.
func (l *lingering) Read(p []byte) (int, error) {
	if len(l.problem) > 0 {
		n := copy(p, l.problem)
		l.problem = l.problem[n:]
		return n, nil
	}
	stream := l.call.http.RequestBodyStream()
	if stream == nil || l.call.http.SetReadDeadline(time.Now().Add(lingerTime)) != nil {
		return 0, io.EOF
	}
	// Whatever ends the draining, the answer was given.
	_, _ = io.CopyN(io.Discard, stream, lingerBytes)
	return 0, io.EOF
}
