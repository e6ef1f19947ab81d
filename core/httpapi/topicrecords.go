package httpapi

import (
	"math/rand/v2"
	"strconv"

	"github.com/valyala/fasthttp"

	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/recordjson"
)

// headerLastEventID is what an event stream's client has seen last.
const headerLastEventID = "Last-Event-ID"

// resume lets a reconnecting client go on after the last event that it saw.
func (c *call) resume(q *fetchQuery) error {
	id := c.http.Request.Header.Peek(headerLastEventID)
	if len(id) == 0 {
		return nil
	}
	seen, ok := parsePosition(id)
	if !ok {
		return errcode.New(errcode.InvalidRequest, "Last-Event-ID is %q; an event id is a comma-separated list of partition:offset", clip(id))
	}
	for i := range seen {
		seen[i].offset++
	}
	q.from, q.resumed = seen, true
	return nil
}

// Forms of the records of a whole topic. Record batches do not say which partition they are of.
var topicForms = []string{mediaJSON, mediaNDJSON, mediaSSE}

// maxStreamText is the text that a stream renders at a time, in bytes.
const maxStreamText = 4 << 20

// newRounds makes ready to read partitions as a query asks for them.
func (c *call) newRounds(parts []readPart, q *fetchQuery, form string) rounds {
	r := rounds{call: c, parts: parts, follow: q.follow, left: -1, maxText: min(maxStreamText, c.s.opts.MaxJSONBytes), writer: newRecordWriter(c, 0, form, 0)}
	r.writer.text = q.text
	if q.limit > 0 {
		r.left = q.limit
	}
	return r
}

// topicRecords reads all partitions of a topic or view: as JSON a part that says where to go on, else all that there is,
// and more as it comes if the query says so.
func (c *call) topicRecords() error {
	topic := c.param(0)
	q, err := parseFetchQuery(c.http.QueryArgs(), &c.s.opts)
	if err != nil {
		return err
	}
	if q.offset >= 0 {
		return errcode.New(errcode.InvalidRequest, "offset %d is ambiguous across partitions; include the partition, such as 0:%d", q.offset, q.offset)
	}
	offers := topicForms
	if q.follow {
		offers = followForms
	}
	form, err := c.negotiate(offers)
	if err != nil {
		return err
	}
	if form == mediaSSE {
		q.follow = q.follow || !q.followed
		if err := c.resume(&q); err != nil {
			return err
		}
	}
	parts, err := c.topicParts(topic, &q)
	if err != nil {
		return err
	}
	r := c.newRounds(parts, &q, form)
	if len(q.from) > 0 {
		r.turn = firstTurn(parts)
	}
	if form == mediaJSON {
		return c.answerTopicJSON(&r, &q, topic)
	}
	return c.stream(r, &q, form, topic)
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
func (c *call) topicParts(topic string, q *fetchQuery) ([]readPart, error) {
	t, err := c.s.broker.Topic(c.ctx, topic)
	if err != nil {
		return nil, err
	}
	if int(t.Partitions) > c.s.opts.MaxFetchParts {
		return nil, errcode.New(errcode.InvalidRequest, "%s has %d partitions; at most %d are read at once, so read them one by one", topic, t.Partitions, c.s.opts.MaxFetchParts).
			With("max_partitions", c.s.opts.MaxFetchParts)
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
			if p.Offset, err = c.s.broker.ResolveOffset(c.ctx, topic, p.Partition, begin); err != nil {
				return nil, err
			}
		}
	}
	return parts, nil
}

// answerTopicJSON answers with as many records as fit into one answer, and where to go on.
func (c *call) answerTopicJSON(r *rounds, q *fetchQuery, topic string) error {
	if !q.sized && q.limit == 0 {
		q.maxBytes = c.s.opts.MaxFetchBytes
	}
	out := c.buffer(0)
	out.b = append(out.b, `{"topic":`...)
	out.b = recordjson.AppendString(out.b, topic)
	out.b = append(out.b, `,"records":[`...)
	r.maxText = c.s.opts.MaxJSONBytes
	var err error
	if out.b, _, err = r.read(c.ctx, out.b, q.maxBytes, q.minBytes, q.wait); err != nil {
		return err
	}
	out.b = append(out.b, `],"partitions":[`...)
	for i := range r.parts {
		p := &r.parts[i]
		out.b = append(comma(out.b, i), `{"partition":`...)
		out.b = strconv.AppendInt(out.b, int64(p.Partition), 10)
		out.b = appendOffsets(out.b, &p.bounds, p.Offset)
		out.b = append(out.b, '}')
	}
	out.b = append(out.b, `],"next":`...)
	out.b = append(recordjson.AppendString(out.b, r.next()), '}')
	if err := c.hold(len(out.b)); err != nil {
		return err
	}
	c.setPosition(r.next())
	c.answerOut(fasthttp.StatusOK, mediaJSON)
	return nil
}

// maxPositionHeader keeps all response headers within 4 KiB, the default buffer of nginx.
const maxPositionHeader = 3 << 10

// setPosition sets the header, or the announced trailer, with the next offset of every partition. A long position is
// omitted, except as a trailer for a client that sent "TE: trailers".
func (c *call) setPosition(next string) {
	h := &c.http.Response.Header
	if len(next) <= maxPositionHeader || len(h.PeekTrailerKeys()) > 0 && acceptsTrailers(&c.http.Request.Header) {
		h.Set(headerNextOffset, next)
		return
	}
	h.Del(fasthttp.HeaderTrailer) // an announced trailer would be sent empty
}

func acceptsTrailers(h *fasthttp.RequestHeader) bool {
	for name := range listItems(headerList(h, fasthttp.HeaderTE)) {
		if isMedia(name, "trailers") {
			return true
		}
	}
	return false
}
