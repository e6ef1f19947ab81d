package wire

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/guard/admission"
	"github.com/wasmill/wasmill/core/record"
)

// firstChunk is the most that is set aside for a body before any of it has come, in bytes. More is
// earned by sending: else a handful of clients that announce large bodies and then do nothing would
// use up the budget.
const firstChunk = 256 << 10

// firstUnverifiedChunk is firstChunk for a body that must be read before its sender can be verified.
const firstUnverifiedChunk = 4 << 10

// Body reads the body of a request, and accounts for the memory that is derived from it.
type Body struct {
	Memory admission.Reservation // derived from the body; released when the call closes

	http   *fasthttp.RequestCtx
	limits *Limits
	budget *admission.Budget // for bodies
	first  int               // bytes set aside before any have come

	upload      upload
	refusedHead []byte // the start of a body that was refused while it was read
}

func (b *Body) init(http *fasthttp.RequestCtx, o *Options) {
	b.http, b.limits, b.budget, b.first = http, &o.Limits, o.Admission.Bodies, firstChunk
}

// Payload is a request's body in memory, held against the budget. The caller closes it once.
type Payload struct {
	buf  *Buffer
	held int64
	from *admission.Budget
}

// Bytes returns the body, which is valid until Close.
func (b *Payload) Bytes() []byte { return b.buf.B }

// Close frees the memory.
func (b *Payload) Close() {
	if b.buf != nil {
		b.buf.free()
		b.buf = nil
	}
	b.from.Release(b.held)
	b.held = 0
}

