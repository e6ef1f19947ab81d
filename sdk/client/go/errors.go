package client

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/wasmill/wasmill/core/errcode"
)

// IsCode reports whether err is, or wraps, an *Error with the code.
func IsCode(err error, code Code) bool {
	var e *Error
	return errors.As(err, &e) && e.Code == code
}

// ConnError is a failure to reach the server or to get a whole answer from it.
type ConnError struct {
	Server string
	Sent   bool // part of the request may have arrived: whether it took effect is unknown
	Err    error
}

func (e *ConnError) Error() string {
	if e.Sent {
		return fmt.Sprintf("no response from %s: %v", e.Server, e.Err)
	}
	return fmt.Sprintf("cannot reach %s: %v", e.Server, e.Err)
}

func (e *ConnError) Unwrap() error { return e.Err }

// ErrBadAnswer is wrapped when an answer breaks the protocol: not the announced form, or a size or
// count that cannot be.
var ErrBadAnswer = errors.New("invalid response from the server")

// errorFrom makes the error of an answer whose status is not a success.
func errorFrom(resp *fasthttp.Response) *Error {
	status := resp.StatusCode()
	e := &Error{}
	// Gateways send JSON errors with a numeric code too.
	isProblem := strings.Contains(string(resp.Header.ContentType()), "json") &&
		bytes.Contains(resp.Body(), []byte(`"retriable"`))
	if !isProblem || json.Unmarshal(resp.Body(), e) != nil {
		// Not from a broker: a proxy in between, or another program on that port.
		*e = Error{
			Code: errcode.Unknown, Name: "HTTP_" + strconv.Itoa(status),
			Detail:    fmt.Sprintf("HTTP status %d: %s", status, excerpt(resp.Body())),
			Retriable: retriableStatus(status),
		}
		if to := resp.Header.Peek(fasthttp.HeaderLocation); len(to) > 0 {
			e.Detail = fmt.Sprintf("redirect to %s not followed; configure the final address", excerpt(to))
		}
	}
	e.Status = status
	if s, err := strconv.Atoi(string(resp.Header.Peek("Retry-After"))); err == nil && s > 0 && s < 3600 {
		e.RetryAfter = time.Duration(s) * time.Second
	}
	return e
}

// proxyStatus is the HTTP status of an error that did not come from a broker, and 0 for any other error.
func proxyStatus(err error) int {
	if e, ok := errors.AsType[*Error](err); ok && strings.HasPrefix(e.Name, "HTTP_") {
		return e.Status
	}
	return 0
}

// statusOf is the HTTP status of an error response, and 0 for any other error.
func statusOf(err error) int {
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Status
	}
	return 0
}

func tooLargeForProxy(err error) bool {
	return proxyStatus(err) == fasthttp.StatusRequestEntityTooLarge
}

func invalidRecord(detail string) *Error {
	return &Error{Code: CodeInvalidRecord, Name: CodeInvalidRecord.String(), Detail: detail}
}

// excerpt is the first printable words of a foreign answer.
func excerpt(body []byte) string {
	const most = 160
	cut := body
	if len(cut) > most {
		cut = cut[:most]
	}
	s := strings.Join(strings.FieldsFunc(strings.ToValidUTF8(string(cut), "?"), func(r rune) bool { return r <= ' ' || r == 0x7f }), " ")
	if s == "" {
		return "no text"
	}
	if len(body) > most {
		s += " ..."
	}
	return s
}

// unknownPartition is the error of a broker, for a partition that the client knows not to be there.
func unknownPartition(topic string, partition, partitions int32) *Error {
	return &Error{
		Code: errcode.UnknownTopicOrPartition, Name: errcode.UnknownTopicOrPartition.Info().Name,
		Detail: fmt.Sprintf("%s has no partition %d; it has partitions 0 to %d: use one of these, or add partitions to the topic", topic, partition, partitions-1),
	}
}
