package wire

import (
	"io"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
)

// failBatchTransaction prevents the commit of the transaction that a refused request names only in the header of its
// first batch. A sequenced batch may still be retried after a retriable error.
func (c *Call) failBatchTransaction(refusal *errcode.Error) {
	failer := c.s.opts.Transactions
	if failer == nil || !c.HTTP.IsPost() {
		return
	}
	if !IsMedia(MediaType(c.HTTP.Request.Header.ContentType()), MediaBatches) {
		return
	}
	if query := c.HTTP.QueryArgs(); query.Has(ParameterTransaction) || string(query.Peek("producer")) == "none" ||
		!c.s.mayAbort(c.HTTP) {
		return
	}
	caller, ok := c.s.refusalContext(c.HTTP.Conn().(*conn), c.HTTP)
	if !ok {
		return
	}
	first := c.Body.refusedBatchHeader()
	if len(first) < record.HeaderSize || !first.IsTransactional() || first.ProducerID() < 0 {
		return
	}
	if !first.HasSequence() || !refusal.Retriable() {
		failer.FailTransaction(caller, first.Transaction())
	}
}

// refusedBatchHeader returns the start of a body that did not reach the broker, as far as it is available.
func (b *Body) refusedBatchHeader() record.Batch {
	stream, encoded := b.http.RequestBodyStream(), b.http.Request.Header.Peek(fasthttp.HeaderContentEncoding) != nil
	if started := b.upload.http != nil; started || stream == nil || encoded {
		return b.refusedHead
	}
	if b.http.SetReadDeadline(time.Now().Add(lingerTime)) != nil {
		return nil
	}
	head := make([]byte, record.HeaderSize)
	n, err := io.ReadFull(stream, head)
	b.upload.got += n
	if err != nil && n != b.http.Request.Header.ContentLength() {
		b.http.SetConnectionClose()
	}
	return head[:n]
}
