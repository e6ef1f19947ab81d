package sink

import (
	"context"

	"github.com/wasmill/wasmill/core/guard/admission"
	"github.com/wasmill/wasmill/core/record"
)

// recordFor returns the record for the reply topic.
func (reply *Reply) recordFor(request *Record) record.Record {
	r := derived(request, reply.Headers...)
	r.Value = reply.Body
	return r
}

// replyMemory holds the memory of one request's reply, which grows as the reply arrives. Partly read replies could fill
// the budget and wait for each other, so one reply at a time may continue beyond it.
type replyMemory struct {
	account *Account
	grants  []grant
}

func (m *replyMemory) reserve(ctx context.Context, bytes int64) error {
	p, g := m.account.pool, grant{m.account.replyBudgets(), bytes}
	if n := len(m.grants); n > 0 && m.grants[n-1].budgets[0] == p.overdraft {
		return nil
	}
	if !tryAcquireAll(g.budgets, p.charge(bytes)) {
		if g = p.awaitFirst(ctx, []grant{g, {[]*admission.Budget{p.overdraft}, 1}}); g.budgets == nil {
			return context.Cause(ctx)
		}
	}
	m.grants = append(m.grants, g)
	return nil
}

func (m *replyMemory) release() {
	for _, g := range m.grants {
		releaseAll(g.budgets, m.account.pool.charge(g.bytes))
	}
}
