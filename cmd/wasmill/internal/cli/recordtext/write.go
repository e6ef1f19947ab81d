package recordtext

import (
	"bufio"
	"encoding/base64"
	"encoding/json"
	"strconv"
	"unicode/utf8"

	"github.com/wasmill/wasmill/core/record/rawjson"
	"github.com/wasmill/wasmill/core/record/recordjson"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

// JSON is a record in the shape of the HTTP API, with its exact bytes: 'produce' stores the same record
// again.
type JSON struct {
	Topic     string          `json:"topic,omitempty"`
	Partition int32           `json:"partition"`
	Offset    int64           `json:"offset"`
	Timestamp json.RawMessage `json:"timestamp"`
	Key       json.RawMessage `json:"key,omitempty"`
	KeyB64    []byte          `json:"key_b64,omitempty"`
	Value     json.RawMessage `json:"value,omitempty"`
	ValueB64  []byte          `json:"value_b64,omitempty"`
	Headers   []jsonHeader    `json:"headers,omitempty"`
}

type jsonHeader struct {
	Key      json.RawMessage `json:"key,omitempty"`
	KeyB64   []byte          `json:"key_b64,omitempty"`
	Value    json.RawMessage `json:"value,omitempty"`
	ValueB64 []byte          `json:"value_b64,omitempty"`
}

func ToJSON(r *client.ConsumedRecord) JSON {
	out := JSON{Topic: r.Topic, Partition: r.Partition, Offset: r.Offset, Timestamp: json.RawMessage("-1")}
	if r.Timestamp != -1 { // none, in Kafka's terms; null would be read as the present
		out.Timestamp = recordjson.AppendTimestamp(nil, r.Timestamp)
	}
	out.Key, out.KeyB64 = bytesToJSON(r.Key)
	out.Value, out.ValueB64 = bytesToJSON(r.Value)
	for _, h := range r.Headers {
		var jh jsonHeader
		jh.Key, jh.KeyB64 = textToJSON(h.Key)
		jh.Value, jh.ValueB64 = textToJSON(h.Value)
		out.Headers = append(out.Headers, jh)
	}
	return out
}

// bytesToJSON shows JSON other than a string as it is, if reading it gives the same bytes: compact, and
// neither null nor what the reader refuses. Anything else is text.
func bytesToJSON(b []byte) (json.RawMessage, []byte) {
	if len(b) > 0 && b[0] != '"' && string(b) != "null" && isCompact(b) {
		return b, nil
	}
	return textToJSON(b)
}

// textToJSON shows bytes as a string, or in base64 when they are not UTF-8; nil is null.
func textToJSON(b []byte) (json.RawMessage, []byte) {
	switch {
	case b == nil:
		return json.RawMessage("null"), nil
	case utf8.Valid(b):
		return recordjson.AppendString(nil, string(b)), nil
	}
	return nil, b
}

// isCompact reports whether b is JSON without blanks between its tokens, which a round trip would lose.
func isCompact(b []byte) bool {
	compact, ok := recordjson.Compact(b)
	return ok && len(compact) == len(b)
}

// AppendLine appends what WriteJSONLine writes, without its reflection and its second check of the JSON.
func (j *JSON) AppendLine(dst []byte) []byte {
	dst = append(dst, '{')
	if j.Topic != "" {
		dst = append(recordjson.AppendString(append(dst, `"topic":`...), j.Topic), ',')
	}
	dst = strconv.AppendInt(append(dst, `"partition":`...), int64(j.Partition), 10)
	dst = strconv.AppendInt(append(dst, `,"offset":`...), j.Offset, 10)
	dst = append(append(dst, `,"timestamp":`...), j.Timestamp...)
	dst = appendMember(append(dst, `,"key`...), j.Key, j.KeyB64)
	dst = appendMember(append(dst, `,"value`...), j.Value, j.ValueB64)
	before := `,"headers":[`
	for _, h := range j.Headers {
		dst = appendMember(append(append(dst, before...), `{"key`...), h.Key, h.KeyB64)
		dst = append(appendMember(append(dst, `,"value`...), h.Value, h.ValueB64), '}')
		before = ","
	}
	if len(j.Headers) > 0 {
		dst = append(dst, ']')
	}
	return append(dst, "}\n"...)
}

// appendMember completes a member whose name is open.
func appendMember(dst []byte, text json.RawMessage, binary []byte) []byte {
	if text != nil {
		return append(append(dst, `":`...), text...)
	}
	return append(base64.StdEncoding.AppendEncode(append(dst, `_b64":"`...), binary), '"')
}

func WriteJSONLine(w *bufio.Writer, v any) error {
	return rawjson.Write(w, v)
}
