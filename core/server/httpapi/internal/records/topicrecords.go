package records

import (
	"math/rand/v2"
	"strconv"

	"github.com/valyala/fasthttp"

	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record/recordjson"
	"github.com/wasmill/wasmill/core/server/httpapi/internal/wire"
)

// headerLastEventID is what an event stream's client has seen last.
const headerLastEventID = "Last-Event-ID"

// resume lets a reconnecting client go on after the last event that it saw.
func resume(c *wire.Call, q *fetchQuery) error {
	id := c.HTTP.Request.Header.Peek(headerLastEventID)
	if len(id) == 0 {
		return nil
	}
	seen, ok := parsePosition(id)
	if !ok {
		return errcode.New(errcode.InvalidRequest, "Last-Event-ID is %q; an event id is a comma-separated list of partition:offset", wire.Clip(id))
	}
	for i := range seen {
		seen[i].offset++
	}
	q.from, q.resumed = seen, true
	return nil
}

// Forms of the records of a whole topic. Record batches do not say which partition they are of.
var topicForms = []string{wire.MediaJSON, wire.MediaNDJSON, wire.MediaSSE}

// maxStreamText is the text that a stream renders at a time, in bytes.
const maxStreamText = 4 << 20

// newRounds makes ready to read partitions as a query asks for them.
func (h *Reader) newRounds(c *wire.Call, parts []readPart, q *fetchQuery, form string) rounds {
	r := rounds{source: h.Broker, parts: parts, follow: q.follow, left: -1, maxText: min(maxStreamText, c.Limits.MaxJSONBytes), writer: h.Renderer.newWriter(&c.Response.Text, 0, form, 0)}
	r.writer.text = q.text
	if q.limit > 0 {
		r.left = q.limit
	}
	return r
}

// Topic reads all partitions of a topic or view: as JSON a part that says where to go on, else all that there is,
// and more as it comes if the query says so.
func (h *Reader) Topic(c *wire.Call) error {
	topic := c.Param(0)
	q, err := parseFetchQuery(c.HTTP.QueryArgs(), c.Limits)
	if err != nil {
		return err
	}
	if q.offset >= 0 {
		return errcode.New(errcode.InvalidRequest, "offset %d is ambiguous across partitions; include the partition, such as 0:%d", q.offset, q.offset)
	}
	if q.until != nil {
		return errcode.New(errcode.InvalidRequest, "until applies to one partition; search the partitions one by one")
	}
	offers := topicForms
	if q.follow {
		offers = followForms
	}
	form, err := c.Negotiate(offers)
	if err != nil {
		return err
	}
	if form == wire.MediaSSE {
		q.follow = q.follow || !q.followed
		if err := resume(c, &q); err != nil {
			return err
		}
	}
	parts, err := h.topicParts(c, topic, &q)
	if err != nil {
		return err
	}
	r := h.newRounds(c, parts, &q, form)
	if len(q.from) > 0 {
		r.turn = firstTurn(parts)
	}
	if form == wire.MediaJSON {
		return h.answerTopicJSON(c, &r, &q, topic)
	}
	if q.where != nil {
		return errStreamedSearch
	}
	return h.stream(c, r, &q, form, topic)
}

// firstTurn selects the partition with which a continued read starts. It varies with the position, so that a backlog in
// one partition does not fill every page. A repeated request selects the same partition.
func firstTurn(parts []readPart) int {
	var sum uint64
	for i := range parts {
		sum += uint64(parts[i].Offset)
	}
	return rand.New(rand.NewPCG(sum, 0)).IntN(len(parts))
}

// topicParts are all partitions of a topic, each from where the query says. A partition that a position does not name
// was added after it, and is read from its beginning.
func (h *Reader) topicParts(c *wire.Call, topic string, q *fetchQuery) ([]readPart, error) {
	t, err := h.Broker.Topic(c.Ctx, topic)
	if err != nil {
		return nil, err
	}
	if int(t.Partitions) > c.Limits.MaxFetchParts {
		return nil, errcode.New(errcode.InvalidRequest, "%s has %d partitions; at most %d are read at once, so read them one by one", topic, t.Partitions, c.Limits.MaxFetchParts).
			With("max_partitions", c.Limits.MaxFetchParts)
	}
	parts := make([]readPart, t.Partitions)
	for i := range parts {
		parts[i].FetchPartition = broker.FetchPartition{Topic: topic, Partition: int32(i), Offset: -1, Stages: q.stages}
	}
	begin := q.spec
	if len(q.from) > 0 {
		begin = broker.OffsetSpec{At: broker.OffsetEarliest}
	}
	for _, p := range q.from {
		if int(p.partition) >= len(parts) {
			return nil, errcode.New(errcode.InvalidRequest, "the position names partition %d; %s has %d", p.partition, topic, t.Partitions)
		}
		parts[p.partition].Offset = p.offset
	}
	for i := range parts {
		if p := &parts[i]; p.Offset < 0 {
			if p.Offset, err = h.Broker.ResolveOffset(c.Ctx, topic, p.Partition, begin); err != nil {
				return nil, err
			}
		}
	}
	return parts, nil
}

// answerTopicJSON answers with as many records as fit into one answer, and where to go on.
func (h *Reader) answerTopicJSON(c *wire.Call, r *rounds, q *fetchQuery, topic string) error {
	if !q.sized && q.limit == 0 {
		q.maxBytes = c.Limits.MaxFetchBytes
	}
	out := c.Response.Buffer(0)
	out.B = append(out.B, `{"topic":`...)
	out.B = recordjson.AppendString(out.B, topic)
	out.B = append(out.B, `,"records":[`...)
	r.maxText = c.Limits.MaxJSONBytes
	var err error
	if q.where != nil {
		if r.req, err = withSearch(r.req, broker.Search{Where: *q.where, Limit: q.limit}); err != nil {
			return err
		}
	}
	if out.B, _, err = r.read(c.Ctx, out.B, q.maxBytes, q.minBytes, q.wait); err != nil {
		return err
	}
	out.B = append(out.B, `],"partitions":[`...)
	for i := range r.parts {
		p := &r.parts[i]
		out.B = append(wire.Comma(out.B, i), `{"partition":`...)
		out.B = strconv.AppendInt(out.B, int64(p.Partition), 10)
		out.B = appendOffsets(appendSearch(out.B, p.search), &p.bounds, p.Offset)
		out.B = append(out.B, '}')
	}
	out.B = append(out.B, `],"next":`...)
	out.B = append(recordjson.AppendString(out.B, r.next()), '}')
	if err := c.Response.Hold(len(out.B)); err != nil {
		return err
	}
	setPosition(c, r.next())
	c.Response.Buffered(fasthttp.StatusOK, wire.MediaJSON)
	return nil
}

// maxPositionHeader keeps all response headers within 4 KiB, the default buffer of nginx.
const maxPositionHeader = 3 << 10

// setPosition sets the header, or the announced trailer, with the next offset of every partition. A long position is
// omitted, except as a trailer for a client that sent "TE: trailers".
func setPosition(c *wire.Call, next string) {
	h := &c.HTTP.Response.Header
	if len(next) <= maxPositionHeader || len(h.PeekTrailerKeys()) > 0 && wire.AcceptsTrailers(&c.HTTP.Request.Header) {
		h.Set(wire.HeaderNextOffset, next)
		return
	}
	h.Del(fasthttp.HeaderTrailer) // an announced trailer would be sent empty
}
