package records

import "sync"

// order makes a connection's batches for a partition enter the log in arrival order. A batch waits until the one before
// it is submitted, not until it is committed, so both can share a sync. It is safe for concurrent use.
type order struct {
	mu   sync.Mutex
	last map[partitionKey]*turn // guarded by mu; only turns that have not been passed
}

type partitionKey struct {
	topic  string
	number int32
}

type turn struct {
	order  *order
	key    partitionKey
	before chan struct{} // nil for the first in line
	passed chan struct{}
}

func (o *order) next(topic string, number int32) *turn {
	t := &turn{order: o, key: partitionKey{topic, number}, passed: make(chan struct{})}
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.last == nil {
		o.last = map[partitionKey]*turn{}
	}
	if before := o.last[t.key]; before != nil {
		t.before = before.passed
	}
	o.last[t.key] = t
	return t
}

func (t *turn) wait() {
	if t.before != nil {
		<-t.before
	}
}

// pass must be called once, after wait.
func (t *turn) pass() {
	close(t.passed)
	t.order.mu.Lock()
	defer t.order.mu.Unlock()
	if t.order.last[t.key] == t {
		delete(t.order.last, t.key)
	}
}
