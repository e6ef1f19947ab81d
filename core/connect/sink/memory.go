package sink

import (
	"context"
	"iter"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/wasmill/wasmill/core/guard/admission"
)

// recentDelivery is how long a sink counts as healthy after a delivery.
const recentDelivery = 2 * time.Second

// Pool divides the memory of one broker among its sinks. It is safe for concurrent use.
//
// A sink holds memory until its destination responds, so no destination may be able to hold all of it:
//   - A quarter is reserved, in equal parts for each sink. Small records never wait for another sink.
//   - The rest is shared. The sinks of one destination get at most half of the pool.
//   - A failing sink releases its memory when others wait for it. Such sinks then take turns in a quarter of the pool.
type Pool struct {
	bytes                     int64
	total                     *admission.Budget // only counts; the budgets below enforce its limit
	reserved, shared, failing *admission.Budget
	replies                   *admission.Budget
	overdraft                 *admission.Budget // admits one reply; see replyMemory
	accounts, busy            atomic.Int64      // open accounts, and those that hold or await memory

	mu           sync.Mutex // guards the fields below
	destinations map[string]*destinationMemory
	waiting      map[*Account]int // calls of Acquire that wait for other sinks
}

type destinationMemory struct {
	*admission.Budget
	accounts int
}

// NewPool divides the budgets for sinks.
func NewPool(memory *admission.Controller) *Pool {
	bytes := memory.Sinks.Limit()
	return &Pool{
		bytes: bytes, total: memory.Sinks, replies: memory.SinkReplies, overdraft: admission.NewQueue(0),
		destinations: map[string]*destinationMemory{}, waiting: map[*Account]int{},
		reserved: admission.NewQueue(bytes / 4), shared: admission.NewQueue(bytes - bytes/4), failing: admission.NewQueue(bytes / 4),
	}
}

// Account is the memory of one sink. It is safe for concurrent use.
type Account struct {
	pool        *Pool
	destination string
	// own bounds all leases, reserved those from the reserved quarter, and peers the others of all sinks of the destination.
	own, reserved, peers *admission.Budget
	replies              *admission.Budget
	leases               atomic.Int64 // including those that are awaited
	held                 atomic.Int64 // bytes of the leases
	deliveredAt          atomic.Pointer[time.Time]
	yielded              atomic.Bool
}

// Open returns the account of a sink, which must be closed. Sinks with the same destination tend to fail together.
func (p *Pool) Open(destination string) *Account {
	p.mu.Lock()
	defer p.mu.Unlock()
	d := p.destinations[destination]
	if d == nil {
		d = &destinationMemory{Budget: admission.NewQueue(p.bytes / 2)}
		p.destinations[destination] = d
	}
	d.accounts++
	p.accounts.Add(1)
	return &Account{
		pool: p, destination: destination, peers: d.Budget,
		own: admission.NewQueue(0), reserved: admission.NewQueue(0), replies: admission.NewQueue(p.replies.Limit() / 2),
	}
}

// Close must follow the release of all leases.
func (a *Account) Close() {
	p := a.pool
	p.mu.Lock()
	defer p.mu.Unlock()
	p.accounts.Add(-1)
	d := p.destinations[a.destination]
	if d.accounts--; d.accounts == 0 {
		delete(p.destinations, a.destination)
	}
}

// Share returns the bytes that the sink should hold at most. Idle sinks do not lower it.
func (a *Account) Share() int64 {
	p := a.pool
	if a.yielded.Load() {
		return p.failing.Limit() / max(p.busy.Load(), 1)
	}
	return min(p.shared.Limit()/max(p.busy.Load(), 1), p.bytes/2)
}

func (a *Account) followShare() { a.own.SetLimit(a.Share()) }

// Held returns the bytes of the sink's leases and replies.
func (a *Account) Held() int64 { return a.held.Load() + a.replies.InUse() }

// SetYielded marks a sink that has released its memory because it fails, or clears the mark after a delivery.
func (a *Account) SetYielded(yielded bool) { a.yielded.Store(yielded) }

// Lease is memory that a sink holds. It is safe for concurrent use.
type Lease struct {
	account *Account
	budgets []*admission.Budget // other than the account's own, in the order of acquisition
	bytes   atomic.Int64
}

// charge is what a lease of n bytes takes from its budgets. A record that exceeds half of the pool counts as half, so
// that only one such record is in memory, and other sinks continue beside it.
func (p *Pool) charge(n int64) int64 { return min(n, p.bytes/2) }

func (a *Account) sharedBudgets() []*admission.Budget {
	if a.yielded.Load() {
		return []*admission.Budget{a.pool.failing, a.peers, a.pool.shared}
	}
	return []*admission.Budget{a.peers, a.pool.shared}
}

