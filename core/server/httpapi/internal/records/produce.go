package records

import (
	"bytes"
	"context"
	"encoding/base64"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/hopcount"
	"github.com/wasmill/wasmill/core/record/recordjson"
	"github.com/wasmill/wasmill/core/server/httpapi/internal/wire"
)

// Writer is the part of a broker that appends records. Tests wrap it to delay or fail a write.
type Writer interface {
	ProduceBatches(ctx context.Context, topic string, partition int32, body []byte) (*broker.ProduceResult, error)
	ProduceRecords(ctx context.Context, topic string, recs []broker.InputRecord) (*broker.ProduceResult, error)
	ProduceOnce(ctx context.Context, topic, key string, recs []broker.InputRecord) (*broker.ProduceResult, error)
}

// Producer handles produce requests.
type Producer struct {
	Broker *broker.Broker
	Writer Writer
	Now    func() time.Time // the timestamp of records that have none
}

// Request headers of a produce whose body is one value.
const (
	headerKey          = "Wasmill-Key"
	headerKeyBase64    = "Wasmill-Key-B64" // for keys that are not plain text
	headerRecordPrefix = "Wasmill-Header-"
)

// headerIdempotencyKey names a produce request that may be repeated. maxIdempotencyKey bounds it, in bytes.
const (
	headerIdempotencyKey = "Idempotency-Key"
	maxIdempotencyKey    = 255
)

var produceParameters = []string{"partition", "producer", "offsets", wire.ParameterTransaction}

// Produce appends records to a topic; the form of the body follows from Content-Type.
func (h Producer) Produce(c *wire.Call) error {
	topic := c.Param(0)
	partition, anonymous, err := produceQuery(c)
	if err != nil {
		return err
	}
	form, err := produceForm(c.HTTP.Request.Header.ContentType())
	if err != nil {
		return err
	}
	if err := checkRecordHeaders(&c.HTTP.Request.Header, form); err != nil {
		return err
	}
	key := c.HTTP.Request.Header.Peek(headerIdempotencyKey)
	if len(key) > maxIdempotencyKey || key != nil && (len(key) == 0 || form == formBatches) {
		return errcode.New(errcode.InvalidRequest, "%s must have 1 to %d bytes and applies only to JSON, NDJSON and single values: record batches carry their own producer id",
			headerIdempotencyKey, maxIdempotencyKey)
	}
	b, err := c.Body.Read(c.Ctx, c.Limits.MaxBodyBytes)
	if err == nil {
		defer b.Close()
		if form != formBatches {
			err = c.Body.Memory.Add(RecordCopies * len(b.Bytes()))
		}
	}
	if errcode.Is(err, errcode.Overloaded) {
		h.Broker.NoteRefusedWrite(c.Ctx, topic, partition, err)
	}
	if err != nil {
		return err
	}
	var sent int
	var res *broker.ProduceResult
	switch form {
	case formBatches:
		if len(b.Bytes()) == 0 {
			return errcode.New(errcode.InvalidRequest, "the body is empty; it must hold record batches back to back")
		}
		if anonymous {
			clearProducers(b.Bytes())
		}
		res, err = h.produceBatches(c, topic, partition, b.Bytes())
		sent = -1
	case formJSON:
		res, sent, err = h.produceJSON(c, topic, partition, b.Bytes(), (*recordjson.Reader).Read)
	case formLines:
		res, sent, err = h.produceJSON(c, topic, partition, b.Bytes(), (*recordjson.Reader).ReadLines)
	default:
		res, err = h.produceValue(c, topic, partition, b.Bytes())
		sent = 1
	}
	if err != nil {
		return err
	}
	return answerProduced(c, res, sent)
}

// produceQuery is the query's partition, AnyPartition without one, and whether batches are to be written as those of no
// idempotent producer. Nothing else may be asked.
func produceQuery(c *wire.Call) (partition int32, anonymous bool, err error) {
	args := c.HTTP.QueryArgs()
	if err := wire.CheckParameters(args, produceParameters); err != nil {
		return 0, false, err
	}
	if v := args.Peek("producer"); v != nil {
		if anonymous = string(v) == "none"; !anonymous {
			return 0, false, errcode.New(errcode.InvalidRequest, "producer=%q: the only value is none; a producer's id is in its batches", v)
		}
	}
	if args.Has("offsets") { // checked now, so that the request is not refused after it was written
		if _, err := wire.ParseFlag([]byte("offsets"), args.Peek("offsets")); err != nil {
			return 0, false, err
		}
	}
	v := args.Peek("partition")
	if v == nil {
		return broker.AnyPartition, anonymous, nil
	}
	partition, err = wire.ParsePartition(v)
	return partition, anonymous, err
}

