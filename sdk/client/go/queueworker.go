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
// Work outlasts brokers that cannot be reached. It returns errors that a retry would meet again, such as UNKNOWN_QUEUE.
func (c *Client) Work(ctx context.Context, queue string, o WorkOptions, handle func(*Delivery) error) error {
	w := worker{c, queue, max(0, cmp.Or(o.RetryDelay, time.Second)), handle}
	for failures := 0; ctx.Err() == nil; {
		got, err := c.Receive(ctx, queue, o.ReceiveOptions)
		switch {
		case len(got) > 0:
			err = w.process(ctx, got)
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
}

// process handles records and settles them. When ctx ends, it gives back those that it has not begun.
func (w *worker) process(ctx context.Context, got []Delivery) error {
	lasting := context.WithoutCancel(ctx)
	defer w.keepLeased(lasting, got)()
	var done, failed, rejected, untouched []string
	for i := range got {
		receipt := got[i].Receipt
		if ctx.Err() != nil {
			untouched = append(untouched, receipt)
			continue
		}
		switch err := w.handle(&got[i]); {
		case err == nil:
			done = append(done, receipt)
		case errors.Is(err, ErrReject):
			rejected = append(rejected, receipt)
		default:
			failed = append(failed, receipt)
		}
	}
	lasting, cancel := context.WithTimeout(lasting, w.c.o.Timeout)
	defer cancel()
	return errors.Join(w.c.Ack(lasting, w.queue, done...), w.c.Reject(lasting, w.queue, rejected...),
		w.c.Nack(lasting, w.queue, w.retryDelay, failed...), w.c.Nack(lasting, w.queue, 0, untouched...))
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
