package httpsink

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"compress/zlib"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/wasmill/wasmill/core/connect/sink"
	"github.com/wasmill/wasmill/core/guard/outbound"
	"github.com/wasmill/wasmill/core/record"
)

const (
	// smallBody is how much of a response is read without a reservation.
	smallBody = outbound.MaxExcerptInput
	// drainTime bounds the wait for a body that is not a reply.
	drainTime      = time.Second
	maxDetailBytes = 512
	// maxConditionBody bounds a response that is read only for accept_if.
	maxConditionBody = 1 << 20
)

// detail returns the start of a response as one line, without secrets.
func (c *credentials) detail(r *http.Response, body []byte) string {
	body, _ = decompress(r.Header.Get("Content-Encoding"), body, smallBody) // the start of a truncated body suffices
	text := c.secrets.Excerpt(body, maxDetailBytes)
	if name := reasonHeader(r.StatusCode); r.Header.Get(name) != "" {
		value := r.Header.Get(name)
		if name == "Location" { // its query can have a credential that the sink does not know
			value, _, _ = strings.Cut(value, "?")
		}
		text = strings.TrimSuffix(name+": "+c.secrets.Excerpt([]byte(value), maxDetailBytes/2)+"; "+text, "; ")
	}
	return text
}

// reasonHeader returns the response header that explains a status, or "".
func reasonHeader(code int) string {
	switch {
	case code/100 == 3:
		return "Location"
	case code == http.StatusUnauthorized, code == http.StatusForbidden:
		return "WWW-Authenticate"
	case code == http.StatusMethodNotAllowed:
		return "Allow"
	case code == http.StatusUnsupportedMediaType:
		return "Accept"
	}
	return ""
}

// decompress returns at most limit+1 bytes of a compressed body, also with an error.
func decompress(encoding string, body []byte, limit int64) (_ []byte, err error) {
	var r io.Reader
	switch strings.ToLower(encoding) {
	case "gzip", "x-gzip":
		r, err = gzip.NewReader(bytes.NewReader(body))
	case "deflate":
		r, err = zlib.NewReader(bytes.NewReader(body))
	case "", "identity", "none", "utf-8": // some servers send the last two by mistake
		return body, nil
	default:
		err = errors.ErrUnsupported
	}
	if err != nil {
		return nil, err
	}
	return io.ReadAll(io.LimitReader(r, limit+1))
}

// readSuccess applies the condition to a successful response, and returns the reply if the sink stores replies.
func (d *Destination) readSuccess(ctx context.Context, r sink.Request, m message, response *http.Response) (*sink.Reply, error) {
	body, plain, err := d.readBody(ctx, r, m, response)
	if err != nil {
		return nil, err
	}
	if d.condition != nil && response.StatusCode/100 == 2 {
		switch ok, err := d.condition.Matches(ctx, bytes.TrimPrefix(plain, []byte("\ufeff"))); {
		case err != nil:
			return nil, &sink.Failure{Err: fmt.Errorf("evaluate accept_if: %w", err)}
		case !ok:
			return nil, &sink.Refusal{
				Reason: d.statusText(response) + ", but the body does not meet accept_if", Code: response.StatusCode, Detail: m.detail(response, body),
			}
		}
	}
	if d.Spec.HTTP.ReplyTopic == "" {
		return nil, nil
	}
	source := r.Records[0]
	reply := &sink.Reply{Body: body, Headers: []record.RecordHeader{
		sink.Header("wasmill.reply.id", m.id), sink.Header("wasmill.reply.status", response.StatusCode),
		sink.Header("wasmill.reply.content-type", response.Header.Get("Content-Type")),
		sink.Header("wasmill.reply.partition", source.Partition), sink.Header("wasmill.reply.offset", source.Offset),
	}}
	plain, redacted := m.echoes.Redact(plain)
	if redacted {
		reply.Body = plain
	} else if encoding := response.Header.Get("Content-Encoding"); encoding != "" {
		reply.Headers = append(reply.Headers, sink.Header("wasmill.reply.content-encoding", encoding))
	}
	for i, h := range reply.Headers {
		if value, changed := m.echoes.Redact(h.Value); changed {
			reply.Headers[i].Value, redacted = value, true
		}
	}
	if redacted {
		reply.Headers = append(reply.Headers, sink.Header("wasmill.reply.redacted", true))
	}
	return reply, nil
}

// readBody reads a successful response in full. plain is the body, decompressed if the sink must inspect it.
func (d *Destination) readBody(ctx context.Context, r sink.Request, m message, response *http.Response) (body, plain []byte, _ error) {
	limit, limitName := int64(maxConditionBody), "accept_if's limit"
	if d.Spec.HTTP.ReplyTopic != "" {
		limit, limitName = d.MaxReplyBytes(), "the reply topic's max.message.bytes"
	}
	reserve := func(bytes int64) error {
		if err := r.Reserve(ctx, bytes); err != nil { // a lack of memory is not the fault of the record
			markInDoubt(r.Records)
			return &sink.Failure{Err: d.failure(m.credentials, err)}
		}
		return nil
	}
	buffer := bytes.NewBuffer([]byte{}) // an empty reply is not a tombstone
	// The memory doubles with the bytes that have arrived, so a stalled response holds little.
	for part := int64(smallBody); ; {
		n, err := buffer.ReadFrom(io.LimitReader(response.Body, part))
		if err != nil {
			return nil, nil, d.incomplete(m, r.Records, cmp.Or(context.Cause(ctx), err))
		}
		size := int64(buffer.Len())
		if n < part || size > limit {
			break
		}
		part = min(size, limit+1-size)
		if err := reserve(part); err != nil {
			return nil, nil, err
		}
	}
	body, plain = buffer.Bytes(), buffer.Bytes()
	var err error
	if encoding := response.Header.Get("Content-Encoding"); encoding != "" && len(body) > 0 && (d.condition != nil || !m.echoes.Empty()) {
		if err := reserve(limit); err != nil {
			return nil, nil, err
		}
		plain, err = decompress(encoding, body, limit)
	}
	var problem string
	switch {
	case int64(max(len(body), len(plain))) > limit:
		problem = fmt.Sprintf("exceeds %s of %d", limitName, limit)
	case err != nil:
		problem = "cannot be decompressed for inspection (set the header Accept-Encoding to gzip or identity)"
	default:
		return body, plain, nil
	}
	return nil, nil, &sink.Refusal{Code: response.StatusCode, Reason: d.url.Host + " accepted the record, but its response " + problem}
}