// checkRecordHeaders refuses headers that would be passed over while the answer looks like a success: the key and headers of
// a body's one value where the body holds records with their own, and a second key.
func checkRecordHeaders(h *fasthttp.RequestHeader, form bodyForm) error {
	for _, name := range [...]string{headerKey, headerKeyBase64, headerIdempotencyKey} {
		if len(h.PeekAll(name)) > 1 {
			return errcode.New(errcode.InvalidRequest, "header %s is given twice; send one", name)
		}
	}
	if form == formValue {
		return nil
	}
	for name := range h.All() {
		if string(name) == headerKey || string(name) == headerKeyBase64 || bytes.HasPrefix(name, []byte(headerRecordPrefix)) {
			return errcode.New(errcode.InvalidRequest,
				"header %s applies only to a single-value body; this body contains records, so set the key and headers in each record", wire.Clip(name))
		}
	}
	return nil
}

// clearProducers takes the producers out of batches, as far as they are sound: the rest is refused by the broker.
func clearProducers(batches []byte) {
	for b, err := range record.All(batches) {
		if err != nil {
			return
		}
		b.ClearProducer()
	}
}

// produceJSON parses the whole body before any of it is handed to the broker.
func (h Producer) produceJSON(c *wire.Call, topic string, partition int32, body []byte, parse func(*recordjson.Reader, []byte) error) (*broker.ProduceResult, int, error) {
	in := NewInput(&c.Body.Memory, c.Limits.MaxRecords, partition, h.Now())
	defer in.Recycle()
	if err := parse(&in.Reader, body); err != nil {
		return nil, 0, err
	}
	if len(in.Records) == 0 {
		return nil, 0, errcode.New(errcode.InvalidRequest, "the body holds no records")
	}
	if !in.Reader.Timed {
		for i := range in.Records {
			in.Records[i].Attributes = record.BrokerTime
		}
	}
	res, err := h.produceRecords(c, topic, in.Records)
	return res, len(in.Records), err
}

func (h Producer) produceBatches(c *wire.Call, topic string, partition int32, body []byte) (*broker.ProduceResult, error) {
	if c.HTTP.QueryArgs().Has(wire.ParameterTransaction) {
		return h.produceIn(c, func(t record.Transaction) (*broker.ProduceResult, error) {
			return h.Broker.ProduceBatchesIn(c.Ctx, t, topic, partition, body)
		})
	}
	return h.Writer.ProduceBatches(c.Ctx, topic, partition, body)
}

// produceRecords writes records, only once if the request has a key.
func (h Producer) produceRecords(c *wire.Call, topic string, recs []broker.InputRecord) (*broker.ProduceResult, error) {
	if hops := hopcount.Parse(c.HTTP.Request.Header.Peek(hopcount.HTTPHeader)); hops > 0 { // the producer is a sink
		for i := range recs {
			hopcount.Sinks.Set(&recs[i].Record, hops)
		}
	}
	if c.HTTP.QueryArgs().Has(wire.ParameterTransaction) {
		return h.produceIn(c, func(t record.Transaction) (*broker.ProduceResult, error) {
			return h.Broker.ProduceRecordsIn(c.Ctx, t, topic, recs)
		})
	}
	if key := c.HTTP.Request.Header.Peek(headerIdempotencyKey); len(key) > 0 {
		return h.Writer.ProduceOnce(c.Ctx, topic, string(key), recs)
	}
	return h.Writer.ProduceRecords(c.Ctx, topic, recs)
}

// produceValue appends one record whose value is the body. The key and headers come from the
// request's headers; as HTTP does not keep the case of header names, record headers get lower case.
func (h Producer) produceValue(c *wire.Call, topic string, partition int32, body []byte) (*broker.ProduceResult, error) {
	rec := broker.InputRecord{Partition: partition}
	rec.Timestamp, rec.Attributes = h.Now().UnixMilli(), record.BrokerTime
	rec.Value = body
	header := &c.HTTP.Request.Header
	key, err := valueKey(header)
	if err != nil {
		return nil, err
	}
	rec.Key = key
	for name, value := range header.All() {
		if suffix, ok := bytes.CutPrefix(name, []byte(headerRecordPrefix)); ok && len(suffix) > 0 {
			rec.Headers = append(rec.Headers, record.RecordHeader{Key: bytes.ToLower(suffix), Value: value})
		}
	}
	return h.produceRecords(c, topic, []broker.InputRecord{rec})
}

