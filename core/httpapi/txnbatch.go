package httpapi

import (
	"io"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
)

// failBatchTransaction prevents the commit of the transaction that a refused request names only in the header of its
// first batch. A sequenced batch may still be retried after a retriable error.
func failBatchTransaction(c *call, refusal *errcode.Error) {
	failer, ok := c.s.broker.(transactionFailer)
	if !ok || !c.http.IsPost() {
		return
	}
	if form, err := produceForm(c.http.Request.Header.ContentType()); err != nil || form != formBatches {
		return
	}
	if query := c.http.QueryArgs(); query.Has(parameterTransaction) || string(query.Peek("producer")) == "none" ||
		c.s.checkSender(c.http) != nil {
		return
	}
	caller, ok := c.s.refusalContext(c.http.Conn().(*conn), c.http)
	if !ok {
		return
	}
	first := refusedBatchHeader(c)
	if len(first) < record.HeaderSize || !first.IsTransactional() || first.ProducerID() < 0 {
		return
	}
	if !first.HasSequence() || !refusal.Retriable() {
		failer.FailTransaction(caller, first.Transaction())
	}
}

// refusedBatchHeader returns the start of a body that did not reach the broker, as far as it is available.
func refusedBatchHeader(c *call) record.Batch {
	stream, encoded := c.http.RequestBodyStream(), c.http.Request.Header.Peek(fasthttp.HeaderContentEncoding) != nil
	if started := c.upload.call != nil; started || stream == nil || encoded {
		return c.refusedHead
	}
	if c.http.SetReadDeadline(time.Now().Add(lingerTime)) != nil {
		return nil
	}
	head := make([]byte, record.HeaderSize)
	n, err := io.ReadFull(stream, head)
	c.info.BytesIn += int64(n)
	if err != nil && n != c.http.Request.Header.ContentLength() {
		c.http.SetConnectionClose()
	}
	return head[:n]
}
