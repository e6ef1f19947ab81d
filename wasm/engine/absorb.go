package engine

import (
	"context"
	"errors"
	"time"

	"github.com/wasmill/wasmill/wasm/abi"
)

// A call of abi.ExportAbsorb saves work, but should not pass a record that would exceed a limit alone. It therefore gets only
// a part of the limits of one record.
const (
	absorbFuelShare  = 16
	absorbStateBytes = abi.MaxStateCallBytes / 2
)

var errAbsorbing = errors.New(abi.ExportAbsorb + " has used a function that applies to one record")

// needRecord traps in a call of abi.ExportAbsorb, during which the host does not know the current record.
func (c *call) needRecord() {
	if c.in != nil && c.in.Times != nil {
		panic(errAbsorbing)
	}
}

// Absorb offers records with in.Times to a module that exports abi.ExportAbsorb, and returns its answer. Unless that is
// the number of records, the caller must undo the changes to the state. A failure concerns no record, and is
// neither logged nor counted.
func (p *Pool) Absorb(ctx context.Context, in *abi.Input, use *Usage) (int, error) {
	size, err := in.Size(p.mask)
	if err != nil {
		return 0, err
	}
	instance, err := p.acquireFor(ctx, use)
	if err != nil {
		return 0, err
	}
	if use.Took == 0 {
		p.code.probation.admit(ctx, instance)
	}
	begin, c := time.Now(), instance.call
	c.tank.fill(ctx, OutOfFuelError{Limit: max(p.key.limits.FuelPerRecord/absorbFuelShare, 1)}, begin)
	c.notes.hold = true
	n, err := instance.runAbsorb(in, size)
	took := time.Since(begin)
	use.add(c.tank.used(), took, nil)
	use.charge(&c.tank)
	c.notes.pass(nil)
	if err != nil {
		p.code.probation.discard(ctx, instance)
		p.release(nil)
		return 0, err
	}
	if n == len(in.Records) {
		p.sandbox.observer.Call(p.key.label, took, n, size, nil)
	}
	p.code.probation.pass(instance)
	p.releaseFor(use, instance)
	return n, nil
}

// runAbsorb is run for abi.ExportAbsorb.
func (in *instance) runAbsorb(batch *abi.Input, size int) (int, error) {
	in.begin(batch, size)
	defer in.call.end()
	in.call.changed = abi.MaxStateCallBytes - absorbStateBytes
	if err := in.pass(in.absorb, "absorb", batch, size); err != nil {
		return 0, err
	}
	if in.memory.denied() {
		return 0, in.guestError("absorb", errDenied)
	}
	if n := uint32(in.stack[0]); uint64(n) <= uint64(len(batch.Records)) {
		return int(n), nil
	}
	return 0, nil
}
