package records

import "sync"

// order makes a connection's batches for a partition enter the log in arrival order. A batch waits until the one before
// it is submitted, not until it is committed, so both can share a sync. It is safe for concurrent use.
type order struct {
	mu   sync.Mutex
	last map[partitionKey]*turn // guarded by mu; only turns that have not ended
}

type partitionKey struct {
	topic  string
	number int32
}

// turn is the place of one batch in the order. Only the goroutine that writes the batch calls its methods.
type turn struct {
	order         *order
	key           partitionKey
	before        *turn // nil for the first in line
	passed, ended sync.WaitGroup
}

func (o *order) next(topic string, number int32) *turn {
	t := &turn{order: o, key: partitionKey{topic, number}}
	t.passed.Add(1)
	t.ended.Add(1)
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.last == nil {
		o.last = map[partitionKey]*turn{}
	}
	t.before, o.last[t.key] = o.last[t.key], t
	return t
}

// wait returns when the previous batch is submitted or has its outcome.
func (t *turn) wait() {
	if t.before != nil {
		t.before.passed.Wait()
	}
}

// waitForOutcome returns when the previous batch has its outcome.
func (t *turn) waitForOutcome() {
	if t.before != nil {
		t.before.ended.Wait()
	}
}

// pass lets the next batch start. It must be called once, after wait.
func (t *turn) pass() { t.passed.Done() }

// end announces that the batch has its outcome. It must be called once, after pass.
func (t *turn) end() {
	t.before = nil
	t.ended.Done()
	t.order.mu.Lock()
	defer t.order.mu.Unlock()
	if t.order.last[t.key] == t {
		delete(t.order.last, t.key)
	}
}
