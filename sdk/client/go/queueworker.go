package client

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"
)

// ErrReject is returned or wrapped by a handler of Work when no further attempt can succeed: see Client.Reject.
var ErrReject = errors.New("the record is rejected")

// ErrRelease is returned or wrapped by a handler of Work when the worker, not the record, is at fault. Work releases
// the record without counting the delivery (see Client.Release), stops, and returns the handler's error.
var ErrRelease = errors.New("the record was returned to the queue")

// receiveGrace is how long a stopping worker waits for a response that may already carry leased records.
const receiveGrace = 250 * time.Millisecond

// WorkOptions configure Work. Zero values mean the defaults.
type WorkOptions struct {
	ReceiveOptions
	RetryDelay time.Duration // until a record whose handler has failed is delivered again; default 1 s, negative for none
	// OnRetry is told of each failed call to the broker after which Work goes on; nil for nobody.
	OnRetry func(cause error)
}

// Work hands the records of a work queue to handle, one at a time, until ctx ends, which is no error. For more at a time, call it
// in several goroutines. A record is acknowledged if handle returns nil, and otherwise delivered again after RetryDelay. Records
// that were received together are settled together, and their leases are extended until then.
//
// When ctx ends, Work releases the records that it has not started, and a record whose handler returns or wraps
// the context's error. These deliveries do not count. If this last settlement fails, Work returns its error.
//
// Work outlasts brokers that cannot be reached. It returns errors that a retry would meet again, such as UNKNOWN_QUEUE.
func (c *Client) Work(ctx context.Context, queue string, o WorkOptions, handle func(*Delivery) error) error {
	w := worker{c: c, queue: queue, retryDelay: max(0, cmp.Or(o.RetryDelay, time.Second)), handle: handle}
	for failures := 0; ctx.Err() == nil; {
		got, err := w.receive(ctx, o.ReceiveOptions)
		switch {
		case len(got) > 0:
			if err = w.process(ctx, got); w.fault != nil || ctx.Err() != nil || accessRefused(err) {
				return errors.Join(w.fault, err)
			}
		case ctx.Err() != nil:
			return nil
		case err != nil && !mayRepeat(err, true):
			return err
		}
		if err == nil {
			failures = 0
			continue
		}
		if o.OnRetry != nil {
			o.OnRetry(err)
		}
		_ = sleep(ctx, c.backoff(failures, err)) // the loop looks at ctx
		failures++
	}
	return nil
}

type worker struct {
	c          *Client
	queue      string
	retryDelay time.Duration
	handle     func(*Delivery) error
	fault      error // the handler's ErrRelease
}

// receive is Client.Receive, cancelled receiveGrace after ctx.
func (w *worker) receive(ctx context.Context, o ReceiveOptions) ([]Delivery, error) {
	request, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	defer context.AfterFunc(ctx, func() { time.AfterFunc(receiveGrace, cancel) })()
	return w.c.Receive(request, w.queue, o)
}

// process handles records and settles them, also if the handler panics. It releases those that it has not started.
func (w *worker) process(ctx context.Context, got []Delivery) (err error) {
	lasting := context.WithoutCancel(ctx)
	defer w.keepLeased(lasting, got)()
	var done, failed, rejected, interrupted []string
	defer func() {
		ctx, cancel := context.WithTimeout(lasting, w.c.o.Timeout)
		defer cancel()
		err = errors.Join(w.c.Ack(ctx, w.queue, done...), w.c.Reject(ctx, w.queue, rejected...),
			w.c.Nack(ctx, w.queue, w.retryDelay, failed...),
			w.c.Release(ctx, w.queue, append(interrupted, Receipts(got)...)...))
	}()
	for len(got) > 0 && ctx.Err() == nil && w.fault == nil {
		d, receipt := &got[0], got[0].Receipt
		got = got[1:]
		switch err := w.handle(d); {
		case err == nil:
			done = append(done, receipt)
		case errors.Is(err, ErrReject):
			rejected = append(rejected, receipt)
		case ctx.Err() != nil && (errors.Is(err, ctx.Err()) || errors.Is(err, context.Cause(ctx))):
			interrupted = append(interrupted, receipt)
		case errors.Is(err, ErrRelease):
			interrupted, w.fault = append(interrupted, receipt), err
		default:
			failed = append(failed, receipt)
		}
	}
	return nil
}

// keepLeased extends the leases of records until stop is called.
func (w *worker) keepLeased(ctx context.Context, got []Delivery) (stop func()) {
	lease, receipts := got[0].Lease, Receipts(got)
	ctx, cancel := context.WithCancel(ctx)
	var extending sync.WaitGroup
	extending.Go(func() {
		for sleep(ctx, lease/3) == nil {
			_ = w.c.Extend(ctx, w.queue, lease, receipts...) // settling the records reports a lease that was lost
		}
	})
	return func() {
		cancel()
		extending.Wait()
	}
}

// Receipts returns the receipts of deliveries.
func Receipts(deliveries []Delivery) []string {
	receipts := make([]string, len(deliveries))
	for i := range deliveries {
		receipts[i] = deliveries[i].Receipt
	}
	return receipts
}
