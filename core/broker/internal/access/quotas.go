package access

import (
	"context"
	"log/slog"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"

	"github.com/wasmill/wasmill/core/broker/internal/fetch"
	"github.com/wasmill/wasmill/core/broker/internal/request"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/guard/auth"
	"github.com/wasmill/wasmill/core/guard/quota"
	"github.com/wasmill/wasmill/core/metadata"
)

// Work is what a request is about to do, and so which quotas it must be within.
type Work int

// The kinds of work.
const (
	Administer Work = iota
	Produce
	// ProduceInTransaction waits instead of being refused, because a refusal would abort the transaction.
	ProduceInTransaction
	Fetch
	RunModule
)

var checkedKinds = [...][]quota.Kind{
	Administer:           {quota.Requests},
	Produce:              {quota.Requests, quota.ProducedBytes, quota.Fuel},
	ProduceInTransaction: {quota.Requests, quota.ProducedBytes, quota.Fuel},
	Fetch:                {quota.Requests, quota.FetchedBytes, quota.Fuel},
	RunModule:            {quota.Requests, quota.Fuel},
}

const (
	// promptRefusals is the number of refusals per second that a principal gets at once. Further ones are delayed by up
	// to stall, so that a client that ignores Retry-After cannot keep the broker busy.
	promptRefusals = 20
	stall          = time.Second
	// maxTransactionWait is the longest wait of ProduceInTransaction.
	maxTransactionWait = 15 * time.Second
)

// Quotas enforces the quotas of authenticated callers. It is safe for concurrent use.
type Quotas struct {
	Image     func() *metadata.Image
	Logger    *slog.Logger
	Throttled atomic.Int64
	// OnThrottle is told of each topic whose producer must wait. It may be nil.
	OnThrottle func(topic string, wait time.Duration)
	written    writtenTopics
	logged     minutely
	ledger     quota.Ledger
}

// usage is a principal that has a quota.
type usage struct {
	principal   string
	limits      quota.Limits
	connections int64
}

func (q *Quotas) of(ctx context.Context) (u usage, limited bool) {
	id := request.IdentityOf(ctx)
	if id == nil || id.Principal == auth.Admin {
		return u, false
	}
	u.principal = id.Principal
	access := q.Image().Access()
	set := access.Quota(id.Principal)
	if set == nil {
		if set = access.Quota(auth.Everyone); set == nil {
			return u, false
		}
	}
	u.connections, u.limits = set.Connections, quota.Limits{
		quota.Requests: set.RequestsPerSecond, quota.ProducedBytes: set.ProduceBytesPerSecond,
		quota.FetchedBytes: set.FetchBytesPerSecond, quota.Fuel: set.FuelPerSecond, quota.Refusals: promptRefusals,
	}
	return u, true
}

// Admit counts a request, or refuses it with THROTTLING_QUOTA_EXCEEDED.
func (q *Quotas) Admit(ctx context.Context, w Work) error {
	for deadline := (time.Time{}); ; {
		u, limited := q.of(ctx)
		if !limited {
			return nil
		}
		wait, exceeded := q.ledger.Admit(u.principal, u.limits, checkedKinds[w]...)
		if wait == 0 {
			return nil
		}
		if (w == Produce || w == ProduceInTransaction) && q.OnThrottle != nil {
			for _, topic := range q.written.of(u.principal) {
				q.OnThrottle(topic, wait)
			}
		}
		if deadline.IsZero() {
			deadline = time.Now().Add(maxTransactionWait)
		}
		if w != ProduceInTransaction || wait > time.Until(deadline) || ctx.Err() != nil {
			refusal := q.refuse(ctx, u, exceeded.String(), wait)
			if w == ProduceInTransaction { // a client would resend the write into the aborted transaction, and pay for it
				refusal.Code = errcode.TransactionAbortable
			}
			return refusal
		}
		request.Rest(ctx, wait)
	}
}

// Connect counts a connection of the caller until release is called.
func (q *Quotas) Connect(ctx context.Context) (release func(), err error) {
	u, _ := q.of(ctx)
	if release, ok := q.ledger.Connect(u.principal, u.connections); ok {
		return release, nil
	}
	return nil, q.refuse(ctx, u, "connections", time.Second)
}

