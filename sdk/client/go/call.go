package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/url"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/errcode"
)

// Content types of the API.
const (
	typeBatches = "application/vnd.wasmill.batches"
	typeFetch   = "application/vnd.wasmill.fetch"
	typeJSON    = "application/json"
	typeNDJSON  = "application/x-ndjson"
	typeWasm    = "application/wasm"
	typeScript  = "text/javascript"
)

// call is one request. body is read until the call returns.
type call struct {
	op          string // for messages: "create topic orders"
	method      string
	path        string // escaped
	query       url.Values
	contentType string
	accept      string
	header      [][2]string
	body        []byte
	wait        time.Duration // how long the server may hold the answer back, on top of Options.Timeout
	repeatable  bool          // a second delivery has no second effect
	once        bool          // never retried here: the caller does
	of          partitionKey  // what it is about, if that is one partition
	required    string        // a field that the JSON response must have
	// decode reads a 2xx response. If it fails, the attempt has failed. nil accepts any response.
	decode func(*fasthttp.Response) error
	// verify checks the batches that decode found, so that the broker need not. Only the first attempt uses it: the
	// broker verifies the response to a retry, and so finds any damage on its disk.
	verify func() error
}

// hungAfter is how long a response must be overdue for an abandoned call to count against its server. Otherwise a caller
// whose deadlines are shorter than Options.Timeout would never leave a hung server.
const hungAfter = 500 * time.Millisecond

// do sends the call, retrying where that is safe, and leaves a successful answer in resp.
func (c *Client) do(ctx context.Context, r call, resp *fasthttp.Response) error {
	start := time.Now()
	var refusal *Error // the latest error response
	for attempt := 0; ; attempt++ {
		err := c.attempt(ctx, r, resp)
		if err == nil {
			return nil
		}
		r.verify = nil
		if errors.Is(err, errUnverified) { // not counted as a retry
			resp.Reset()
			attempt--
			continue
		}
		if refusal != nil && (errors.Is(err, context.DeadlineExceeded) || errors.As(err, new(*ConnError))) {
			// The refusal is not wrapped, because the outcome is that of the last attempt.
			err = fmt.Errorf("%w, after the server had responded with %s", err, refusal.Error())
		}
		if e, ok := errors.AsType[*Error](err); ok {
			refusal = e
		}
		err = fmt.Errorf("%s: %w", r.op, err)
		retry := mayRepeat(err, r.repeatable) || r.repeatable && errors.As(err, new(invalidResponse))
		// A quota can refuse a healthy request many times, so time limits these retries.
		throttled := c.o.Retries > 0 && IsCode(err, errcode.ThrottlingQuotaExceeded) && time.Since(start) < c.o.Timeout
		if r.once || attempt >= c.o.Retries && !throttled || ctx.Err() != nil || !retry {
			return err
		}
		if waitErr := sleep(ctx, c.backoff(attempt, err)); waitErr != nil {
			return err
		}
		resp.Reset()
	}
}

// attempt sends the call once. After a 401 response, it sends the call again if the token source has a new token.
func (c *Client) attempt(ctx context.Context, r call, resp *fasthttp.Response) error {
	auth, err := c.auth.get(ctx, nil)
	if err != nil {
		return err
	}
	if err = r.send(ctx, c, auth, resp); !c.auth.renewable(err) {
		return err
	}
	renewed, renewErr := c.auth.get(ctx, auth)
	if renewErr != nil {
		return fmt.Errorf("%w; %w", err, renewErr)
	}
	if renewed.value == auth.value {
		return err
	}
	resp.Reset()
	return r.send(ctx, c, renewed, resp)
}

func (r *call) send(ctx context.Context, c *Client, auth *authorization, resp *fasthttp.Response) (err error) {
	req := fasthttp.AcquireRequest()
	defer fasthttp.ReleaseRequest(req)
	to := c.servers.choose(r.of)
	r.fill(req, to, c.o.UserAgent, auth)
	if c.o.CurrentMetadata && r.method == fasthttp.MethodGet {
		req.Header.Set("Wasmill-Metadata", "current")
	}
	span := c.startSpan(ctx, r.op, &req.Header)
	defer func() { endSpan(span, err) }()
	caller, start := ctx, time.Now()
	ctx, cancel := context.WithTimeout(ctx, c.o.Timeout+r.wait)
	defer cancel()
	resp.SkipBody = r.method == fasthttp.MethodHead
	sent, err := to.pool.roundTrip(ctx, req, resp, c.o.MaxResponseBytes, to.watchdog)
	switch {
	case errors.Is(err, fasthttp.ErrBodyTooLarge):
		return fmt.Errorf("%w: its body is larger than %d bytes", ErrBadAnswer, c.o.MaxResponseBytes)
	case err != nil:
		if caller.Err() == nil || time.Since(start) > r.wait+hungAfter {
			c.servers.failed(to)
		}
		return c.servers.connError(to, sent, err)
	}
	to.tlsRefused.Store(false)
	auth.redact(resp)
	c.servers.answered(to, r.of, resp)
	if err = c.servers.observe(to, r.check(resp)); err == nil && r.verify != nil {
		err = r.verify()
	}
	return err
}