// valueKey is the key that the request's headers give, nil without one.
func valueKey(h *fasthttp.RequestHeader) ([]byte, error) {
	plain, encoded := h.Peek(headerKey), h.Peek(headerKeyBase64)
	if encoded == nil {
		return plain, nil
	}
	if plain != nil {
		return nil, errcode.New(errcode.InvalidRequest, "%s and %s are mutually exclusive", headerKey, headerKeyBase64)
	}
	key, err := base64.StdEncoding.DecodeString(string(encoded))
	if err != nil {
		return nil, errcode.New(errcode.InvalidRequest, "%s is not base64 (standard alphabet, padded): %w", headerKeyBase64, err)
	}
	return key, nil
}

// answerProduced answers what became of the records. sent is how many there were, -1 when only the
// broker knows. Nothing written anywhere is an error of the request: that of its partitions, or
// that every record was rejected.
func answerProduced(c *wire.Call, res *broker.ProduceResult, sent int) error {
	failed, written := 0, 0
	var first *errcode.Error
	for i := range res.Partitions {
		p := &res.Partitions[i]
		written += p.Count
		if p.Error != nil {
			failed++
			if first == nil {
				first = p.Error
			}
		}
	}
	if sent < 0 {
		sent = len(res.Rejected) + len(res.Dropped) + len(res.Routed) + written
	}
	status := fasthttp.StatusOK
	switch {
	case failed > 0 && failed == len(res.Partitions) && len(res.Routed) == 0:
		return allFailed(res, first)
	case failed > 0:
		status = fasthttp.StatusMultiStatus
	case len(res.Rejected) > 0 && len(res.Rejected) == sent && written == 0:
		return errcode.New(errcode.InvalidRecord, "every record was rejected, the first with: %s; nothing was written", res.Rejected[0].Message).
			With("topic", res.Topic).With("partitions", rawList(res.Partitions, appendProducedPartition)).
			With("rejected", rawList(res.Rejected, appendRejected))
	}
	if len(res.Partitions) == 1 {
		setLeader(c, res.Partitions[0].Leader)
	}
	out := c.Response.Buffer(0)
	out.B = appendProduced(out.B, res)
	if args := c.HTTP.QueryArgs(); args.Has("offsets") {
		wanted, err := wire.ParseFlag([]byte("offsets"), args.Peek("offsets"))
		if err != nil {
			return err
		}
		if wanted {
			out.B = append(appendPlaces(out.B[:len(out.B)-1], res, sent), '}')
		}
	}
	c.Response.Buffered(status, wire.MediaJSON)
	return nil
}

// allFailed is the error of a request that no partition took.
func allFailed(res *broker.ProduceResult, first *errcode.Error) error {
	if len(res.Partitions) == 1 {
		return first
	}
	return first.With("topic", res.Topic).With("partitions", rawList(res.Partitions, appendProducedPartition))
}

// produceIn writes in the transaction that the query names. That some partitions failed is an error of the request: a client
// that looks at the status alone must not go on to commit the rest.
func (h Producer) produceIn(c *wire.Call, produce func(record.Transaction) (*broker.ProduceResult, error)) (*broker.ProduceResult, error) {
	if c.HTTP.Request.Header.Peek(headerIdempotencyKey) != nil {
		return nil, errcode.New(errcode.InvalidRequest,
			"%s cannot be used in a transaction; when a request fails, abort the transaction and retry all of it", headerIdempotencyKey)
	}
	t, err := parseTransaction(string(c.HTTP.QueryArgs().Peek(wire.ParameterTransaction)))
	if err != nil {
		return nil, err
	}
	res, err := produce(t)
	if err != nil {
		c.MarkRefusedByBroker()
		return nil, err
	}
	for i := range res.Partitions {
		if failure := res.Partitions[i].Error; failure != nil {
			c.MarkRefusedByBroker()
			return nil, allFailed(res, failure)
		}
	}
	return res, nil
}

// AllocateID hands out an id for an idempotent producer.
func (h Producer) AllocateID(c *wire.Call) error {
	id, err := h.Broker.AllocateProducerID(c.Ctx)
	if err != nil {
		return err
	}
	return c.Response.JSON(fasthttp.StatusOK, api.ProducerID{ID: id})
}
