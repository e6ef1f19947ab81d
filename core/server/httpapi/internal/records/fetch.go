package records

import (
	"context"
	"log/slog"
	"strconv"

	"github.com/valyala/fasthttp"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record/recordjson"
	"github.com/wasmill/wasmill/core/server/httpapi/internal/wire"
)

// OffsetResolver is the part of a broker that finds offsets.
type OffsetResolver interface {
	ResolveOffset(ctx context.Context, topic string, partition int32, at broker.OffsetSpec) (int64, error)
}

// Source is the part of a broker that reads records. Tests wrap it to check that responses are released.
type Source interface {
	OffsetResolver
	Fetch(ctx context.Context, req broker.FetchRequest) (*broker.FetchResponse, error)
	Topic(ctx context.Context, name string) (*api.Topic, error)
}

// Reader handles fetch requests.
type Reader struct {
	Broker   Source
	Renderer Renderer
	Logger   *slog.Logger
}

// Partition reads one partition; the form of the answer follows from Accept.
func (h *Reader) Partition(c *wire.Call) error {
	topic := c.Param(0)
	partition, err := c.Partition(1)
	if err != nil {
		return err
	}
	q, err := parseFetchQuery(c.HTTP.QueryArgs(), c.Limits)
	if err != nil {
		return err
	}
	form, err := fetchForm(c, &q)
	if err != nil {
		return err
	}
	if form == wire.MediaSSE {
		if err := resume(c, &q); err != nil {
			return err
		}
	}
	at, err := q.offsetIn(c.Ctx, h.Broker, topic, partition)
	if err != nil {
		return err
	}
	part := broker.FetchPartition{Topic: topic, Partition: partition, Offset: at, MaxBytes: q.maxBytes, Stages: q.stages}
	if q.follow && q.where != nil {
		return errStreamedSearch
	}
	if q.follow {
		return h.stream(c, h.newRounds(c, []readPart{{FetchPartition: part}}, &q, form), &q, form, "")
	}
	c.OnePartition[0] = part
	req := broker.FetchRequest{Partitions: c.OnePartition[:], MinBytes: q.minBytes, Wait: q.wait}
	if form == wire.MediaBatches && c.TakesSpans() {
		req = broker.WithSpans(req)
	}
	if req, err = h.searchPartition(c, req, &q); err != nil {
		return err
	}
	parts, err := h.fetchOne(c, req)
	if err != nil {
		return err
	}
	fp := &parts[0]
	if form == wire.MediaBatches {
		if q.limit > 0 || q.text {
			return errcode.New(errcode.InvalidRequest, "limit and text apply to individual records; %s returns whole batches", wire.MediaBatches)
		}
		setFetchHeaders(c, fp, fp.NextOffset)
		if broker.SpansOf(fp) != nil {
			c.Response.Batches(wire.MediaBatches, nil, parts, batchBytes(fp))
		} else {
			c.Response.Raw(fasthttp.StatusOK, wire.MediaBatches, fp.Batches)
		}
		return nil
	}
	return h.answerRecords(c, fp, at, &q, form)
}

// What a fetch can answer in, the preferred form first. Only NDJSON and event streams can follow.
var (
	fetchForms  = []string{wire.MediaJSON, wire.MediaBatches, wire.MediaNDJSON, wire.MediaSSE}
	followForms = []string{wire.MediaNDJSON, wire.MediaSSE}
)

// fetchForm chooses the form of the answer. An event stream follows unless the query says otherwise.
func fetchForm(c *wire.Call, q *fetchQuery) (string, error) {
	offers := fetchForms
	if q.follow {
		offers = followForms
	}
	form, err := c.Negotiate(offers)
	if err == nil && form == wire.MediaSSE && !q.followed {
		q.follow = true
	}
	return form, err
}

// fetchOne fetches the request's single partition. The answer is released when the call closes.
func (h *Reader) fetchOne(c *wire.Call, req broker.FetchRequest) ([]broker.FetchedPartition, error) {
	parts, err := h.fetchAll(c, req)
	if err != nil {
		return nil, err
	}
	if fp := &parts[0]; fp.Err != nil {
		return nil, withBounds(fp)
	}
	return parts, nil
}

