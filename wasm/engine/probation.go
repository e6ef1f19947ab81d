package engine

import (
	"context"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"
)

// A module that fails on every record costs more than its calls: an instance is made for each, faults its memory in, and is
// unmapped. Outside of turns that work would take the processor which long calls leave free. So after a failure a module is on
// probation until a new instance has had a call that succeeded: its new instances start, run and end in turns. Instances that
// have succeeded before are not affected, and no record's verdict is.

const (
	// Stacks and tables lie on Go's heap, whose collection delays all requests. A module on probation that has left more than
	// heavyBytes there begins heavyBurst batches on new instances at once, and then one in heavyInterval.
	heavyBytes    = 4 << 20
	heavyBurst    = 4
	heavyInterval = time.Second
)

// probation is the state of one module. Safe for concurrent use. It delays calls instead of refusing them, because
// refusals would let one client block the others.
type probation struct {
	active, heavy atomic.Bool
	batches       *rate.Limiter // while heavy
}

func newProbation() *probation {
	return &probation{batches: rate.NewLimiter(rate.Every(heavyInterval), heavyBurst)}
}

// admit waits until an instance may begin a batch, or until ctx or the engine ends. The calls that repeat parts of the batch do
// not wait, so that a batch of many bad records still ends in time.
func (p *probation) admit(ctx context.Context, in *instance) {
	t := &in.call.tank
	if !t.probation || !p.heavy.Load() {
		return
	}
	r := p.batches.Reserve()
	select {
	case <-time.After(r.Delay()):
	case <-ctx.Done():
		r.Cancel()
	case <-t.engine.lifetime.Done():
	}
}

// pass notes that a call has succeeded.
func (p *probation) pass(in *instance) {
	if t := &in.call.tank; t.probation {
		t.probation = false
		p.active.Store(false)
		p.heavy.Store(false)
	}
}

// discard closes an instance that has failed.
func (p *probation) discard(ctx context.Context, in *instance) {
	p.active.Store(true)
	if in.memory.beside > heavyBytes {
		p.heavy.Store(true)
	}
	if in.memory.size <= longCallBytes || in.sandbox.engine.turns.do(ctx, func() error { in.close(); return nil }) != nil {
		in.close()
	}
}
