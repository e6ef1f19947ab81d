package httpsink

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/wasmill/wasmill/core/internal/sink"
	"github.com/wasmill/wasmill/core/record"
)

const (
	// smallBody is how much of a response is read without a reservation.
	smallBody = 16 << 10
	// drainTime bounds the wait for a body that is not a reply.
	drainTime      = time.Second
	maxDetailBytes = 512
)

// notAboutTheRecord are the client errors that any record would get: they describe the credentials, the URL or the load.
var notAboutTheRecord = []int{
	http.StatusUnauthorized, http.StatusPaymentRequired, http.StatusForbidden, http.StatusNotFound,
	http.StatusMethodNotAllowed, http.StatusNotAcceptable, http.StatusProxyAuthRequired, http.StatusRequestTimeout,
	http.StatusRequestURITooLong, http.StatusMisdirectedRequest, http.StatusLocked, http.StatusTooEarly,
	http.StatusUpgradeRequired, http.StatusTooManyRequests,
}

// statusError classifies a response other than 2xx.
func (d *Destination) statusError(r *http.Response, body []byte) error {
	code := r.StatusCode
	text := strings.TrimSpace(fmt.Sprintf("%s responded with %d %s", d.url.Host, code, http.StatusText(code)))
	pause, throttles := retryAfter(r.Header.Get("Retry-After"), time.Now())
	switch {
	case code == http.StatusGone:
		return sink.Haltf("%s; change the URL, or resume the sink when the endpoint accepts requests again", text)
	case code/100 == 3:
		text += " (a sink follows no redirects; set its URL to the new location)"
	case code/100 == 4 && !throttles && !slices.Contains(notAboutTheRecord, code):
		detail := d.Secrets.Scrub(string(body))
		return &sink.Refusal{Reason: text, Code: code, Detail: strings.ToValidUTF8(detail[:min(len(detail), maxDetailBytes)], "")}
	}
	if throttles {
		return &sink.Throttled{Err: errors.New(text), For: pause}
	}
	return errors.New(text)
}

// retryAfter parses a number of seconds or a date.
func retryAfter(value string, now time.Time) (_ time.Duration, ok bool) {
	if seconds, err := strconv.ParseUint(value, 10, 32); err == nil || errors.Is(err, strconv.ErrRange) {
		return time.Duration(seconds) * time.Second, true
	}
	at, err := http.ParseTime(value)
	return max(at.Sub(now).Round(time.Second), 0), err == nil
}

// readReply reads a successful response in full.
func (d *Destination) readReply(ctx context.Context, r sink.Request, id string, response *http.Response) (*sink.Reply, error) {
	limit := d.MaxReplyBytes()
	if response.ContentLength >= 0 {
		limit = min(limit, response.ContentLength)
	}
	body := bytes.NewBuffer([]byte{}) // an empty reply is not a tombstone
	_, err := body.ReadFrom(io.LimitReader(response.Body, smallBody))
	if err == nil && body.Len() == smallBody {
		if err = r.Reserve(ctx, limit); err == nil {
			_, err = body.ReadFrom(io.LimitReader(response.Body, limit+1-smallBody))
		}
	}
	if err != nil {
		return nil, d.failure(err)
	}
	if int64(body.Len()) > limit {
		return nil, &sink.Refusal{Code: response.StatusCode, Reason: fmt.Sprintf(
			"%s accepted the record, but its response exceeds the reply topic's max.message.bytes of %d", d.url.Host, limit)}
	}
	source := r.Records[0]
	reply := &sink.Reply{Body: body.Bytes(), Headers: []record.RecordHeader{
		sink.Header("wasmill.reply.id", id), sink.Header("wasmill.reply.status", response.StatusCode),
		sink.Header("wasmill.reply.content-type", response.Header.Get("Content-Type")),
		sink.Header("wasmill.reply.partition", source.Partition), sink.Header("wasmill.reply.offset", source.Offset),
	}}
	if encoding := response.Header.Get("Content-Encoding"); encoding != "" { // the sink neither asks for one nor decodes it
		reply.Headers = append(reply.Headers, sink.Header("wasmill.reply.content-encoding", encoding))
	}
	d.redact(reply)
	return reply, nil
}

// redact removes echoed credentials from a reply, and marks it if there were any.
func (d *Destination) redact(reply *sink.Reply) {
	var redacted bool
	reply.Body, redacted = d.echoes.Redact(reply.Body)
	for i, h := range reply.Headers {
		if value, changed := d.echoes.Redact(h.Value); changed {
			reply.Headers[i].Value, redacted = value, true
		}
	}
	if redacted {
		reply.Headers = append(reply.Headers, sink.Header("wasmill.reply.redacted", true))
	}
}
