package httpapi

import (
	"encoding/json"
	"io"

	"github.com/valyala/fasthttp"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/recordjson"
)

// maxAdminBytes bounds the JSON body of calls that carry no records.
const maxAdminBytes = 1 << 20

// decodedPerByte estimates the memory of the values that one byte of such a body decodes to.
const decodedPerByte = 4

// decode reads the request's JSON body into v, strictly: see recordjson.Decode.
func (c *call) decode(v any) error {
	if err := c.wantJSON(); err != nil {
		return err
	}
	b, err := c.readBody(min(maxAdminBytes, c.s.opts.MaxBodyBytes))
	if err != nil {
		return err
	}
	defer b.close()
	if err := c.parsed.Add(decodedPerByte * len(b.bytes())); err != nil {
		return err
	}
	return recordjson.Decode(b.bytes(), v)
}

// wantJSON refuses a body that says it is something else. Saying nothing is taken for JSON.
func (c *call) wantJSON() error {
	t := mediaType(c.http.Request.Header.ContentType())
	if len(t) == 0 || isMedia(t, mediaJSON) || isAlias(t, mediaJSON) {
		return nil
	}
	return errcode.New(errcode.UnsupportedMediaType, "Content-Type is %q; this endpoint accepts %s", clip(t), mediaJSON)
}

// answerJSON answers with v as JSON.
func (c *call) answerJSON(status int, v any) error {
	out := c.buffer(0)
	enc := json.NewEncoder((*bufferWriter)(out))
	enc.SetEscapeHTML(false)
	if err := enc.Encode(v); err != nil {
		return errcode.New(errcode.Unknown, "encode response: %w", err)
	}
	if c.http.IsGet() && len(out.b) > uncountedText { // other methods have taken effect and cannot be refused
		if err := c.hold(len(out.b)); err != nil {
			return err
		}
	}
	c.answerOut(status, mediaJSON)
	return nil
}

// bufferWriter lets a buffer be written to.
type bufferWriter buffer

var _ io.Writer = (*bufferWriter)(nil)

func (w *bufferWriter) Write(p []byte) (int, error) {
	w.b = append(w.b, p...)
	return len(p), nil
}

// noContent answers that it is done and there is nothing to say.
func (c *call) noContent() error {
	c.http.SetStatusCode(fasthttp.StatusNoContent)
	return nil
}