// fetchAll fetches into the call. A wait that a shutdown cut short is followed by a look at what is there.
func (h *Reader) fetchAll(c *wire.Call, req broker.FetchRequest) ([]broker.FetchedPartition, error) {
	resp, err := h.Broker.Fetch(c.Ctx, req)
	if err != nil && c.WaitsEnded() {
		req.Wait, req.MinBytes = 0, 0
		resp, err = h.Broker.Fetch(context.WithoutCancel(c.Ctx), req)
	}
	if err != nil {
		return nil, err
	}
	c.Response.Keep(resp)
	return resp.Partitions, nil
}

// withBounds adds to an offset out of range what the client needs to go on.
func withBounds(fp *broker.FetchedPartition) *errcode.Error {
	if fp.Err.Code != errcode.OffsetOutOfRange {
		return fp.Err
	}
	e := fp.Err
	if _, ok := e.Fields["log_start_offset"]; !ok {
		e = e.With("log_start_offset", fp.LogStartOffset)
	}
	if _, ok := e.Fields["high_watermark"]; !ok {
		e = e.With("high_watermark", fp.HighWatermark)
	}
	return e
}

func setFetchHeaders(c *wire.Call, fp *broker.FetchedPartition, next int64) {
	c.Response.SetInt(wire.HeaderHighWatermark, fp.HighWatermark)
	c.Response.SetInt(wire.HeaderLogStart, fp.LogStartOffset)
	c.Response.SetInt(wire.HeaderNextOffset, next)
	setLeader(c, fp.Leader)
	setSearchHeader(c, broker.SearchOf(fp))
	if fp.Provisional {
		c.HTTP.Response.Header.Set(wire.HeaderProvisional, "true")
	}
}

// setLeader answers where a partition's leader is reached, if another broker leads it.
func setLeader(c *wire.Call, address string) {
	if address != "" {
		c.HTTP.Response.Header.Set(wire.HeaderLeader, address)
	}
}

// answerRecords answers one partition's records as JSON or NDJSON.
func (h *Reader) answerRecords(c *wire.Call, fp *broker.FetchedPartition, from int64, q *fetchQuery, form string) error {
	out := c.Response.Buffer(0)
	w := h.Renderer.newWriter(&c.Response.Text, fp.Partition, form, c.Limits.MaxJSONBytes)
	w.from, w.limit, w.text = from, q.limit, q.text
	if form == wire.MediaJSON {
		out.B = append(out.B, `{"topic":`...)
		out.B = recordjson.AppendString(out.B, fp.Topic)
		out.B = append(out.B, `,"partition":`...)
		out.B = strconv.AppendInt(out.B, int64(fp.Partition), 10)
		out.B = append(out.B, `,"records":[`...)
	}
	var err error
	if out.B, err = w.appendAll(c.Ctx, out.B, fp.Batches); err != nil {
		return err
	}
	next := w.next(fp)
	if form == wire.MediaJSON {
		out.B = append(out.B, ']')
		out.B = appendOffsets(out.B, fp, next)
		out.B = append(out.B, '}')
	}
	if err := c.Response.Hold(len(out.B)); err != nil {
		return err
	}
	setFetchHeaders(c, fp, next)
	c.Response.Buffered(fasthttp.StatusOK, form)
	return nil
}

// appendOffsets appends the bounds of a partition and the offset that its reader asks for next.
func appendOffsets(dst []byte, fp *broker.FetchedPartition, next int64) []byte {
	dst = appendSearch(dst, broker.SearchOf(fp))
	if fp.Provisional {
		dst = append(dst, `,"provisional":true`...)
	}
	dst = append(dst, `,"high_watermark":`...)
	dst = strconv.AppendInt(dst, fp.HighWatermark, 10)
	dst = append(dst, `,"log_start_offset":`...)
	dst = strconv.AppendInt(dst, fp.LogStartOffset, 10)
	dst = append(dst, `,"next_offset":`...)
	return strconv.AppendInt(dst, next, 10)
}
