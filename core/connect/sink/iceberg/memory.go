package iceberg

import (
	"context"
	"slices"

	"github.com/wasmill/wasmill/core/connect/sink"
	"github.com/wasmill/wasmill/core/task/supervise"
)

// scanMemory is what the rows of one scan need, with the copy that completing their file makes.
const scanMemory = 2 * scanBytes

// leaseStep rounds the memory of the open files up, which bounds the number of leases.
const leaseStep = 64 << 10

// heldMemory is the memory of a cycle's open files. Not safe for concurrent use.
type heldMemory struct{ leases []*sink.Lease }

// trim releases all but so many bytes.
func (h *heldMemory) trim(keep int64) {
	h.leases = slices.DeleteFunc(h.leases, func(l *sink.Lease) bool {
		kept := min(l.Bytes(), keep)
		l.Release(l.Bytes() - kept)
		keep -= kept
		return kept == 0
	})
}

func (e *encoder) contended() bool { return e.Memory.Contended(slices.Values(e.held.leases)) }

// reserveScan holds memory for one more scan. It completes the open files before it waits, because two sinks that
// waited with open files could wait for each other.
func (e *encoder) reserveScan(ctx context.Context) error {
	lease := e.Memory.TryAcquire(scanMemory)
	if lease == nil {
		err := e.fit(ctx, -1)
		if err != nil {
			return err
		}
		if lease, err = e.Memory.Acquire(ctx, scanMemory, scanMemory); err != nil {
			return err
		}
	}
	e.held.leases = append(e.held.leases, lease)
	return nil
}

// fit is files.shrink, and releases the memory that the open files no longer need.
func (e *encoder) fit(ctx context.Context, limit int64) error {
	if err := e.shrink(ctx, limit); err != nil {
		return err
	}
	e.buffered.Store(e.size())
	e.held.trim((2*e.size() + leaseStep - 1) &^ (leaseStep - 1)) // completing a file copies it
	return nil
}

// yieldIfContended ends the cycle after a failed write if other sinks wait for its memory. The next cycle reads the
// records again.
func (e *encoder) yieldIfContended(err error) error {
	if err == nil || supervise.IsHalt(err) || !e.contended() {
		return err
	}
	e.Memory.SetYielded(true)
	return final{err}
}
