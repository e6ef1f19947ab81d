package client

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/valyala/fasthttp"
)

// send sends every batch that is due. It returns how long to wait for the next one, and whether there will be none.
// The caller holds sending.
func (q *queue) send() (wait time.Duration, ended bool) {
	for {
		ready, wait, ended := q.due(time.Now())
		switch {
		case !ready:
			return wait, ended
		case q.p.o.NotIdempotent || !q.id.known:
			q.deliver([]*openBatch{q.take()}) // one request at a time: what follows depends on what becomes of it
		case !q.acquireAndSend():
			return never, false // receive sends it
		}
	}
}

// acquireAndSend sends the batch that is due. The batch keeps growing while it waits for a slot. The result is false if
// the batch must wait for a response to this partition.
func (q *queue) acquireAndSend() bool {
	if !q.p.slots.TryAcquire(1) {
		if inFlight, _ := q.counts(); inFlight > 0 {
			return false
		}
		if err := q.p.slots.Acquire(q.p.ctx, 1); err != nil {
			q.fail(q.take(), context.Cause(q.p.ctx))
			return true
		}
	}
	return q.sendAhead(q.take())
}

// sendAhead sends a batch without waiting for the response. It takes over the caller's slot. The result is that of
// acquireAndSend.
func (q *queue) sendAhead(b *openBatch) bool {
	b.builder.SetProducer(q.id.next())
	if err := q.encode(b); err != nil {
		q.p.slots.Release(1)
		q.fail(b, err)
		return true
	}
	c, to, err := q.join(b)
	switch {
	case err != nil:
		q.p.slots.Release(1)
		b.failure = &ConnError{Server: to.base, Err: err}
		q.deliver([]*openBatch{b})
		return true
	case c == nil:
		q.p.slots.Release(1)
		q.putBack(b)
		return false
	}
	b.sequence = q.id.sequence
	q.id.advance(b.body)
	q.p.totals.requests.Add(1)
	err = c.SetWriteDeadline(time.Now().Add(q.p.c.o.Timeout))
	if err == nil {
		err = c.send(q.header(to), b.body)
	}
	if err != nil {
		_ = c.Close() // receive finds out, and has all that is in flight repeated
	}
	return true
}

// counts are how many batches are in flight, and how many wait to be.
func (q *queue) counts() (inFlight, sealed int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	return len(q.inFlight), len(q.sealed)
}

// join puts a batch behind those in flight, over a new connection if there are none. There is no connection while the
// last answers come from a broker that does not lead any more.
func (q *queue) join(b *openBatch) (*conn, *server, error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.leaving {
		return nil, nil, nil
	}
	if q.conn == nil {
		q.mu.Unlock()
		to := q.p.c.servers.choose(q.key())
		c, err := to.pool.get(q.p.ctx)
		q.mu.Lock()
		if err != nil {
			q.p.c.servers.failed(to)
			return nil, to, err
		}
		q.conn, q.server = c, to
		q.p.wg.Go(func() { q.receive(c, to) })
	}
	b.span = q.p.c.startSpan(q.p.ctx, q.op(), q.header(q.server))
	q.inFlight = append(q.inFlight, b)
	return q.conn, q.server, nil
}

func (q *queue) op() string {
	return "produce to " + q.p.o.Topic + "/" + strconv.Itoa(int(q.partition))
}

func (q *queue) key() partitionKey { return partitionKey{q.p.o.Topic, q.partition} }

// receive reads the answers to what is in flight, until nothing is. After each it sends what was waiting for it.
func (q *queue) receive(c *conn, from *server) {
	stop := context.AfterFunc(q.p.ctx, func() { _ = c.Close() })
	var resp fasthttp.Response
	for b := q.oldest(); b != nil; b = q.oldest() {
		res, err := q.answer(c, from, b, &resp)
		endSpan(b.span, err)
		if err != nil {
			stop()
			_ = c.Close()
			b.failure = err
			q.repeat()
			return
		}
		q.p.slots.Release(1)
		q.mu.Lock()
		q.inFlight = append(q.inFlight[:0], q.inFlight[1:]...)
		q.leaving = q.leaving || q.p.c.servers.answered(from, q.key(), &resp) != from
		leaving := q.leaving
		q.mu.Unlock()
		if !leaving {
			q.sendMore()
		}
		q.report(b, res)
	}
	if stop() && !resp.ConnectionClose() {
		from.pool.put(c)
	} else {
		_ = c.Close()
	}
}

