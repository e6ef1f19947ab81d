package produce

import (
	"context"
	"sync"
	"time"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
)

// RoutingKey is an idempotent producer in a partition.
type RoutingKey struct {
	Topic      metadata.TopicID
	Number     int32
	ProducerID int64
}

// routingLocks let one request at a time route the batches of a producer in a partition. The zero value is ready
// for use. Safe for concurrent use.
type routingLocks struct {
	mu   sync.Mutex // covers held, and the users of its elements
	held map[RoutingKey]*routingLock
}

type routingLock struct {
	turn  chan struct{} // has an element while it is taken
	users int           // that have it or wait for it
}

// routingWait bounds the wait for a turn: who waits holds memory that the one who has the turn may need.
const routingWait = 10 * time.Second

// lock waits for the turn of a request, as long as ctx lasts and not too long. The error is REQUEST_TIMED_OUT.
func (l *routingLocks) lock(ctx context.Context, key RoutingKey) (unlock func(), err error) {
	ctx, cancel := context.WithTimeout(ctx, routingWait)
	defer cancel()
	l.mu.Lock()
	if l.held == nil {
		l.held = map[RoutingKey]*routingLock{}
	}
	k := l.held[key]
	if k == nil {
		k = &routingLock{turn: make(chan struct{}, 1)}
		l.held[key] = k
	}
	k.users++
	l.mu.Unlock()
	leave := func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		if k.users--; k.users == 0 {
			delete(l.held, key)
		}
	}
	select {
	case k.turn <- struct{}{}:
		return func() { <-k.turn; leave() }, nil
	case <-ctx.Done():
		leave()
		return nil, errcode.New(errcode.RequestTimedOut,
			"producer %d: another request with a batch of this producer was not finished in time; retry with the same batch: %w", key.ProducerID, ctx.Err())
	}
}
