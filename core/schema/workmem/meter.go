// Package workmem charges the working memory of schema operations to the broker's budgets.
//
// The cost of an operation becomes known only as it proceeds, and two operations that waited for more memory while they
// held some could deadlock. An operation that cannot get more at once is therefore abandoned. It waits for a larger
// amount while it holds nothing, and starts again.
package workmem

import (
	"context"
	"errors"
	"fmt"

	"github.com/wasmill/wasmill/core/guard/admission"
)

// FreeBytes is what an operation may use without a budget. It counts as overhead of the connection or task.
const FreeBytes = 64 << 10

// ErrTooLarge is returned for an operation that needs more memory than the broker ever gives to one.
var ErrTooLarge = errors.New("it needs more memory than the broker allows for one schema operation")

var errAbandoned = errors.New("the operation must wait for memory")

// Meter accounts for one operation at a time. A nil Meter, or one without budgets, has no limit. It is not safe for
// concurrent use.
type Meter struct {
	Budgets *admission.Schemas
	// Slow marks operations that can take seconds. They do not use Budgets.Small, for which ordinary records wait.
	Slow bool

	used, allowed int64
	denied        int64 // the use that was refused; 0 if none was
	budget        *admission.Budget
	held          int64 // of budget
	oversized     bool  // it holds Budgets.Oversized
}

// Run calls operation, repeatedly if necessary, until no Charge fails. The operation must have no side effects, and must
// not wait for a budget. Its results are void after an error, which is ErrTooLarge or the budget's retriable refusal.
func (m *Meter) Run(ctx context.Context, operation func()) error {
	defer m.release()
	for m.allowed = FreeBytes; ; {
		m.used, m.denied = 0, 0
		if operation(); m.denied == 0 {
			return nil
		}
		if m.release(); m.denied > m.Budgets.MaxBytes {
			return fmt.Errorf("%w (%d MiB); make it smaller, or raise the broker's --memory-limit or --max-in-flight-bytes",
				ErrTooLarge, m.Budgets.MaxBytes>>20)
		}
		if m.denied > m.Budgets.Large.Limit() {
			// This precedes the wait for Large, so that other operations continue during a compilation.
			if err := m.Budgets.Oversized.Acquire(ctx, m.Budgets.Oversized.Limit()); err != nil {
				return err
			}
			m.oversized = true
		}
		budget, n := m.share(4 * m.denied) // the factor bounds the number of attempts
		if err := budget.Acquire(ctx, n); err != nil {
			return err
		}
		m.hold(budget, n)
	}
}

// Charge accounts for n bytes that the operation is about to allocate. It never waits. After an error the operation
// should end; all further charges fail too.
func (m *Meter) Charge(n int) error {
	if m == nil {
		return nil
	}
	if m.used += int64(n); m.used <= m.allowed || m.Budgets == nil {
		return nil
	}
	return m.grow()
}

// Refund accounts for n charged bytes that have become garbage.
func (m *Meter) Refund(n int) {
	if m != nil {
		m.used -= int64(n)
	}
}

// Used is the total of the charges, less the refunds.
func (m *Meter) Used() int {
	if m == nil {
		return 0
	}
	return int(m.used)
}

// Rewind refunds everything since Used returned used.
func (m *Meter) Rewind(used int) { m.Refund(m.Used() - used) }

func (m *Meter) grow() error {
	if m.denied == 0 && m.used <= m.Budgets.MaxBytes && m.tryOversized() {
		budget, n := m.share(m.used + m.used/4)
		if budget == m.budget && (n == m.held || budget.TryAcquire(n-m.held)) {
			m.hold(budget, n)
			return nil
		}
		if budget != m.budget && budget.TryAcquire(n) {
			m.releaseShare()
			m.hold(budget, n)
			return nil
		}
	}
	if m.denied == 0 {
		m.denied, m.allowed = m.used, -1<<62
	}
	return errAbandoned
}

// tryOversized holds Budgets.Oversized if the operation has outgrown Budgets.Large, and reports whether it may grow.
func (m *Meter) tryOversized() bool {
	if m.oversized || m.used <= m.Budgets.Large.Limit() {
		return true
	}
	m.oversized = m.Budgets.Oversized.TryAcquire(m.Budgets.Oversized.Limit())
	return m.oversized
}

// share returns what to hold for n bytes.
func (m *Meter) share(n int64) (*admission.Budget, int64) {
	if small := m.Budgets.Small; !m.Slow && n <= small.Limit()/2 {
		return small, n
	}
	return m.Budgets.Large, m.Budgets.Large.Clip(n)
}

func (m *Meter) hold(budget *admission.Budget, n int64) {
	m.budget, m.held, m.allowed = budget, n, n
	if m.oversized {
		m.allowed = m.Budgets.MaxBytes
	}
}

func (m *Meter) release() {
	m.releaseShare()
	if m.oversized {
		m.Budgets.Oversized.Release(m.Budgets.Oversized.Limit())
		m.oversized = false
	}
}

func (m *Meter) releaseShare() {
	if m.budget != nil {
		m.budget.Release(m.held)
		m.budget, m.held = nil, 0
	}
}