// oldest is the batch that is answered next. Without one receive has ended.
func (q *queue) oldest() *openBatch {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.inFlight) > 0 {
		return q.inFlight[0]
	}
	q.conn = nil
	if q.closed || q.leaving {
		q.signal() // run may end now, or send what has waited for another connection
	}
	q.leaving = false
	return nil
}

// sendMore sends the batch that waited for the last answer, and has run send others. While there are answers to come the
// broker may be writing a long one, and reads nothing before that is taken: their reader must not wait to send then.
func (q *queue) sendMore() {
	if !q.sending.TryLock() {
		q.signal()
		return
	}
	wait := never
	if inFlight, sealed := q.counts(); inFlight > 0 && sealed > 0 {
		wait = 0
	} else if inFlight == 0 {
		wait = q.sendIfFree()
	}
	q.sending.Unlock()
	if wait < never {
		q.signal()
	}
}

// sendIfFree sends one batch if it is due and a slot is free. It returns how long to wait for the next one.
func (q *queue) sendIfFree() time.Duration {
	ready, wait, _ := q.due(time.Now())
	if ready && q.p.slots.TryAcquire(1) {
		q.sendAhead(q.take())
		ready, wait, _ = q.due(time.Now())
	}
	if ready {
		return 0
	}
	return wait
}

// repeat delivers what is in flight after its connection failed, or after the first of it was refused: the sequences of
// the others do not follow then.
func (q *queue) repeat() {
	q.sending.Lock()
	defer q.sending.Unlock()
	q.mu.Lock()
	batches := q.inFlight
	q.inFlight, q.conn, q.leaving = nil, nil, false
	q.mu.Unlock()
	q.p.slots.Release(int64(len(batches)))
	for _, b := range batches[1:] {
		b.unsure = true
		endSpan(b.span, batches[0].failure)
	}
	if q.p.c.auth.renewable(batches[0].failure) {
		batches[0].failure = nil // the next attempt renews the token
	}
	q.id.sequence = batches[0].sequence
	q.deliver(batches)
	q.signal()
}

// answer reads the answer to a batch that was sent ahead.
func (q *queue) answer(c *conn, from *server, b *openBatch, resp *fasthttp.Response) (*ProduceResult, error) {
	op := q.op()
	if err := q.read(c, from, b, resp); err != nil {
		if q.p.ctx.Err() == nil {
			q.p.c.servers.failed(from)
		}
		return nil, fmt.Errorf("%s: %w", op, &ConnError{Server: from.base, Sent: true, Err: err})
	}
	q.p.c.auth.header.Load().redact(resp)
	var out produceResponse
	r := call{decode: out.decode}
	if err := q.p.c.servers.observe(from, r.check(resp)); err != nil {
		q.p.c.servers.answered(from, q.key(), resp)
		return settled(rejected(fmt.Errorf("%s: %w", op, err)))
	}
	return settled(&out.ProduceResult, nil)
}

// read waits for the answer as long as for that of any call, and no longer than for the batch's delivery.
func (q *queue) read(c *conn, from *server, b *openBatch, resp *fasthttp.Response) error {
	late, cause := b.first.Add(q.p.o.DeliveryTimeout), errTooLate
	if soon := time.Now().Add(q.p.c.o.Timeout); soon.Before(late) {
		late, cause = soon, context.DeadlineExceeded
	}
	if err := c.SetReadDeadline(late); err != nil {
		return err
	}
	unwatch := from.watchdog.watch(c)
	err := c.read(resp, q.p.c.o.MaxResponseBytes)
	switch frozen := unwatch(); {
	case err == nil:
		return nil
	case frozen:
		return errFrozen
	case q.p.ctx.Err() != nil:
		return context.Cause(q.p.ctx)
	case isTimeout(err):
		return cause
	}
	return err
}

// header is that of every request to a server.
func (q *queue) header(to *server) *fasthttp.RequestHeader {
	// The request for the producer id has already called the token source.
	if auth := q.p.c.auth.header.Load(); q.requestTo != to || q.requestAuth != auth {
		r := produceCall(q.p.o.Topic, q.partition)
		r.contentType = typeBatches
		q.request, q.requestTo, q.requestAuth = new(fasthttp.Request), to, auth
		r.fill(q.request, to, q.p.c.o.UserAgent, auth)
	}
	return &q.request.Header
}