// fill writes the request line and header straight, past fasthttp's URI, which would normalise
// escaped names.
func (r *call) fill(req *fasthttp.Request, to *server, userAgent string, auth *authorization) {
	uri := to.prefix + r.path
	if len(r.query) > 0 {
		uri += "?" + r.query.Encode()
	}
	h := &req.Header
	h.SetMethod(r.method)
	h.SetRequestURI(uri)
	h.SetHost(to.host)
	h.SetUserAgent(userAgent)
	if auth != nil {
		h.Set(fasthttp.HeaderAuthorization, auth.value)
	}
	if r.accept != "" {
		h.Set(fasthttp.HeaderAccept, r.accept)
	}
	if r.verify != nil {
		h.Set("Wasmill-Verify", "crc32c")
	}
	for _, kv := range r.header {
		h.Set(kv[0], kv[1])
	}
	if r.contentType != "" {
		h.SetContentType(r.contentType)
	}
	req.SetBodyRaw(r.body)
}

// mayRepeat reports whether a failed call can be sent again without risking that it takes effect twice.
func mayRepeat(err error, repeatable bool) bool {
	if errors.Is(err, ErrCredentials) {
		return false
	}
	var ce *ConnError
	if errors.As(err, &ce) {
		return (!ce.Sent || repeatable) && !errors.Is(err, errClosed) && !errors.As(err, new(tlsRefusal))
	}
	if invalid, ok := errors.AsType[invalidResponse](err); ok {
		return repeatable && invalid.outage
	}
	var e *Error
	if !errors.As(err, &e) || !e.Retriable || tableOverQuota(e) {
		return false
	}
	return repeatable || refusedEarly(e)
}

// tableOverQuota reports whether a stage waits for an operator. Retries would only hide that from the application.
func tableOverQuota(e *Error) bool {
	var state api.TableState
	return e.Code == errcode.TableUnavailable && e.Field("state", &state) && state == api.TableOverQuota
}

// refusedEarly reports whether a broker returns the error before it executes the request.
func refusedEarly(e *Error) bool {
	return e.Code == errcode.Overloaded || e.Code == errcode.TableUnavailable ||
		e.Status == fasthttp.StatusUnauthorized || notAdmitted(e)
}

// notAdmitted reports whether a broker refused the request temporarily, because of the caller.
func notAdmitted(err error) bool {
	return IsCode(err, errcode.ThrottlingQuotaExceeded) || IsCode(err, errcode.AuthenticationUnavailable)
}

// backoff is how long to wait before the attempt after the given one (from 0).
func (c *Client) backoff(attempt int, err error) time.Duration {
	d := c.o.Backoff << min(attempt, 16)
	if d > c.o.MaxBackoff || d <= 0 {
		d = c.o.MaxBackoff
	}
	d = d/2 + rand.N(d/2+1)
	var e *Error
	if errors.As(err, &e) && e.RetryAfter > d {
		d = e.RetryAfter
	}
	return d
}

func sleep(ctx context.Context, d time.Duration) error {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// doJSON sends in as JSON (nil for no body) and decodes the answer into out (nil if there is none).
func (c *Client) doJSON(ctx context.Context, r call, in, out any) error {
	if in != nil {
		b, err := json.Marshal(in)
		if err != nil {
			return fmt.Errorf("%s: encode: %w", r.op, err)
		}
		r.body, r.contentType = b, typeJSON
	}
	if out != nil {
		r.accept = typeJSON
		r.decode = func(resp *fasthttp.Response) error {
			if resp.StatusCode() == fasthttp.StatusNoContent && r.required == "" {
				return nil
			}
			return decodeJSON(resp.Body(), r.required, out)
		}
	} else if r.decode == nil {
		r.decode = expectNoContent
	}
	resp := fasthttp.AcquireResponse()
	defer fasthttp.ReleaseResponse(resp)
	return c.do(ctx, r, resp)
}

func get(op, path string) call {
	return call{op: op, method: fasthttp.MethodGet, path: path, repeatable: true}
}

func put(op, path string) call {
	return call{op: op, method: fasthttp.MethodPut, path: path, repeatable: true}
}

func del(op, path string) call {
	return call{op: op, method: fasthttp.MethodDelete, path: path, repeatable: true}
}

func post(op, path string) call {
	return call{op: op, method: fasthttp.MethodPost, path: path}
}

// seg escapes one path segment.
func seg(name string) string {
	if name == "." || name == ".." {
		return "%2E" + name[1:] // left alone, a proxy would take it for a step in the path
	}
	return url.PathEscape(name)
}
