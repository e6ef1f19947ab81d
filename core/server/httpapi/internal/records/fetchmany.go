package records

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"strconv"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record/recordjson"
	"github.com/wasmill/wasmill/core/server/httpapi/internal/wire"
)

// ManyForms are the media types of a fetch from many partitions.
var ManyForms = []string{wire.MediaJSON, wire.MediaFetch}

// fetchRequestBody is api.FetchRequest with offsets that may be places.
type fetchRequestBody struct {
	Partitions []fetchFromBody `json:"partitions"`
	MinBytes   int             `json:"min_bytes"`
	WaitMS     int64           `json:"wait_ms"`
	Text       bool            `json:"text"`
	Where      *string         `json:"where"`
}

type fetchFromBody struct {
	Topic     string          `json:"topic"`
	Partition int32           `json:"partition"`
	Offset    json.RawMessage `json:"offset"`
	MaxBytes  int             `json:"max_bytes"`
}

// Many reads many partitions at once. Errors of single partitions are inside of the answer.
func (h *Reader) Many(c *wire.Call) error {
	form, err := c.Negotiate(ManyForms)
	if err != nil {
		return err
	}
	var in fetchRequestBody
	if err := c.Body.Decode(c.Ctx, &in); err != nil {
		return err
	}
	req, err := h.fetchRequest(c, &in)
	if err != nil {
		return err
	}
	if form == wire.MediaFetch && c.TakesSpans() {
		req = broker.WithSpans(req)
	}
	parts, err := h.fetchAll(c, req)
	if err != nil {
		return err
	}
	if form == wire.MediaFetch {
		SendFrames(&c.Response, parts, nil)
		return nil
	}
	return h.answerManyJSON(c, parts, req.Partitions, in.Text)
}

// fetchRequest checks the bounds. All partitions together get no more bytes than one fetch may.
func (h *Reader) fetchRequest(c *wire.Call, in *fetchRequestBody) (broker.FetchRequest, error) {
	o := c.Limits
	n := len(in.Partitions)
	if n == 0 || n > o.MaxFetchParts {
		return broker.FetchRequest{}, errcode.New(errcode.InvalidRequest, "the request names %d partitions; it must name 1 to %d", n, o.MaxFetchParts)
	}
	if in.WaitMS < 0 || in.MinBytes < 0 {
		return broker.FetchRequest{}, errcode.New(errcode.InvalidRequest, "min_bytes and wait_ms must not be negative")
	}
	req := broker.FetchRequest{
		Partitions: make([]broker.FetchPartition, n),
		MinBytes:   in.MinBytes,
		Wait:       min(time.Duration(min(in.WaitMS, 1<<31))*time.Millisecond, o.MaxWait),
	}
	if req.MinBytes == 0 && req.Wait > 0 {
		req.MinBytes = 1
	}
	left := o.MaxFetchBytes
	for i, p := range in.Partitions {
		if p.Partition < 0 || p.MaxBytes < 0 {
			return req, errcode.New(errcode.InvalidRequest, "partitions[%d]: partition and max_bytes must not be negative", i)
		}
		offset, err := h.placeIn(c, p.Topic, p.Partition, p.Offset)
		if err != nil {
			return req, fmt.Errorf("partitions[%d]: %w", i, err)
		}
		if p.MaxBytes == 0 {
			p.MaxBytes = DefaultFetchBytes
		}
		// At least one byte: the broker gives at least one batch to one that asks for any.
		share := max(1, min(p.MaxBytes, left))
		left -= share
		req.Partitions[i] = broker.FetchPartition{Topic: p.Topic, Partition: p.Partition, Offset: offset, MaxBytes: share}
	}
	if in.Where != nil {
		return withSearch(req, broker.Search{Where: *in.Where})
	}
	return req, nil
}

// placeIn is the offset that a body's offset means: a number, or a string as the parameter offset takes it. A topic that
// is not there is the fetch's to tell, for its partition alone.
func (h *Reader) placeIn(c *wire.Call, topic string, partition int32, offset json.RawMessage) (int64, error) {
	q := fetchQuery{offset: -1}
	if text := bytes.Trim(offset, `"`); len(text) > 0 {
		if err := q.parseOffset(text); err != nil {
			return 0, err
		}
	}
	at, err := q.offsetIn(c.Ctx, h.Broker, topic, partition)
	if errcode.Is(err, errcode.UnknownTopicOrPartition) {
		return 0, nil
	}
	return at, err
}

