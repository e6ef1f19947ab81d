package httpapi

import (
	"bytes"
	"encoding/base64"

	"github.com/valyala/fasthttp"

	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/recordjson"
)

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

const parameterTransaction = "transaction"

var produceParameters = []string{"partition", "producer", "offsets", parameterTransaction}

// produce appends records to a topic; the form of the body follows from Content-Type.
func (c *call) produce() error {
	topic := c.param(0)
	partition, anonymous, err := c.produceQuery()
	if err != nil {
		return err
	}
	form, err := produceForm(c.http.Request.Header.ContentType())
	if err != nil {
		return err
	}
	if err := checkRecordHeaders(&c.http.Request.Header, form); err != nil {
		return err
	}
	key := c.http.Request.Header.Peek(headerIdempotencyKey)
	if len(key) > maxIdempotencyKey || key != nil && (len(key) == 0 || form == formBatches) {
		return errcode.New(errcode.InvalidRequest, "%s must have 1 to %d bytes and applies only to JSON, NDJSON and single values: record batches carry their own producer id",
			headerIdempotencyKey, maxIdempotencyKey)
	}
	b, err := c.readBody(c.s.opts.MaxBodyBytes)
	if err != nil {
		return err
	}
	defer b.close()
	if form != formBatches {
		if err := c.parsed.Add(recordCopies * len(b.bytes())); err != nil {
			return err
		}
	}
	var sent int
	var res *broker.ProduceResult
	switch form {
	case formBatches:
		if len(b.bytes()) == 0 {
			return errcode.New(errcode.InvalidRequest, "the body is empty; it must hold record batches back to back")
		}
		if anonymous {
			clearProducers(b.bytes())
		}
		res, err = c.produceBatches(topic, partition, b.bytes())
		sent = -1
	case formJSON:
		res, sent, err = c.produceJSON(topic, partition, b.bytes(), (*recordjson.Reader).Read)
	case formLines:
		res, sent, err = c.produceJSON(topic, partition, b.bytes(), (*recordjson.Reader).ReadLines)
	default:
		res, err = c.produceValue(topic, partition, b.bytes())
		sent = 1
	}
	if err != nil {
		return err
	}
	return c.answerProduced(res, sent)
}

// produceQuery is the query's partition, AnyPartition without one, and whether batches are to be written as those of no
// idempotent producer. Nothing else may be asked.
func (c *call) produceQuery() (partition int32, anonymous bool, err error) {
	args := c.http.QueryArgs()
	if err := checkParameters(args, produceParameters); err != nil {
		return 0, false, err
	}
	if v := args.Peek("producer"); v != nil {
		if anonymous = string(v) == "none"; !anonymous {
			return 0, false, errcode.New(errcode.InvalidRequest, "producer=%q: the only value is none; a producer's id is in its batches", v)
		}
	}
	if args.Has("offsets") { // checked now, so that the request is not refused after it was written
		if _, err := parseFlag([]byte("offsets"), args.Peek("offsets")); err != nil {
			return 0, false, err
		}
	}
	v := args.Peek("partition")
	if v == nil {
		return broker.AnyPartition, anonymous, nil
	}
	partition, err = parsePartition(v)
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
				"header %s applies only to a single-value body; this body contains records, so set the key and headers in each record", clip(name))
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
func (c *call) produceJSON(topic string, partition int32, body []byte, parse func(*recordjson.Reader, []byte) error) (*broker.ProduceResult, int, error) {
	in := c.newRecords(partition)
	defer in.recycle()
	if err := parse(&in.reader, body); err != nil {
		return nil, 0, err
	}
	if len(in.records) == 0 {
		return nil, 0, errcode.New(errcode.InvalidRequest, "the body holds no records")
	}
	res, err := c.produceRecords(topic, in.records)
	return res, len(in.records), err
}

func (c *call) produceBatches(topic string, partition int32, body []byte) (*broker.ProduceResult, error) {
	if c.http.QueryArgs().Has(parameterTransaction) {
		return c.produceIn(func(x Transactions, t record.Transaction) (*broker.ProduceResult, error) {
			return x.ProduceBatchesIn(c.ctx, t, topic, partition, body)
		})
	}
	return c.s.broker.ProduceBatches(c.ctx, topic, partition, body)
}

// produceRecords writes records, only once if the request has a key.
func (c *call) produceRecords(topic string, recs []broker.InputRecord) (*broker.ProduceResult, error) {
	if c.http.QueryArgs().Has(parameterTransaction) {
		return c.produceIn(func(x Transactions, t record.Transaction) (*broker.ProduceResult, error) {
			return x.ProduceRecordsIn(c.ctx, t, topic, recs)
		})
	}
	if key := c.http.Request.Header.Peek(headerIdempotencyKey); len(key) > 0 {
		return c.s.broker.ProduceOnce(c.ctx, topic, string(key), recs)
	}
	return c.s.broker.ProduceRecords(c.ctx, topic, recs)
}

// produceValue appends one record whose value is the body. The key and headers come from the
// request's headers; as HTTP does not keep the case of header names, record headers get lower case.
func (c *call) produceValue(topic string, partition int32, body []byte) (*broker.ProduceResult, error) {
	rec := broker.InputRecord{Partition: partition}
	rec.Timestamp = c.s.opts.Now().UnixMilli()
	rec.Value = body
	h := &c.http.Request.Header
	key, err := valueKey(h)
	if err != nil {
		return nil, err
	}
	rec.Key = key
	for name, value := range h.All() {
		if suffix, ok := bytes.CutPrefix(name, []byte(headerRecordPrefix)); ok && len(suffix) > 0 {
			rec.Headers = append(rec.Headers, record.RecordHeader{Key: bytes.ToLower(suffix), Value: value})
		}
	}
	return c.produceRecords(topic, []broker.InputRecord{rec})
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
func (c *call) answerProduced(res *broker.ProduceResult, sent int) error {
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
		c.setLeader(res.Partitions[0].Leader)
	}
	out := c.buffer(0)
	out.b = appendProduced(out.b, res)
	if args := c.http.QueryArgs(); args.Has("offsets") {
		wanted, err := parseFlag([]byte("offsets"), args.Peek("offsets"))
		if err != nil {
			return err
		}
		if wanted {
			out.b = append(appendPlaces(out.b[:len(out.b)-1], res, sent), '}')
		}
	}
	c.answerOut(status, mediaJSON)
	return nil
}

// allFailed is the error of a request that no partition took.
func allFailed(res *broker.ProduceResult, first *errcode.Error) error {
	if len(res.Partitions) == 1 {
		return first
	}
	return first.With("topic", res.Topic).With("partitions", rawList(res.Partitions, appendProducedPartition))
}
