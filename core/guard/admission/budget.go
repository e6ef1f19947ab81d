package admission

import (
	"context"
	"time"

	"github.com/wasmill/wasmill/core/errcode"
)

// rule is what budgets differ in.
type rule struct {
	name   string
	limit  int64         // at first
	total  int64         // that limit is a share of
	wait   time.Duration // at most; 0: what does not fit is refused at once; patient: as long as the context lasts
	retry  time.Duration // what a refusal advises
	full   string        // what fills the budget, for a refusal
	advice string        // what to do, for a refusal
}

// Budget is a number of bytes that can be held at once. Whoever is first to wait is first to be served,
// so that large requests are not overtaken for ever. Safe for concurrent use.
type Budget struct {
	rule   rule
	bytes  room
	parent *Budget // nil: none
}

func newBudget(r rule) *Budget {
	b := &Budget{rule: r}
	b.bytes.limit.Store(r.limit)
	return b
}

// NewQueue returns a budget for background work, which has no client to refuse. Acquire waits as long as its context
// lasts, and a sole holder is admitted however much it needs.
func NewQueue(limit int64) *Budget {
	b := newBudget(rule{
		limit: limit, total: limit, wait: patient, retry: retryOthers, full: "background tasks", advice: "try again",
	})
	b.bytes.alone = true
	return b
}

// SetLimit changes the limit of a budget from NewQueue. Holders keep what they have.
func (b *Budget) SetLimit(limit int64) { b.bytes.setLimit(limit) }

// Force holds n bytes of a budget from NewQueue, even beyond its limit.
func (b *Budget) Force(n int64) { b.bytes.state.Add(n) }

// HasWaiters reports whether a call of Acquire waits for room in b itself.
func (b *Budget) HasWaiters() bool { return b.bytes.state.Load() >= queued }

// Sub returns a budget for one of several users of b: what it gives out is taken from b too. Its limit is
// at most b's.
func (b *Budget) Sub(limit int64) *Budget {
	r := b.rule
	r.limit = min(limit, b.Limit())
	sub := newBudget(r)
	sub.parent = b
	return sub
}

// Limit is how many bytes can be held at once.
func (b *Budget) Limit() int64 { return b.bytes.limit.Load() }

// InUse is how many bytes are held.
func (b *Budget) InUse() int64 { return b.bytes.used() }

// Clip is what to acquire for n bytes that must be admitted however many they are: n, or the whole
// budget, which then is held by nobody else.
func (b *Budget) Clip(n int64) int64 { return min(n, b.Limit()) }

// Fits reports whether n bytes could be held just now.
func (b *Budget) Fits(n int64) bool {
	return b.bytes.fits(b.InUse(), n) && (b.parent == nil || b.parent.Fits(n))
}

// TryAcquire holds n bytes if there is room at once.
func (b *Budget) TryAcquire(n int64) bool {
	if !b.bytes.try(n) {
		return false
	}
	if b.parent != nil && !b.parent.TryAcquire(n) {
		b.bytes.release(n)
		return false
	}
	return true
}

// Grow holds n more bytes for a caller that holds own already, and therefore must not wait. It returns what it has taken, which
// is less than n if the caller then has the whole budget: the only holder is never refused. The error is a Refusal.
func (b *Budget) Grow(own, n int64) (taken int64, err error) {
	taken = b.Clip(own+n) - own
	if !b.TryAcquire(taken) {
		return 0, b.Refusal(nil)
	}
	return taken, nil
}

// Overdraw holds n more bytes for a caller that needs them to finish with what it already holds. It overtakes waiters
// and may exceed the limit by half: otherwise waiters would take every free byte, and no holder could finish. It fails
// unless spare bytes of that allowance remain for others.
func (b *Budget) Overdraw(n, spare int64) bool {
	if !b.bytes.overtake(n, b.Limit()+b.Limit()/2-spare) {
		return false
	}
	if b.parent != nil && !b.parent.Overdraw(n, spare) {
		b.bytes.release(n)
		return false
	}
	return true
}

// Acquire holds n bytes, waiting for room as long as the budget's rule allows and ctx lasts. The error is
// an *errcode.Error: OVERLOADED with retry_after_ms, and RECORD_LIST_TOO_LARGE at once for more than the
// budget has. After an error nothing is held.
func (b *Budget) Acquire(ctx context.Context, n int64) error {
	switch {
	case !b.bytes.fits(0, n):
		return b.tooLarge(n)
	case b.TryAcquire(n):
		return nil
	case b.rule.wait == 0:
		return b.Refusal(nil)
	}
	if b.rule.wait != patient {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, b.rule.wait)
		defer cancel()
	}
	if err := b.acquire(ctx, n); err != nil {
		return b.Refusal(err)
	}
	return nil
}

// acquire waits for room in b, and with that for room in its parent: who waits for the parent holds a
// part of b, but of nothing that others need to finish.
func (b *Budget) acquire(ctx context.Context, n int64) error {
	if err := b.bytes.wait(ctx, n); err != nil {
		return err
	}
	if b.parent != nil {
		if err := b.parent.acquire(ctx, n); err != nil {
			b.bytes.release(n)
			return err
		}
	}
	return nil
}

// Release gives back n bytes that were acquired.
func (b *Budget) Release(n int64) {
	b.bytes.release(n)
	if b.parent != nil {
		b.parent.Release(n)
	}
}

// Refusal is the error for a request that finds no room; cause, which may be nil, is what ended its wait.
func (b *Budget) Refusal(cause error) *errcode.Error {
	r := b.rule
	e := errcode.New(errcode.Overloaded,
		"%s fill their share of %d out of the %d bytes of request memory; %s after the time in Retry-After",
		r.full, b.Limit(), r.total, r.advice).With("retry_after_ms", r.retry.Milliseconds())
	e.Cause = cause
	return e
}

func (b *Budget) tooLarge(n int64) *errcode.Error {
	r := b.rule
	return errcode.New(errcode.RecordListTooLarge,
		"the request needs %d bytes at once; %s share %d out of the %d bytes of request memory: send a smaller request",
		n, r.full, b.Limit(), r.total)
}