func (q *Quotas) refuse(ctx context.Context, u usage, limit string, wait time.Duration) *errcode.Error {
	q.Throttled.Add(1)
	if q.logged.first(ctx, auth.Operation(limit), auth.Resource{}) {
		request.LogRefusal(ctx, q.Logger, "quota exceeded", "quota", limit)
	}
	if frequent, _ := q.ledger.Admit(u.principal, u.limits, quota.Refusals); frequent > 0 {
		request.Rest(ctx, stall/2+rand.N(stall/2))
	}
	return errcode.New(errcode.ThrottlingQuotaExceeded, "%s has exceeded its quota %s; retry in %v",
		u.principal, limit, (wait+time.Second-1).Truncate(time.Second)).
		With("quota", limit).With("retry_after_ms", wait.Milliseconds()+1)
}

// Tab collects the cost of one request. The zero value charges nothing.
type Tab struct {
	quotas *Quotas
	usage
	fuel *auth.FuelMeter
}

// Open returns the context in which a request's fuel is metered, and its tab.
func (q *Quotas) Open(ctx context.Context) (context.Context, Tab) {
	u, limited := q.of(ctx)
	if !limited {
		return ctx, Tab{}
	}
	t := Tab{quotas: q, usage: u}
	if u.limits[quota.Fuel] != 0 {
		t.fuel = new(auth.FuelMeter)
		ctx = auth.WithMeter(ctx, t.fuel)
	}
	return ctx, t
}

// Limited reports whether the caller has a quota.
func (t Tab) Limited() bool { return t.quotas != nil }

// Charge records usage.
func (t Tab) Charge(kind quota.Kind, n int) {
	if t.quotas != nil {
		t.quotas.ledger.Charge(t.principal, t.limits, kind, int64(n))
	}
}

// ChargeFuel records the fuel that the request has used.
func (t Tab) ChargeFuel() { t.Charge(quota.Fuel, int(t.fuel.Take())) }

// ChargeWrite records the bytes of a write.
func (t Tab) ChargeWrite(w Write) {
	if t.quotas != nil {
		if topic := t.quotas.Image().Topic(w.Topic); topic != nil {
			t.quotas.written.note(t.principal, topic.Name)
		}
	}
	if t.limits[quota.ProducedBytes] == 0 {
		return
	}
	bytes := len(w.Batches)
	for n := range w.Records {
		bytes += recordOverhead + len(w.Records[n].Key) + len(w.Records[n].Value)
		for _, h := range w.Records[n].Headers {
			bytes += len(h.Key) + len(h.Value)
		}
	}
	t.Charge(quota.ProducedBytes, bytes)
}

// recordOverhead is the encoded size of an empty record.
const recordOverhead = 7

// Limit returns partitions with their sizes reduced by FetchLimit.
func (t Tab) Limit(partitions []fetch.FetchPartition) []fetch.FetchPartition {
	if t.limits[quota.FetchedBytes] != 0 {
		partitions = slices.Clone(partitions)
		for n := range partitions {
			partitions[n].MaxBytes = t.FetchLimit(partitions[n].MaxBytes, len(partitions))
		}
	}
	return partitions
}

// FetchLimit returns maxBytes, reduced to one second of the fetch quota divided among some partitions.
func (t Tab) FetchLimit(maxBytes, partitions int) int {
	if limit := t.limits[quota.FetchedBytes]; limit != 0 {
		return int(min(int64(maxBytes), max(1, limit/int64(max(1, partitions)))))
	}
	return maxBytes
}

// Pace waits until the caller is within its fetch quotas, or ctx ends. It slows streams, which are admitted only once.
func (q *Quotas) Pace(ctx context.Context) {
	for ctx.Err() == nil {
		u, limited := q.of(ctx)
		if !limited {
			return
		}
		wait, _ := q.ledger.Admit(u.principal, u.limits, quota.FetchedBytes, quota.Fuel)
		if wait == 0 {
			return
		}
		request.Rest(ctx, min(wait, time.Second)) // the quota may be raised
	}
}

// Run forgets idle principals until ctx ends.
func (q *Quotas) Run(ctx context.Context) {
	for ; ctx.Err() == nil; request.Rest(ctx, time.Minute) {
		q.ledger.Sweep()
		q.written.sweep()
	}
}
