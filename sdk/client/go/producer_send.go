package client

import (
	"context"
	"errors"
	"fmt"
	"math"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
)

// identity lets the broker recognize a partition's retried batches.
type identity struct {
	ProducerID
	known    bool
	renewed  bool // not the id that the partitions share
	sequence int32
}

// errTooLate is the cause when a batch was not delivered within DeliveryTimeout.
var errTooLate = fmt.Errorf("not delivered in time: %w", context.DeadlineExceeded)

// deliver sends batches one after the other, each until it is certain what became of it, and reports their records. The
// caller holds sending, and nothing is in flight. All but the first may have been sent behind it before.
func (q *queue) deliver(batches []*openBatch) {
	for len(batches) > 0 {
		b := batches[0]
		batches = batches[1:]
		res, untouched, err := q.deliverOne(b)
		switch {
		case err == nil:
			q.report(b, res)
			continue
		case untouched:
			// Nor was what was sent behind it, as its sequences do not follow then. It goes on under a new identity.
			for _, after := range batches {
				after.unsure = false
			}
			if b.count > 1 && oneRecordsFault(err) {
				if halves, splitErr := b.halves(); splitErr == nil {
					q.p.outstanding.Add(1)
					batches = append(halves, batches...)
					continue
				}
			}
		default:
			// If it was written, then so may be what was sent behind it: to send that under another name might write it twice.
			for len(batches) > 0 && batches[0].unsure {
				q.fail(batches[0], fmt.Errorf("outcome unknown, as for the previous batch: %w", err))
				batches = batches[1:]
			}
		}
		q.fail(b, err)
	}
}

// deliverOne sends a batch with as many attempts as it takes and is safe. After an error untouched says that certainly no
// attempt has taken effect.
func (q *queue) deliverOne(b *openBatch) (res *ProduceResult, untouched bool, err error) {
	p := q.p
	if err := p.slots.Acquire(p.ctx, 1); err != nil {
		return nil, !b.unsure, context.Cause(p.ctx)
	}
	defer p.slots.Release(1)
	ctx, cancel := context.WithDeadlineCause(p.ctx, b.first.Add(p.o.DeliveryTimeout), errTooLate)
	defer cancel()
	for attempt := 0; ; attempt++ {
		err := b.failure
		if b.failure = nil; err == nil {
			res, err = q.attempt(ctx, b)
		}
		if err == nil {
			return res, false, nil
		}
		stale := IsCode(err, errcode.OutOfOrderSequence) || IsCode(err, errcode.InvalidProducerEpoch) || IsCode(err, errcode.UnknownProducerID)
		switch {
		case stale && !b.unsure && attempt == 0:
			// The broker has forgotten the sequence, and nothing of this request was written.
			q.id = identity{renewed: true}
			continue
		case !mayRepeat(err, !p.o.NotIdempotent) || ctx.Err() != nil:
			q.id.restart()
			return nil, !b.unsure && (refusedUntouched(err) || oneRecordsFault(err)), err
		}
		b.unsure = b.unsure || !refusedUntouched(err)
		p.totals.retries.Add(1)
		if sleep(ctx, p.c.backoff(attempt, err)) != nil {
			q.id.restart()
			return nil, !b.unsure, err
		}
	}
}

// attempt sends the batch once, under the partition's identity.
func (q *queue) attempt(ctx context.Context, b *openBatch) (*ProduceResult, error) {
	if !q.p.o.NotIdempotent {
		if err := q.identify(ctx); err != nil {
			return nil, err
		}
		b.builder.SetProducer(q.id.next())
	}
	if err := q.encode(b); err != nil {
		return nil, err
	}
	q.p.totals.requests.Add(1)
	r := produceCall(q.p.o.Topic, q.partition)
	r.contentType, r.body, r.once = typeBatches, b.body, true
	res, err := settled(q.p.c.produce(ctx, r))
	if err == nil {
		q.id.advance(b.body)
	}
	return res, err
}

// settled tells a batch that the broker is done with, be it that all of its records were rejected, from one that failed.
func settled(res *ProduceResult, err error) (*ProduceResult, error) {
	if res == nil {
		return nil, err
	}
	if err := res.Err(); err != nil {
		return nil, err
	}
	return res, nil
}

// encode makes the batch's body.
func (q *queue) encode(b *openBatch) (err error) {
	if b.body, err = b.builder.Finish(b.compressed); err != nil {
		return fmt.Errorf("build record batch for %s/%d: %w", q.p.o.Topic, q.partition, err)
	}
	if b.codec != record.CodecNone {
		b.compressed = b.body // it may have grown
	}
	return nil
}

// refusedUntouched reports whether the failed attempt certainly had no effect.
func refusedUntouched(err error) bool {
	var ce *ConnError
	if errors.As(err, &ce) {
		return !ce.Sent
	}
	e, ok := errors.AsType[*Error](err)
	return ok && refusedEarly(e)
}

// identify makes sure that the partition has a producer id.
func (q *queue) identify(ctx context.Context) (err error) {
	if q.id.known {
		return nil
	}
	if q.id.ProducerID, err = q.p.producerID(ctx, q.id.renewed); err != nil {
		return err
	}
	q.id.known, q.id.sequence = true, 0
	return nil
}

// next names the batch that comes next.
func (id *identity) next() record.Producer {
	return record.Producer{ID: id.ID, Epoch: id.Epoch, BaseSequence: id.sequence}
}

// restart begins a new sequence after a failed batch, which may have left a gap. A higher epoch, unlike a new id, makes
// the broker refuse a delayed attempt of that batch, which would otherwise be written after later records.
func (id *identity) restart() {
	if !id.known || id.Epoch == math.MaxInt16 {
		*id = identity{renewed: true}
		return
	}
	id.Epoch, id.sequence = id.Epoch+1, 0
}

// advance counts the records of a batch that was sent.
func (id *identity) advance(b record.Batch) { id.sequence = record.AddSequence(id.sequence, b.Count()) }

// producerID is the id that the partitions share, or a new one.
func (p *Producer) producerID(ctx context.Context, fresh bool) (ProducerID, error) {
	if fresh {
		return p.c.AllocateProducerID(ctx)
	}
	p.idMu.Lock()
	defer p.idMu.Unlock()
	if p.firstID == nil {
		id, err := p.c.AllocateProducerID(ctx)
		if err != nil {
			return ProducerID{}, err
		}
		p.firstID = &id
	}
	return *p.firstID, nil
}
