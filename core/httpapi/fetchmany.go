package httpapi

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/recordjson"
)

// manyForms is what fetchMany can answer in.
var manyForms = []string{mediaJSON, mediaFetch}

// fetchRequestBody is api.FetchRequest with offsets that may be places.
type fetchRequestBody struct {
	Partitions []fetchFromBody `json:"partitions"`
	MinBytes   int             `json:"min_bytes"`
	WaitMS     int64           `json:"wait_ms"`
	Text       bool            `json:"text"`
}

type fetchFromBody struct {
	Topic     string          `json:"topic"`
	Partition int32           `json:"partition"`
	Offset    json.RawMessage `json:"offset"`
	MaxBytes  int             `json:"max_bytes"`
}

// fetchMany reads many partitions at once. Errors of single partitions are inside of the answer.
func (c *call) fetchMany() error {
	form, err := c.negotiate(manyForms)
	if err != nil {
		return err
	}
	var in fetchRequestBody
	if err := c.decode(&in); err != nil {
		return err
	}
	req, err := c.fetchRequest(&in)
	if err != nil {
		return err
	}
	if form == mediaFetch && takesSpans(c.http) {
		req = broker.WithSpans(req)
	}
	if err := c.fetchAll(req); err != nil {
		return err
	}
	if form == mediaFetch {
		return c.answerFrames(nil)
	}
	return c.answerManyJSON(req.Partitions, in.Text)
}

// fetchRequest checks the bounds. All partitions together get no more bytes than one fetch may.
func (c *call) fetchRequest(in *fetchRequestBody) (broker.FetchRequest, error) {
	o := &c.s.opts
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
		offset, err := c.placeIn(p.Topic, p.Partition, p.Offset)
		if err != nil {
			return req, fmt.Errorf("partitions[%d]: %w", i, err)
		}
		if p.MaxBytes == 0 {
			p.MaxBytes = defaultFetchBytes
		}
		// At least one byte: the broker gives at least one batch to one that asks for any.
		share := max(1, min(p.MaxBytes, left))
		left -= share
		req.Partitions[i] = broker.FetchPartition{Topic: p.Topic, Partition: p.Partition, Offset: offset, MaxBytes: share}
	}
	return req, nil
}

// placeIn is the offset that a body's offset means: a number, or a string as the parameter offset takes it. A topic that
// is not there is the fetch's to tell, for its partition alone.
func (c *call) placeIn(topic string, partition int32, offset json.RawMessage) (int64, error) {
	q := fetchQuery{offset: -1}
	if text := bytes.Trim(offset, `"`); len(text) > 0 {
		if err := q.parseOffset(text); err != nil {
			return 0, err
		}
	}
	at, err := c.offsetIn(topic, partition, &q)
	if errcode.Is(err, errcode.UnknownTopicOrPartition) {
		return 0, nil
	}
	return at, err
}