// Read reads the request's body of at most limit bytes, and takes it out of its coding. Nothing is read before
// its size was admitted. An upload that ends early or comes too slowly is an error: the caller never sees a part
// of a body.
func (b *Body) Read(ctx context.Context, limit int) (Payload, error) {
	if err := checkBodyHeaders(&b.http.Request.Header); err != nil {
		return Payload{}, err
	}
	length := b.http.Request.Header.ContentLength()
	if length > limit {
		return Payload{}, tooLarge(limit).With("content_length", length)
	}
	coding, err := b.coding()
	if err != nil {
		return Payload{}, err
	}
	p := Payload{from: b.budget}
	if b.http.RequestBodyStream() == nil {
		length = max(length, 0)
	}
	if coding == "" && length > firstChunk && !p.from.Fits(int64(classSize(classOf(length)))) {
		return Payload{}, p.from.Refusal(nil)
	}
	first := length
	if length < 0 || length > b.first {
		first = min(b.first, limit)
	}
	if err := p.grow(ctx, first); err != nil {
		return Payload{}, err
	}
	b.upload = upload{http: b.http, stream: b.http.RequestBodyStream(), length: length, pace: pace{limits: b.limits, started: b.http.Time()}}
	if coding == "" {
		err = p.fill(ctx, &b.upload, limit)
	} else {
		err = p.fillDecoded(ctx, &b.upload, coding, limit)
	}
	if err != nil {
		b.refusedHead = bytes.Clone(p.Bytes()[:min(len(p.Bytes()), record.HeaderSize)])
		p.Close()
		return Payload{}, err
	}
	b.Memory = p.from.Reserve(len(p.Bytes()))
	return p, nil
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
func (b *Payload) fillDecoded(ctx context.Context, coded io.Reader, coding string, limit int) error {
	needed := b.from.Clip(decoderBytes(coding))
	if err := b.from.Acquire(ctx, needed); err != nil {
		return err
	}
	defer b.from.Release(needed)
	plain, free, err := decode(coding, coded)
	if err != nil {
		return err
	}
	defer free()
	return b.fill(ctx, plain, limit)
}

func tooLarge(limit int) *errcode.Error {
	return errcode.New(errcode.RecordListTooLarge, "the body is too large for this endpoint; send at most %d bytes per request", limit).
		With("max_body_bytes", limit)
}

// grow makes room for n bytes in all, keeping what is there.
func (b *Payload) grow(ctx context.Context, n int) error {
	size := int64(classSize(classOf(n)))
	if err := b.from.Acquire(ctx, size-b.held); err != nil {
		return err
	}
	b.held = size
	buf := newBuffer(n)
	if b.buf != nil {
		buf.B = append(buf.B, b.buf.B...)
		b.buf.free()
	}
	b.buf = buf
	return nil
}

// fill reads all that r gives into b.
func (b *Payload) fill(ctx context.Context, r io.Reader, limit int) error {
	for {
		room := b.buf.B[len(b.buf.B):min(cap(b.buf.B), limit+1)]
		var one [1]byte
		if len(room) == 0 {
			room = one[:] // to see whether this was all before there is more memory for it
		}
		n, err := r.Read(room)
		if n > 0 && len(b.buf.B)+n > limit {
			return tooLarge(limit)
		}
		if len(b.buf.B)+n > cap(b.buf.B) {
			if err := b.grow(ctx, 2*len(b.buf.B)); err != nil {
				return err
			}
		}
		if &room[0] == &one[0] {
			b.buf.B = append(b.buf.B, one[:n]...)
		} else {
			b.buf.B = b.buf.B[:len(b.buf.B)+n]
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
	http   *fasthttp.RequestCtx // nil until the body is read
	stream io.Reader            // nil: there is nothing to read
	length int                  // -1: chunked
	got    int
	ended  bool // it was read to its end, or broke
	pace   pace
}

func (u *upload) Read(p []byte) (int, error) {
	if u.length >= 0 {
		p = p[:min(len(p), u.length-u.got)]
	}
	switch {
	case u.got == u.length:
		return 0, io.EOF
	case u.stream == nil:
		return 0, u.incomplete(0, u.length, io.ErrUnexpectedEOF)
	}
	if err := u.pace.allow(u.http, u.got); err != nil {
		return 0, u.incomplete(u.got, u.length, err)
	}
	n, err := u.stream.Read(p)
	u.got += n
	if err == nil {
		return n, nil
	}
	u.ended = true
	if !errors.Is(err, io.EOF) || u.got < u.length || u.length < 0 && !u.lastChunkSeen() {
		return n, u.incomplete(u.got, u.length, err)
	}
	u.length = u.got
	return n, io.EOF
}

// lastChunkSeen reports whether a chunked body that gave io.EOF came to its end. fasthttp gives the same
// io.EOF when the connection ends between two chunks, which would make half of an upload look whole.
// But a stream at its end stays there without touching the connection, while any other one reads on:
// past its deadline that cannot give io.EOF.
func (u *upload) lastChunkSeen() bool {
	if err := u.http.SetReadDeadline(time.Unix(1, 0)); err != nil {
		return false
	}
	var one [1]byte
	n, err := u.stream.Read(one[:])
	return n == 0 && err == io.EOF
}

// incomplete is the reason why a body cannot be read in full.
func (u *upload) incomplete(got, want int, err error) error {
	u.http.SetConnectionClose()
	var timeout net.Error
	if errors.As(err, &timeout) && timeout.Timeout() {
		return errcode.New(errcode.RequestIncomplete,
			"the body arrived too slowly: %d bytes within %v; after %v at least %d bytes per second must arrive. Nothing was done",
			got, time.Since(u.pace.started).Round(time.Millisecond), u.pace.limits.BodyGrace, u.pace.limits.MinBodyRate).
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
	limits  *Limits
	started time.Time
	renewed time.Time
}

// allow sets the deadline of the next read when got bytes have arrived.
func (p *pace) allow(http *fasthttp.RequestCtx, got int) error {
	now := p.started // the first read comes at once
	if !p.renewed.IsZero() {
		if now = time.Now(); now.Sub(p.renewed) < time.Second {
			return nil
		}
	}
	p.renewed = now
	o := p.limits
	earned := time.Duration(float64(got) / float64(o.MinBodyRate) * float64(time.Second))
	return http.SetReadDeadline(p.started.Add(o.BodyGrace + earned))
}

// drainedByServer is how much of an unread body fasthttp reads itself to keep the connection.
const drainedByServer = 256 << 10

// hasMoreThan reports whether the unread part of the body may be longer than so many bytes.
func (b *Body) hasMoreThan(bytes int) bool {
	if b.http.RequestBodyStream() == nil || b.upload.ended {
		return false
	}
	length := b.http.Request.Header.ContentLength()
	return length < 0 || length-b.upload.got > bytes
}
