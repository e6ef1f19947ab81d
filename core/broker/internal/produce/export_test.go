package produce

import (
	"context"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/stream/transform"
)

func (w *Writer) Locks() *routingLocks { return w.routing }

func (l *routingLocks) Len() int { return len(l.held) }

func (l *routingLocks) Waiting(key RoutingKey) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.held[key].users - 1
}

func (r *produceRequest) Result() *ProduceResult { return &r.out.result }

type Size = size

func (w *Writer) Open(topicName string) (*produceRequest, error) {
	return w.open(context.Background(), topicName)
}

// Unfence lets a request outlive the confirmation of a change, as one does that merely overlaps it.
func (r *produceRequest) Unfence() {
	r.permit.Leave()
	r.permit = r.Fresh.Lease.Permit("", 0, func(*metadata.Image) bool { return true })
}

func (r *produceRequest) Close() {
	r.close()
}

func (r *produceRequest) Check(ctx context.Context, number int32, body []byte) ([]transform.Batch, error) {
	return r.check(ctx, number, body)
}

func (r *produceRequest) Distribute(ctx context.Context, number int32, batches []transform.Batch) ([]transform.Part, error) {
	return r.distribute(ctx, number, batches)
}

type RouteOrigin = routeOrigin

var ParseRouteOrigin = parseRouteOrigin

type RoutingLocks = routingLocks

func (l *routingLocks) Lock(ctx context.Context, key RoutingKey) (unlock func(), err error) {
	return l.lock(ctx, key)
}

func (r *produceRequest) Locate(parts []transform.Part) ([]write, error) {
	return r.locate(parts)
}

func (r *produceRequest) Produce(ctx context.Context, parts []transform.Part, came size) (*ProduceResult, error) {
	return r.produce(ctx, parts, came)
}

func (r *produceRequest) WriteLater(ctx context.Context, w write, left []transform.Batch, err error) {
	r.writeLater(ctx, w, left, err)
}

// EndStalls makes blocked batches fail at their next attempt.
func (w *Writer) EndStalls() {
	w.stalls.mu.Lock()
	defer w.stalls.mu.Unlock()
	for batch, since := range w.stalls.since {
		w.stalls.since[batch] = since.Add(-stallLimit)
	}
}