// answerFrames answers in the binary form: the header's length (u32, little-endian), the header as
// JSON, then every partition's batches. more are further members of the header.
func (c *call) answerFrames(more []byte) error {
	parts := c.fetch.Partitions
	out := c.buffer(64 + 192*len(parts))
	out.b = append(out.b, 0, 0, 0, 0)
	out.b = append(out.b, `{"partitions":[`...)
	total := 0
	for i := range parts {
		fp := &parts[i]
		out.b = comma(out.b, i)
		out.b = appendPartitionHead(out.b, fp)
		length := batchBytes(fp)
		total += length
		out.b = append(out.b, `,"length":`...)
		out.b = strconv.AppendInt(out.b, int64(length), 10)
		out.b = append(out.b, '}')
	}
	out.b = append(append(append(out.b, ']'), more...), '}')
	binary.LittleEndian.PutUint32(out.b, uint32(len(out.b)-4))
	(&frames{head: out.b, parts: parts}).answer(c, mediaFetch, total+len(out.b))
	return nil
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

// frames is the body of a binary answer. The batches go from the broker's buffers or files to the connection.
type frames struct {
	head  []byte      // what comes next
	spans io.WriterTo // what follows head; may be nil
	parts []broker.FetchedPartition
	to    net.Conn
}

var _ fasthttp.BodyWriterTo = (*frames)(nil)

// answer makes the frames, which have total bytes, the response to a call.
func (f *frames) answer(c *call, contentType string, total int) {
	f.to = c.http.Conn()
	c.http.SetStatusCode(fasthttp.StatusOK)
	c.http.Response.Header.SetContentType(contentType)
	c.http.Response.SetBodyStream(f, total)
	c.info.BytesOut = int64(total)
	c.extendWriteDeadline(total)
}

// SupportsBodyWriteTo makes fasthttp call WriteTo instead of Read.
func (*frames) SupportsBodyWriteTo() bool { return true }

// WriteTo writes the whole body.
func (f *frames) WriteTo(w io.Writer) (total int64, err error) {
	if to, ok := f.to.(*conn); ok {
		to.join() // w holds back the headers until it is full
		defer func() { err = errors.Join(err, to.separate()) }()
	}
	for {
		if len(f.head) > 0 {
			n, err := w.Write(f.head)
			total += int64(n)
			f.head = f.head[n:]
			if err != nil {
				return total, err
			}
		}
		if f.spans != nil {
			n, err := f.spans.WriteTo(w)
			if total += n; err != nil {
				return total, err
			}
		}
		if !f.advance() {
			return total, nil
		}
	}
}

// Read gives the body piece by piece.
func (f *frames) Read(p []byte) (int, error) {
	for len(f.head) == 0 {
		if !f.advance() {
			return 0, io.EOF
		}
		if f.spans != nil {
			var copied bytes.Buffer
			if _, err := f.spans.WriteTo(&copied); err != nil {
				return 0, err
			}
			f.head = copied.Bytes()
		}
	}
	n := copy(p, f.head)
	f.head = f.head[n:]
	return n, nil
}

// advance takes up the next partition's batches.
func (f *frames) advance() bool {
	if len(f.parts) == 0 {
		return false
	}
	if f.head, f.spans = f.parts[0].Batches, nil; f.parts[0].Err != nil {
		f.head = nil
	} else if spans := broker.SpansOf(&f.parts[0]); spans != nil {
		f.spans = spans
	}
	f.parts = f.parts[1:]
	return true
}

// answerManyJSON answers with every partition's records as JSON.
func (c *call) answerManyJSON(asked []broker.FetchPartition, text bool) error {
	out := c.appendManyJSON(asked, text)
	out.b = append(out.b, '}')
	if err := c.hold(len(out.b)); err != nil {
		return err
	}
	c.answerOut(fasthttp.StatusOK, mediaJSON)
	return nil
}

// appendManyJSON begins a JSON object with every partition's records, and leaves it open. With text their keys and values are
// strings, whatever is in them. What does not fit is left for the next fetch: the partitions' next offsets are those that come
// after what is there.
func (c *call) appendManyJSON(asked []broker.FetchPartition, text bool) *buffer {
	parts := c.fetch.Partitions
	out := c.buffer(0)
	out.b = c.text.expect(out.b, c.fetched*3/2)
	out.b = append(out.b, `{"partitions":[`...)
	for i := range parts {
		fp := &parts[i]
		w := newRecordWriter(c, fp.Partition, mediaJSON, max(1, c.s.opts.MaxJSONBytes-len(out.b)))
		w.from, w.text = asked[i].Offset, text
		out.b = comma(out.b, i)
		out.b = append(out.b, `{"topic":`...)
		out.b = recordjson.AppendString(out.b, fp.Topic)
		out.b = append(out.b, `,"partition":`...)
		out.b = strconv.AppendInt(out.b, int64(fp.Partition), 10)
		out.b = append(out.b, `,"records":[`...)
		if fp.Err == nil {
			mark := len(out.b)
			var err error
			if out.b, err = w.appendAll(c.ctx, out.b, fp.Batches); err != nil {
				out.b, fp.Err = out.b[:mark], errcode.From(err)
				w.full, w.fullNext = true, w.from // no record was delivered
			}
		}
		out.b = append(out.b, ']')
		if fp.Err != nil {
			out.b = append(out.b, `,"error":`...)
			out.b = appendError(out.b, withBounds(fp))
		}
		fp.NextOffset = w.next(fp)
		out.b = append(appendOffsets(out.b, fp, fp.NextOffset), '}')
	}
	out.b = append(out.b, ']')
	return out
}
