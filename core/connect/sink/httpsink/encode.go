package httpsink

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"strconv"
	"strings"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/connect/sink"
	"github.com/wasmill/wasmill/core/record/hopcount"
	"github.com/wasmill/wasmill/core/record/recordjson"
)

// maxMetadataBytes bounds the encoded key and headers of the raw format. Many servers would close the connection on
// more, which looks like an outage.
const maxMetadataBytes = 32 << 10

// printable matches the texts that survive as the value of an HTTP header.
var printable = regexp.MustCompile(`^[!-~]([ -~]*[!-~])?$`)

// message is the content of one request.
type message struct {
	*credentials
	id, url string
	header  http.Header
	body    []byte
}

// recordID identifies a record. It has no dots, which separate the parts of the signed content.
func (d *Destination) recordID(r *sink.Record) string { return string(d.appendID(nil, r)) }

func (d *Destination) appendID(dst []byte, r *sink.Record) []byte {
	if r.Letter != "" { // an endpoint may have cached its refusal under the original id
		dst = fmt.Appendf(dst, "replay_%s_%s", d.stream, r.Letter)
	} else {
		dst = append(append(dst, "msg_"...), d.stream...)
		dst = strconv.AppendInt(append(dst, '_'), int64(r.Partition), 10)
		dst = strconv.AppendInt(append(dst, '_'), r.Offset, 10)
	}
	if r.Digest != 0 {
		dst = strconv.AppendUint(append(dst, '_'), r.Digest, 16)
	}
	return dst
}

func (d *Destination) encode(records []*sink.Record) (message, error) {
	m := message{id: d.recordID(records[0]), url: withRoute(d.url, records[0].Route), header: http.Header{"Content-Type": {"application/json"}}}
	hops := 0
	for _, r := range records {
		hops = max(hops, hopcount.Sinks.Get(&r.Record))
	}
	m.header.Set(hopcount.HTTPHeader, strconv.Itoa(hops+1))
	if d.Spec.BatchSize > 1 {
		m.id = d.batchID(records)
	}
	var err error
	switch format := d.Spec.HTTP.Format; {
	case format == api.SinkFormatRaw:
		err = d.encodeRaw(&m, records[0])
	case format == api.SinkFormatNDJSON:
		m.header.Set("Content-Type", "application/x-ndjson")
		m.body = joinRows(records, "", "\n", "\n")
	case format == api.SinkFormatArray:
		m.body = joinRows(records, "[", ",", "]")
	case d.Spec.BatchSize == 1:
		m.body = d.appendJSON(nil, records[0])
	default:
		m.body = []byte(`{"records":[`)
		for i, r := range records {
			if i > 0 {
				m.body = append(m.body, ',')
			}
			m.body = d.appendJSON(m.body, r)
		}
		m.body = append(m.body, "]}"...)
	}
	return m, err
}

// batchID covers every record. Batches are formed anew after a restart, and a receiver must never mistake a batch with
// further records for a repetition.
func (d *Destination) batchID(records []*sink.Record) string {
	ids := sha256.New()
	var id []byte
	for _, r := range records {
		id = d.appendID(id[:0], r)
		ids.Write(id)
	}
	return fmt.Sprintf("batch_%x", ids.Sum(nil)[:16])
}

func rowOf(r *sink.Record) []byte {
	if r.Row != nil {
		return r.Row
	}
	return r.Value
}

func joinRows(records []*sink.Record, prefix, separator, suffix string) []byte {
	size := len(prefix) + len(suffix)
	for _, r := range records {
		size += len(rowOf(r)) + len(separator)
	}
	body := append(make([]byte, 0, size), prefix...)
	for i, r := range records {
		if i > 0 {
			body = append(body, separator...)
		}
		body = append(body, rowOf(r)...)
	}
	return append(body, suffix...)
}

func (d *Destination) appendJSON(dst []byte, r *sink.Record) []byte {
	dst = recordjson.AppendString(append(dst, `{"id":`...), d.recordID(r))
	dst = recordjson.AppendString(append(dst, `,"topic":`...), d.Spec.Topic)
	dst = fmt.Appendf(dst, `,"partition":%d,"offset":%d,`, r.Partition, r.Offset)
	if d.Spec.HTTP.Format == api.SinkFormatText {
		return append(recordjson.AppendTextContents(dst, &r.Record), '}')
	}
	return append(recordjson.AppendContents(dst, &r.Record), '}')
}

// encodeRaw sends the value as the body. Record data never becomes the name of an HTTP header.
func (d *Destination) encodeRaw(m *message, r *sink.Record) error {
	if method := d.Spec.HTTP.Method; method == http.MethodGet || method == http.MethodDelete {
		m.header.Del("Content-Type")
	} else if m.body = r.Value; !json.Valid(r.Value) {
		m.header.Set("Content-Type", "application/octet-stream")
	}
	m.header.Set("Wasmill-Topic", d.Spec.Topic)
	m.header.Set("Wasmill-Partition", strconv.Itoa(int(r.Partition)))
	m.header.Set("Wasmill-Offset", strconv.FormatInt(r.Offset, 10))
	m.header.Set("Wasmill-Timestamp", strconv.FormatInt(r.Timestamp, 10))
	if r.Value == nil {
		m.header.Set("Wasmill-Tombstone", "true")
	}
	if printable.Match(r.Key) { // as in a produce request
		m.header.Set("Wasmill-Key", string(r.Key))
	} else if r.Key != nil {
		m.header.Set("Wasmill-Key-B64", base64.StdEncoding.EncodeToString(r.Key))
	}
	if len(r.Headers) > 0 {
		pairs := make([]string, len(r.Headers))
		for i, h := range r.Headers {
			if pairs[i] = escape(h.Key); h.Value != nil {
				pairs[i] += "=" + escape(h.Value)
			}
		}
		m.header.Set("Wasmill-Headers", strings.Join(pairs, "&"))
	}
	if base64.StdEncoding.EncodedLen(len(r.Key))+len(m.header.Get("Wasmill-Headers")) > maxMetadataBytes {
		return &sink.Refusal{Reason: fmt.Sprintf("the key and headers exceed the raw format's limit of %d bytes", maxMetadataBytes)}
	}
	return nil
}

// escape percent-encodes every byte except letters, digits and "-._~".
func escape(b []byte) string { return strings.ReplaceAll(url.QueryEscape(string(b)), "+", "%20") }
