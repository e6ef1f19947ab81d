package engine

import (
	"context"
	"errors"
	"time"

	"github.com/wasmill/wasmill/wasm/abi"
)

// A call of abi.ExportBulk saves work, but should not pass a record that would exceed a limit alone. It therefore gets only
// a part of the limits of one record.
const (
	bulkFuelShare  = 16
	bulkStateBytes = abi.MaxStateCallBytes / 2
	// bulkOutputBytes also bounds what an undone call leaves in the arena.
	bulkOutputBytes = 4 << 20
)

var errBulk = errors.New(abi.ExportBulk + " has used a function that applies to one record")

// isBulk reports a call of abi.ExportBulk.
func isBulk(in *abi.Input) bool { return in != nil && in.Times != nil }

// needRecord traps in a call of abi.ExportBulk, during which the host does not know the current record.
func (c *call) needRecord() {
	if isBulk(c.in) {
		panic(errBulk)
	}
}

// BulkAnswer takes the result of Pool.Bulk.
type BulkAnswer struct {
	Actions []abi.Action // those of the call are appended
	// Accept decides whether the call counts, with its metrics and log lines.
	Accept func([]abi.Action) bool
}

// Bulk is Process for records with in.Times and a module that exports abi.ExportBulk. Unless the answer is accepted, the caller must
// undo the changes to the state. A failure concerns no record, and is neither logged nor counted.
func (p *Pool) Bulk(ctx context.Context, in *abi.Input, use *Usage, arena *abi.Arena, answer *BulkAnswer) error {
	instance, size, err := p.prepare(ctx, in, use)
	if err != nil {
		return err
	}
	begin, c := time.Now(), instance.call
	c.tank.fill(ctx, OutOfFuelError{Limit: max(p.key.limits.FuelPerRecord/bulkFuelShare, 1)}, begin)
	c.notes.hold = true
	limits := p.limits
	limits.MaxOutputBytes = min(limits.MaxOutputBytes, bulkOutputBytes)
	answer.Actions, err = instance.run(in, size, limits, arena, answer.Actions)
	took := time.Since(begin)
	use.add(c.tank.used(), 0, took, nil)
	use.charge(&c.tank)
	if err == nil && answer.Accept(answer.Actions) {
		c.notes.pass(c.sandbox)
		p.sandbox.observer.Call(p.key.label, took, len(in.Records), size, nil)
	} else {
		c.notes.pass(nil)
	}
	if err != nil {
		p.code.probation.discard(ctx, instance)
		p.release(nil)
		return err
	}
	p.code.probation.pass(instance)
	p.releaseFor(use, instance)
	return nil
}
