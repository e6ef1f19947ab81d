package admission

import "math/bits"

// RecordBytes is the memory that one parsed record occupies apart from its key, value and headers: its entry in the
// request, its entry in a partition's batch, and the spare capacity of both lists.
const RecordBytes = 320

const (
	// reservationStep is the unit in which a Reservation grows. Less than one step counts as connection overhead.
	reservationStep = 16 << 10
	// chunkedBodyBytes is the least that a body of unknown length holds.
	chunkedBodyBytes = 256 << 10
)

// Reservation accounts for the memory that a request derives from its body, such as parsed records and their copies.
// It never waits, because the request already holds a part of the budget. The zero value accounts for nothing. Not
// safe for concurrent use.
type Reservation struct {
	budget          *Budget
	used, held, cap int64
}

// Reserve returns an empty reservation for a request whose body of bodyBytes is held in b. Body and reservation
// together take at most three quarters of b, however much is added. A very large request therefore excludes other
// large ones, but is not starved by small ones.
func (b *Budget) Reserve(bodyBytes int) Reservation {
	buffer := int64(1) << bits.Len(uint(max(bodyBytes, chunkedBodyBytes)-1))
	return Reservation{budget: b, cap: max(b.Limit()/4*3-buffer, 0)}
}

// Add accounts for n more bytes. The error is the budget's Refusal.
func (r *Reservation) Add(n int) error {
	r.used += int64(n)
	need := min(r.used&^(reservationStep-1), r.cap)
	if need <= r.held {
		return nil
	}
	if !r.budget.TryAcquire(need - r.held) {
		return r.budget.Refusal(nil)
	}
	r.held = need
	return nil
}

// Shrink releases all but n bytes.
func (r *Reservation) Shrink(n int) {
	r.used = min(r.used, int64(n))
	if r.held > r.used {
		r.budget.Release(r.held - r.used)
		r.held = r.used
	}
}

// Release releases everything. Idempotent.
func (r *Reservation) Release() { r.Shrink(0) }
