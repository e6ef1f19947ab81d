package client

import (
	"bytes"
	"encoding/json"
	"fmt"

	"github.com/valyala/fasthttp"
)

// invalidResponse is a 2xx response that is not the result of the call. The request may have taken effect.
type invalidResponse struct {
	error // wraps ErrBadAnswer
	// outage is set if a proxy is the likely cause. Consumers and producers wait for an outage to end. Other invalid
	// responses are retried only Options.Retries times.
	outage bool
}

func (e invalidResponse) Unwrap() error { return e.error }

// check returns an error unless resp is a successful response of a broker to the call.
func (r *call) check(resp *fasthttp.Response) error {
	if s := resp.StatusCode(); s < 200 || s > 299 {
		return errorFrom(resp)
	}
	if r.decode == nil {
		return nil
	}
	err := r.decode(resp)
	if err == nil {
		return nil
	}
	contentType := resp.Header.ContentType()
	page := bytes.HasPrefix(contentType, []byte("text/html")) || bytes.HasPrefix(contentType, []byte(typeJSON))
	binary := r.accept == typeFetch || r.accept == typeBatches
	return invalidResponse{fmt.Errorf("%w: %w", ErrBadAnswer, err), page || !binary}
}

func expectNoContent(resp *fasthttp.Response) error {
	if s := resp.StatusCode(); s != fasthttp.StatusNoContent {
		return fmt.Errorf("HTTP status %d instead of 204: %s", s, excerpt(resp.Body()))
	}
	return nil
}

// decodeJSON decodes a response body, which must contain the field required unless that is empty.
func decodeJSON(body []byte, required string, out any) error {
	if required != "" && !bytes.Contains(body, []byte(`"`+required+`"`)) && json.Valid(body) {
		return fmt.Errorf("field %q is missing: %s", required, excerpt(body))
	}
	return json.Unmarshal(body, out)
}

// retriableStatus reports whether an error page of a proxy indicates a temporary failure.
func retriableStatus(status int) bool {
	switch status {
	case fasthttp.StatusRequestTimeout, fasthttp.StatusTooManyRequests:
		return true
	case fasthttp.StatusNotImplemented, fasthttp.StatusHTTPVersionNotSupported:
		return false
	}
	return status >= fasthttp.StatusInternalServerError
}
