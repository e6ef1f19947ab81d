package engine

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"time"

	"github.com/tetratelabs/wazero"
	"github.com/tetratelabs/wazero/api"

	"github.com/wasmill/wasmill/wasm/abi"
	"github.com/wasmill/wasmill/wasm/meter"
)

const (
	// setupFuel is for the start of an instance, with its configuration.
	setupFuel = 1_000_000_000
	// Each byte of the module adds to it, up to maxSetupFuel: a start parses scripts and data files, and sets up libraries.
	setupFuelPerByte = 10_000
	maxSetupFuel     = 16_000_000_000
	// spentShare is the part of FuelPerRecord that a record still gets when its batch has used up its own.
	spentShare = 100
	// A call of a host function costs as much as the instructions that take the same time.
	hostCallFuel    = 200
	logLineFuel     = 500
	maskFuelPerByte = 20
)

// OutOfFuelError means that a module did not come to an end. It is the Cause of a GuestError.
type OutOfFuelError struct {
	Limit int64 // of the call
	Batch int64 // of the batch, when that is why Limit is so low; else 0
	Start bool  // the call is the start of an instance, whose limit no stage sets
}

func (e *OutOfFuelError) Error() string {
	if e.Start {
		return fmt.Sprintf("it was stopped after %d units of fuel, the most for a start: it loops, or must leave some of the work to the first record", e.Limit)
	}
	if e.Batch > 0 {
		return fmt.Sprintf("it was stopped after %d units of fuel, as others of its batch have used %d and did not come to an end; send it in a batch of its own, or raise fuel_per_batch", e.Limit, e.Batch)
	}
	return fmt.Sprintf("it was stopped after %d units of fuel: it loops, or needs a higher fuel_per_record", e.Limit)
}

// stopped is why a call was ended although the module did nothing wrong.
type stopped struct{ cause error }

func (s *stopped) Error() string { return s.cause.Error() }

// tank is the fuel of what an instance does at a time. The module counts a global down, from given, and asks for more when
// that is below 0.
type tank struct {
	engine *Engine
	pace   *pace
	stack  *stack
	ctx    context.Context
	limit  OutOfFuelError
	left   api.MutableGlobal // nil until the instance has started

	longAt time.Time // when the call becomes a long one
	longBy int64     // or by how much fuel
	given  int64     // what the module has used, and what the global has
	host   int64     // what host functions have used
	paid   int64     // of host, when the contexts were looked at last
	slice  int64     // of given, what the module got last
	since  time.Time // when it did
	before int64     // host at that time

	probation bool          // every call counts as a long one
	inTurn    bool          // the call is a long one, and it is its turn
	turn      time.Time     // since when
	yielded   time.Duration // to other threads: in this turn, and beyond their share of earlier ones
	resumed   time.Time     // when the call began, or other goroutines last had a chance to run
	load      schedulerLoad

	sampled        *instance // that of the tank if it has a Profile; otherwise nil
	inspecting     bool      // abi.ExportStack is running
	inspectionFuel int64     // what that call has left
}

// fill begins a call that may use up to limit and ends with ctx.
func (t *tank) fill(ctx context.Context, limit OutOfFuelError, now time.Time) {
	t.ctx, t.limit, t.longAt, t.given, t.host, t.paid = ctx, limit, now.Add(longCallTime), 0, 0, 0
	t.resumed, t.yielded, t.longBy = now, 0, longCallFuel
	t.give(limit.Limit, now)
	t.left.Set(uint64(t.given))
}

// give lets the module have a slice of what is left of the limit.
func (t *tank) give(rest int64, now time.Time) {
	slice := t.pace.next()
	if t.sampled != nil {
		slice = sampleSlice()
	}
	t.slice, t.since, t.before = min(rest, slice), now, t.host
	t.given += t.slice
}

// used is what the call has used.
func (t *tank) used() int64 { return t.given - int64(t.left.Get()) + t.host }

// pay is called for what a host function does, before it is done.
func (t *tank) pay(fuel int64) {
	if t.inspecting {
		panic(errScriptStack)
	}
	if t.host += fuel; t.host-t.paid >= meter.Slice {
		t.paid = t.host
		t.goOn(t.host, t.now())
	}
}

