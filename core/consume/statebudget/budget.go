// Package statebudget limits the memory that the group, transaction and queue coordinators of a broker use for state.
//
// Accounting and admission are separate. Stored state is always counted and never refused, so a log replays under any
// limit. A coordinator asks for admission before it writes new state. Admission reserves nothing: concurrent
// coordinators can exceed the limit by one batch of changes each.
package statebudget

import (
	"sync/atomic"

	"github.com/wasmill/wasmill/core/errcode"
)

// DefaultBytes is the limit if none is configured.
const DefaultBytes = 128 << 20

// Budget is shared by all coordinators of a broker. It is safe for concurrent use.
type Budget struct {
	limit int64
	used  atomic.Int64
}

// New returns a budget of limit bytes, or of DefaultBytes if limit is not positive.
func New(limit int64) *Budget {
	if limit <= 0 {
		limit = DefaultBytes
	}
	return &Budget{limit: limit}
}

// Limit returns the size of the budget in bytes.
func (b *Budget) Limit() int64 { return b.limit }

// Used returns the bytes of all accounts. It can exceed Limit.
func (b *Budget) Used() int64 { return b.used.Load() }

// Account returns a new, empty account.
func (b *Budget) Account() *Account { return &Account{budget: b} }

// Account counts the state of one coordinator. It is safe for concurrent use. A nil Account admits everything.
type Account struct {
	budget *Budget
	used   atomic.Int64
}

// Set replaces the size of the coordinator's state, as after a replay.
func (a *Account) Set(bytes int64) {
	if a != nil {
		a.budget.used.Add(bytes - a.used.Swap(bytes))
	}
}

// Add changes the size of the coordinator's state. bytes can be negative.
func (a *Account) Add(bytes int64) {
	if a != nil {
		a.used.Add(bytes)
		a.budget.used.Add(bytes)
	}
}

// AdmitNew returns OVERLOADED if a new group, queue or transactional id of this size does not fit. New entities can
// fill three quarters of the budget; the rest is for the growth of existing ones. op begins the error message.
func (a *Account) AdmitNew(op string, bytes int64) error {
	if a == nil {
		return nil
	}
	return a.budget.admit(op, bytes, a.budget.limit-a.budget.limit/4)
}

// AdmitGrowth returns OVERLOADED if an existing entity cannot grow by this size. op begins the error message.
func (a *Account) AdmitGrowth(op string, bytes int64) error {
	if a == nil {
		return nil
	}
	return a.budget.admit(op, bytes, a.budget.limit)
}

func (b *Budget) admit(op string, bytes, limit int64) error {
	used := b.Used()
	if bytes <= 0 || used+bytes <= limit {
		return nil
	}
	return errcode.New(errcode.Overloaded,
		"%s: not enough memory for coordinator state (%d bytes needed, %d of %d in use); "+
			"retry later, delete unused consumer groups and queues, or raise the broker's limit", op, bytes, used, limit)
}
