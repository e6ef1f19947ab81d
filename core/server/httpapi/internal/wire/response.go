package wire

import (
	"log/slog"
	"strconv"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/guard/admission"
	"github.com/wasmill/wasmill/core/record/rawjson"
)

// Response builds the response to a request. It owns the memory that the response points to until the call closes.
type Response struct {
	Text TextMemory // memory of records rendered as JSON

	http   *fasthttp.RequestCtx
	limits *Limits
	log    *slog.Logger
	budget *admission.Budget      // for responses
	parsed *admission.Reservation // memory derived from the request body

	fetch  *broker.FetchResponse // may be nil
	out    *Buffer               // the body; may be nil
	held   int64                 // bytes of the budget, excluding those of fetch and Text
	sent   int64                 // bytes of the body
	number [20]byte              // scratch for header values
}

func (r *Response) init(http *fasthttp.RequestCtx, o *Options, parsed *admission.Reservation) {
	r.http, r.limits, r.log, r.budget, r.parsed = http, &o.Limits, o.Logger, o.Admission.Answers, parsed
	r.Text = TextMemory{budget: r.budget, maxBytes: o.MaxJSONBytes}
}

// release frees the buffers and returns their memory to the budget.
func (r *Response) release() {
	if r.fetch != nil {
		r.fetch.Release()
	}
	if r.out != nil {
		r.out.free()
	}
	r.budget.Release(r.held)
	r.Text.Release()
}

// Keep takes ownership of fetched batches, and releases them when the call closes.
func (r *Response) Keep(fetched *broker.FetchResponse) { r.fetch = fetched }

// replace frees the current buffer and takes ownership of out.
func (r *Response) replace(out *Buffer) {
	if r.out != nil {
		r.out.free()
	}
	r.out, r.Text.out = out, out
}

// SetInt sets a response header to a number without allocating.
func (r *Response) SetInt(name string, v int64) {
	r.http.Response.Header.SetBytesV(name, strconv.AppendInt(r.number[:0], v, 10))
}

// Raw makes body the answer without copying it. It must stay untouched until the call closes.
func (r *Response) Raw(status int, contentType string, body []byte) {
	r.http.SetStatusCode(status)
	r.http.Response.Header.SetContentType(contentType)
	r.http.Response.SetBodyRaw(body)
	r.sent = int64(len(body))
	r.parsed.Shrink(len(body)) // only the response remains
	r.extendWriteDeadline(len(body))
}

// Buffered makes the call's own buffer the answer.
func (r *Response) Buffered(status int, contentType string) {
	r.Raw(status, contentType, r.out.B)
}

// Buffer is the call's own buffer, empty, with room for about n bytes.
func (r *Response) Buffer(n int) *Buffer {
	r.replace(newBuffer(n))
	return r.out
}

// Hold counts n bytes of the answer, which the call made itself, against the answers' budget until the
// call closes. It does not wait for them: the call holds a part of that budget already, as others may
// that wait. A call that is the only one to hold anything is never refused, or it would be for ever.
func (r *Response) Hold(n int) error {
	n, err := r.Text.settle(n)
	if n == 0 || err != nil {
		return err
	}
	answers := r.budget
	own := r.held + r.Text.held
	if r.fetch != nil {
		own += r.fetch.Held
	}
	if r.Text.records > 0 && answers.Overdraw(int64(n), 0) { // the rest of a response that was admitted
		r.held += int64(n)
		return nil
	}
	if own >= answers.Limit() {
		return nil
	}
	more, err := answers.Grow(own, int64(n))
	r.held += more
	return err
}

// extendWriteDeadline gives large answers the time that a slow but steady reader needs.
func (r *Response) extendWriteDeadline(n int) {
	extra := time.Duration(n/r.limits.MinBodyRate) * time.Second
	if extra == 0 {
		return
	}
	if err := r.http.SetWriteDeadline(time.Now().Add(r.limits.WriteTimeout + extra)); err != nil {
		r.log.Debug("http: set write deadline", "error", err)
	}
}

// JSON answers with v as JSON.
func (r *Response) JSON(status int, v any) error {
	out := r.Buffer(0)
	if err := rawjson.Write((*bufferWriter)(out), v); err != nil {
		return errcode.New(errcode.Unknown, "encode response: %w", err)
	}
	if r.http.IsGet() && len(out.B) > uncountedText { // other methods have taken effect and cannot be refused
		if err := r.Hold(len(out.B)); err != nil {
			return err
		}
	}
	r.Buffered(status, MediaJSON)
	return nil
}

// NoContent answers that it is done and there is nothing to say.
func (r *Response) NoContent() error {
	r.http.SetStatusCode(fasthttp.StatusNoContent)
	return nil
}

// sendAtOnce makes the two pieces of a large answer one. Close sends the first where there is no second: answers to HEAD
// have no body after all.
func (r *Response) sendAtOnce() {
	if r.http.Response.IsBodyStream() || len(r.http.Response.Body()) < writeBuffer {
		return
	}
	if to, ok := r.http.Conn().(*conn); ok {
		to.join()
	}
}