// more returns what the module may go on with; it panics when that is nothing. left is what it has, less than 0.
func (t *tank) more(left int64) int64 {
	if t.inspecting {
		if t.inspectionFuel += left - meter.Slice; t.inspectionFuel < 0 {
			panic(errScriptStack)
		}
		return meter.Slice
	}
	now := t.now()
	if t.host == t.before { // else it is not known how much of the time was the module's
		t.pace.learn(t.slice, now.Sub(t.since))
	}
	before := t.stack.memory.beside
	if err := t.stack.take(); err != nil {
		panic(err)
	}
	if t.stack.memory.beside > before { // a growing stack keeps its turn, so that runaway recursions overflow one at a time
		t.turn = now
	}
	used := t.given - left
	now = t.goOn(used+t.host, now)
	t.given = used
	t.give(t.limit.Limit-used-t.host, now)
	return t.slice
}

// now reads only the monotonic clock. Modules ask for fuel every few microseconds.
func (t *tank) now() time.Time { return t.since.Add(time.Since(t.since)) }

// goOn returns when a call that has used so much may go on, and the time then. It ends the call, with a panic, when it may not.
func (t *tank) goOn(used int64, now time.Time) time.Time {
	t.checkContexts()
	switch {
	case used >= t.limit.Limit:
		limit := t.limit
		panic(&limit)
	case t.probation || used > t.longBy || now.After(t.longAt) || t.stack.of.stackBytes() > longCallBytes:
		t.takeTurn()
		t.giveWay()
	case now.Sub(t.resumed) < yieldEvery:
		return now
	}
	if !t.load.hasIdleProcessor() {
		runtime.Gosched()
	}
	t.resumed = t.now()
	return t.resumed
}

func (t *tank) checkContexts() {
	if t.engine.lifetime.Err() != nil {
		panic(&stopped{ErrClosed})
	}
	if err := t.ctx.Err(); err != nil {
		panic(&stopped{err})
	}
}

// linkMeter offers what a rewritten module asks for fuel.
func linkMeter(ctx context.Context, rt wazero.Runtime) error {
	_, err := meterModule(rt).Instantiate(ctx)
	return err
}

func meterModule(rt wazero.Runtime) wazero.HostModuleBuilder {
	more := api.GoModuleFunc(func(ctx context.Context, _ api.Module, stack []uint64) {
		stack[0] = uint64(callOf(ctx).tank.more(int64(stack[0])))
	})
	i64 := []api.ValueType{api.ValueTypeI64}
	return rt.NewHostModuleBuilder(meter.ImportModule).NewFunctionBuilder().WithGoModuleFunction(more, i64, i64).Export(meter.ImportFuelOut)
}

// Limits bound one stage. Zero values mean the engine's defaults.
type Limits struct {
	MemoryBytes int64      // linear memory of one instance
	Answer      abi.Limits // what one call may give back
	// FuelPerRecord is what a call may use: one record, or many that need no more together. It grows with a record beyond
	// abi.FuelRecordBytes. FuelPerBatch is what the calls for a batch may use that do not come to an end; those that come
	// later get a hundredth. A unit is about one instruction.
	FuelPerRecord, FuelPerBatch int64
}

// next is what a call may use when those before it, for the same batch, have spent so much without coming to an end.
func (l Limits) next(spent int64) OutOfFuelError {
	if spent < l.FuelPerBatch {
		return OutOfFuelError{Limit: l.FuelPerRecord}
	}
	return OutOfFuelError{Limit: max(l.FuelPerRecord/spentShare, 1), Batch: l.FuelPerBatch}
}

// extraFuel is what a large record gets beyond a limit. A call with several records gets none, so that no record passes
// only as part of a batch.
func extraFuel(limit int64, records, size int) int64 {
	if records != 1 || size <= abi.FuelRecordBytes {
		return 0
	}
	grown := min(float64(limit)*float64(size)/abi.FuelRecordBytes, abi.MostFuel)
	return max(int64(grown)-limit, 0)
}

// IsOutOfFuel reports whether a call failed because the module did not come to an end.
func IsOutOfFuel(err error) bool {
	var out *OutOfFuelError
	return errors.As(err, &out)
}