// Acquire waits for a lease of want bytes. If shared memory is short, the lease may be smaller, but has at least least
// bytes.
func (a *Account) Acquire(ctx context.Context, least, want int64) (*Lease, error) {
	p := a.pool
	a.countLease(1)
	a.followShare()
	if a.own.Acquire(ctx, want) != nil {
		a.countLease(-1)
		return nil, context.Cause(ctx)
	}
	granted := grant{a.sharedBudgets(), want}
	if !tryAcquireAll(granted.budgets, p.charge(want)) {
		options := []grant{granted}
		if part := p.reserved.Limit() / p.accounts.Load(); least <= part {
			a.reserved.SetLimit(part)
			options = append(options, grant{[]*admission.Budget{a.reserved, p.reserved}, min(max(least, part/2), want)})
		}
		p.countWaiter(a, 1)
		granted = p.awaitFirst(ctx, options)
		p.countWaiter(a, -1)
	}
	a.own.Release(want - granted.bytes)
	if granted.budgets == nil {
		a.countLease(-1)
		return nil, context.Cause(ctx)
	}
	return a.newLease(granted), nil
}

// TryAcquire returns a lease of shared memory, or nil if the sink would have to wait. It may exceed the Share.
func (a *Account) TryAcquire(bytes int64) *Lease {
	g := grant{a.sharedBudgets(), bytes}
	if !tryAcquireAll(g.budgets, a.pool.charge(bytes)) {
		return nil
	}
	a.countLease(1)
	a.own.Force(bytes)
	return a.newLease(g)
}

func (a *Account) newLease(g grant) *Lease {
	l := &Lease{account: a, budgets: g.budgets}
	l.bytes.Store(g.bytes)
	a.held.Add(g.bytes)
	a.pool.total.Force(g.bytes)
	return l
}

func (a *Account) countLease(change int64) {
	if now := a.leases.Add(change); now == 0 || now == change {
		a.pool.busy.Add(change)
	}
}

func (p *Pool) countWaiter(a *Account, change int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.waiting[a] += change; p.waiting[a] == 0 {
		delete(p.waiting, a)
	}
}

// isNeeded reports whether memory would help a sink that waits for it. It would not help one that cannot deliver the
// records that it already has.
func (p *Pool) isNeeded() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	for a := range p.waiting {
		if at := a.deliveredAt.Load(); a.held.Load() == 0 || at != nil && time.Since(*at) < recentDelivery {
			return true
		}
	}
	return false
}

// grant is an amount and the budgets that it comes from.
type grant struct {
	budgets []*admission.Budget
	bytes   int64
}

// awaitFirst acquires the option that is available first. It returns the zero value if ctx ends before.
func (p *Pool) awaitFirst(ctx context.Context, options []grant) (first grant) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	results := make(chan grant)
	for _, g := range options {
		go func() {
			if !acquireAll(ctx, g.budgets, p.charge(g.bytes)) {
				g = grant{}
			}
			results <- g
		}()
	}
	for range options {
		if g := <-results; first.budgets == nil {
			first = g
		} else {
			releaseAll(g.budgets, p.charge(g.bytes))
		}
		cancel()
	}
	return first
}

func acquireAll(ctx context.Context, budgets []*admission.Budget, n int64) bool {
	return takeAll(budgets, n, func(b *admission.Budget) bool { return b.Acquire(ctx, n) == nil })
}

func tryAcquireAll(budgets []*admission.Budget, n int64) bool {
	return takeAll(budgets, n, func(b *admission.Budget) bool { return b.TryAcquire(n) })
}

func takeAll(budgets []*admission.Budget, n int64, take func(*admission.Budget) bool) bool {
	for i, b := range budgets {
		if !take(b) {
			releaseAll(budgets[:i], n)
			return false
		}
	}
	return true
}

func releaseAll(budgets []*admission.Budget, n int64) {
	for _, b := range budgets {
		b.Release(n)
	}
}

// Bytes returns what is left of the lease.
func (l *Lease) Bytes() int64 { return l.bytes.Load() }

// Release returns a part of the lease. The lease ends with its last byte.
func (l *Lease) Release(n int64) {
	if n == 0 {
		return
	}
	a, p := l.account, l.account.pool
	left := l.bytes.Add(-n)
	releaseAll(l.budgets, p.charge(left+n)-p.charge(left))
	a.own.Release(n)
	a.held.Add(-n)
	p.total.Release(n)
	if left == 0 {
		a.countLease(-1)
	}
}

// Contended reports whether another sink needs the memory of one of the sink's leases.
func (a *Account) Contended(leases iter.Seq[*Lease]) bool {
	for l := range leases {
		if l.budgets[0] != a.reserved && slices.ContainsFunc(l.budgets, (*admission.Budget).HasWaiters) {
			return a.pool.isNeeded()
		}
	}
	return false
}

func (a *Account) repliesContended() bool {
	return a.replies.InUse() > 0 && a.pool.replies.HasWaiters()
}

func (a *Account) replyBudgets() []*admission.Budget {
	return []*admission.Budget{a.replies, a.pool.replies}
}