// SendFrames answers in the binary form: the header's length (u32, little-endian), the header as
// JSON, then every partition's batches. more are further members of the header.
func SendFrames(to *wire.Response, parts []broker.FetchedPartition, more []byte) {
	out := to.Buffer(64 + 192*len(parts))
	out.B = append(out.B, 0, 0, 0, 0)
	out.B = append(out.B, `{"partitions":[`...)
	total := 0
	for i := range parts {
		fp := &parts[i]
		out.B = wire.Comma(out.B, i)
		out.B = appendPartitionHead(out.B, fp)
		length := batchBytes(fp)
		total += length
		out.B = append(out.B, `,"length":`...)
		out.B = strconv.AppendInt(out.B, int64(length), 10)
		out.B = append(out.B, '}')
	}
	out.B = append(append(append(out.B, ']'), more...), '}')
	binary.LittleEndian.PutUint32(out.B, uint32(len(out.B)-4))
	to.Batches(wire.MediaFetch, out.B, parts, total+len(out.B))
}

// batchBytes returns the size of the batches that a response has for a partition.
func batchBytes(fp *broker.FetchedPartition) int {
	if fp.Err != nil {
		return 0
	}
	if spans := broker.SpansOf(fp); spans != nil {
		return int(spans.Bytes)
	}
	return len(fp.Batches)
}

// appendPartitionHead begins the JSON object of a partition and leaves it open.
func appendPartitionHead(dst []byte, fp *broker.FetchedPartition) []byte {
	dst = append(dst, `{"topic":`...)
	dst = recordjson.AppendString(dst, fp.Topic)
	dst = append(dst, `,"partition":`...)
	dst = strconv.AppendInt(dst, int64(fp.Partition), 10)
	if fp.Leader != "" {
		dst = append(dst, `,"leader":`...)
		dst = recordjson.AppendString(dst, fp.Leader)
	}
	if fp.Err != nil {
		dst = append(dst, `,"error":`...)
		dst = appendError(dst, withBounds(fp))
	}
	return appendOffsets(dst, fp, fp.NextOffset)
}

// answerManyJSON answers with every partition's records as JSON.
func (h *Reader) answerManyJSON(c *wire.Call, parts []broker.FetchedPartition, asked []broker.FetchPartition, text bool) error {
	out := h.Renderer.OpenJSON(c, parts, asked, text)
	out.B = append(out.B, '}')
	if err := c.Response.Hold(len(out.B)); err != nil {
		return err
	}
	c.Response.Buffered(fasthttp.StatusOK, wire.MediaJSON)
	return nil
}

// OpenJSON begins a JSON object with every partition's records, and leaves it open. With text their keys and values are
// strings, whatever is in them. What does not fit is left for the next fetch: the partitions' next offsets are those that come
// after what is there.
func (r Renderer) OpenJSON(c *wire.Call, parts []broker.FetchedPartition, asked []broker.FetchPartition, text bool) *wire.Buffer {
	fetched := 0
	for i := range parts {
		fetched += len(parts[i].Batches)
	}
	out := c.Response.Buffer(0)
	out.B = c.Response.Text.Expect(out.B, fetched*3/2)
	out.B = append(out.B, `{"partitions":[`...)
	for i := range parts {
		fp := &parts[i]
		w := r.newWriter(&c.Response.Text, fp.Partition, wire.MediaJSON, max(1, c.Limits.MaxJSONBytes-len(out.B)))
		w.from, w.text = asked[i].Offset, text
		out.B = wire.Comma(out.B, i)
		out.B = append(out.B, `{"topic":`...)
		out.B = recordjson.AppendString(out.B, fp.Topic)
		out.B = append(out.B, `,"partition":`...)
		out.B = strconv.AppendInt(out.B, int64(fp.Partition), 10)
		out.B = append(out.B, `,"records":[`...)
		if fp.Err == nil {
			mark := len(out.B)
			var err error
			if out.B, err = w.appendAll(c.Ctx, out.B, fp.Batches); err != nil {
				out.B, fp.Err = out.B[:mark], errcode.From(err)
				w.full, w.fullNext = true, w.from // no record was delivered
			}
		}
		out.B = append(out.B, ']')
		if fp.Err != nil {
			out.B = append(out.B, `,"error":`...)
			out.B = appendError(out.B, withBounds(fp))
		}
		fp.NextOffset = w.next(fp)
		out.B = append(appendOffsets(out.B, fp, fp.NextOffset), '}')
	}
	out.B = append(out.B, ']')
	return out
}
