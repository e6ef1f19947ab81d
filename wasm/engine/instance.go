package engine

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/tetratelabs/wazero"
	"github.com/tetratelabs/wazero/api"
	"github.com/tetratelabs/wazero/experimental"

	"github.com/wasmill/wasmill/wasm/abi"
	"github.com/wasmill/wasmill/wasm/meter"
	"github.com/wasmill/wasmill/wasm/redpanda"
)

// instance is one running copy of a module. One goroutine at a time; useless after any error.
type instance struct {
	memory  *memory
	sandbox *sandbox
	call    *call
	ctx     context.Context // carries call to the host functions
	mod     api.Module
	alloc   *function
	process *function
	bulk    *function // may be nil
	mask    abi.Mask
	fields  string    // module.Info.Declaration
	used    bool      // it has had a batch
	stack   [2]uint64 // parameters and results, so that calls allocate nothing

	names       meter.Names
	scriptStack *function // abi.ExportStack; may be nil
	profile     *Profile  // may be nil
}

var (
	errBadAlloc = errors.New("wasmill_alloc: bad address")
	errDenied   = errors.New("its memory could not grow")
	errNoRoom   = errors.New("no room for another instance")
)

// instantiate starts an instance: memory, start function, _initialize. Its configuration comes with configure. Both end with
// ctx, at the latest when their fuel is used up.
func (c *code) instantiate(ctx context.Context, s *sandbox) (*instance, error) {
	if need := c.info.MemoryMinBytes; need > uint64(s.limit) {
		return nil, fmt.Errorf("%s needs %d bytes of memory at the start and the stage's limit is %d; raise the limit", s.label, need, s.limit)
	}
	in, err := c.newInstanceInTurn(ctx, s)
	if err != nil {
		return nil, err
	}
	in.call.tank.fill(ctx, OutOfFuelError{Limit: c.setupFuel, Start: true}, time.Now())
	starts := []string{meter.ExportStart, abi.ExportInitialize}
	if in.call.command != nil {
		starts = starts[:1] // its main function runs with the stage's configuration
	}
	for _, name := range starts {
		if f := exported(in.mod, name); f != nil {
			if err := in.enter(f, nil); err != nil {
				in.call.tank.charge()
				c.probation.discard(ctx, in)
				return nil, in.guestError("start", err)
			}
		}
	}
	return in, nil
}

// newInstanceInTurn is newInstance, which counts as a long call where it is costly: a module that fails on every record needs
// an instance for each.
func (c *code) newInstanceInTurn(ctx context.Context, s *sandbox) (in *instance, err error) {
	if c.hostBytes <= longCallBytes && !c.probation.active.Load() {
		return c.newInstance(ctx, s)
	}
	err = s.engine.turns.do(ctx, func() error {
		in, err = c.newInstance(ctx, s)
		return err
	})
	return in, err
}

// newInstance makes the memory, the tables and the globals of an instance. No code of the module runs.
func (c *code) newInstance(ctx context.Context, s *sandbox) (in *instance, err error) {
	mem := &memory{limit: uint64(s.limit), take: s.engine.takeMemory, grown: func(delta int64) { s.observer.Memory(s.label, delta) }}
	in = &instance{memory: mem, sandbox: s, call: newCall(s), mask: abi.AllFields, fields: c.info.Declaration, names: c.names}
	in.ctx = &callContext{context.Background(), in.call}
	if c.info.ABI == redpanda.Name {
		in.call.command = newCommand(in.call)
	}
	defer func() {
		// wazero panics when the system has no memory for an instance.
		if r := recover(); r != nil {
			err = errors.Join(fmt.Errorf("%s: start an instance: %v", s.label, r), mem.err)
			if mem.denied() {
				err = in.guestError("start", err)
			}
			in = nil
			mem.Free()
		}
	}()
	if ctx, err = c.sampled(ctx, in); err != nil {
		return nil, err
	}
	if !mem.takeBeside(c.hostBytes) {
		return nil, in.guestError("start", errNoRoom)
	}
	config := wazero.NewModuleConfig().WithName("").WithStartFunctions()
	in.mod, err = c.runtime.InstantiateModule(experimental.WithMemoryAllocator(ctx, mem), c.compiled, config)
	if err != nil {
		mem.Free() // wazero does so only on some of its error paths
		return nil, in.guestError("start", err)
	}
	if c.lastSegment != nil {
		setLastSegment(in.mod, c.lastSegment)
	}
	s.observer.Instances(s.label, 1)
	in.call.tank = tank{
		engine: s.engine, pace: &s.pace, stack: &stack{memory: mem, least: c.hostBytes},
		probation: c.probation.active.Load(),
		left:      in.mod.ExportedGlobal(meter.ExportFuel).(api.MutableGlobal),
	}
	if in.profile != nil {
		in.call.tank.sampled = in
	}
	in.alloc, in.process = exported(in.mod, abi.ExportAlloc), exported(in.mod, abi.ExportProcess)
	in.bulk = exported(in.mod, abi.ExportBulk)
	if in.call.command == nil {
		in.scriptStack = exported(in.mod, abi.ExportStack)
	}
	return in, nil
}

// guestError is the error of a call that failed: a *GuestError, unless the module was stopped for another's sake.
func (in *instance) guestError(op string, cause error) error {
	if in.memory.refused {
		return fmt.Errorf("%s: %s: %w: %d bytes of memory (%s)", in.sandbox.label, op, ErrFull, in.sandbox.engine.opts.TotalMemoryBytes,
			in.sandbox.secrets.mask(firstLine(cause), maxMessage))
	}
	if in.memory.err != nil {
		return fmt.Errorf("%s: %s: %w: %w", in.sandbox.label, op, ErrUnavailable, in.memory.err)
	}
	var by *stopped
	if errors.As(cause, &by) {
		return fmt.Errorf("%s: %s: %w", in.sandbox.label, op, by.cause)
	}
	err := &GuestError{Module: in.sandbox.label, Op: op, Cause: cause, Stderr: in.call.stderr, secrets: in.sandbox.secrets}
	if in.memory.atLimit {
		err.memoryLimit = in.memory.limit
	}
	if err.Stderr == "" || IsOutOfFuel(cause) { // otherwise the module has explained itself
		err.where = describeFrames(in.failedIn(cause))
	}
	return err
}

// close frees the instance and its memory. No view of the memory may be in use.
func (in *instance) close() {
	if in.call.command != nil {
		in.call.command.stop()
	}
	if err := in.mod.Close(in.ctx); err != nil {
		in.sandbox.engine.opts.Logger.Error("a module instance was not closed", "module", in.sandbox.label, "error", err)
	}
	in.sandbox.observer.Instances(in.sandbox.label, -1)
}

// configure passes the stage's configuration to the module and asks it for its fields.
func (in *instance) configure() error {
	if in.call.command != nil {
		return in.call.command.start(in)
	}
	if init := exported(in.mod, abi.ExportInit); init != nil {
		ptr, buf, err := in.allocate(len(in.sandbox.raw))
		if err != nil {
			return err
		}
		copy(buf, in.sandbox.raw)
		in.stack = [2]uint64{uint64(ptr), uint64(len(in.sandbox.raw))}
		if err := in.enter(init, in.stack[:]); err != nil {
			return in.guestError("init", err)
		}
		if code := api.DecodeI32(in.stack[0]); code != 0 {
			return in.guestError("init", &RefusedError{Code: code, Log: in.call.lastLine})
		}
	}
	return in.confirmFields()
}

// allocate has the module allocate size bytes and returns a view of them, which is void after the next call.
func (in *instance) allocate(size int) (uint32, []byte, error) {
	in.stack[0] = uint64(size)
	if err := in.enter(in.alloc, in.stack[:1]); err != nil {
		return 0, nil, in.guestError("alloc", err)
	}
	ptr := uint32(in.stack[0])
	mem := in.mod.Memory()
	switch buf, ok := mem.Read(ptr, uint32(size)); {
	case ptr == 0:
		return 0, nil, in.guestError("alloc", fmt.Errorf("no room for %d bytes, memory is %d of at most %d: %w", size, mem.Size(), in.sandbox.limit, errBadAlloc))
	case ptr%abi.Alignment != 0:
		return 0, nil, in.guestError("alloc", fmt.Errorf("%#x is not a multiple of %d: %w", ptr, abi.Alignment, errBadAlloc))
	case !ok:
		return 0, nil, in.guestError("alloc", fmt.Errorf("%d bytes at %#x, memory is %d: %w", size, ptr, mem.Size(), errBadAlloc))
	default:
		return ptr, buf, nil
	}
}

// run gives one batch to the module and appends its checked actions to dst. The tank must have been filled.
func (in *instance) run(batch *abi.Input, size int, limits abi.Limits, arena *abi.Arena, dst []abi.Action) ([]abi.Action, error) {
	in.used, in.memory.atLimit = true, false
	in.call.tank.allowFor(size)
	in.call.begin(batch)
	defer in.call.end()
	actions, err := in.answer(batch, size, limits, arena, dst)
	if err == nil && in.memory.denied() {
		return dst, in.guestError("process", errDenied)
	}
	return actions, err
}

// answer makes the call of run.
func (in *instance) answer(batch *abi.Input, size int, limits abi.Limits, arena *abi.Arena, dst []abi.Action) ([]abi.Action, error) {
	if in.call.command != nil {
		return in.call.command.run(in, batch, limits, arena, dst)
	}
	f := in.process
	if isBulk(batch) {
		f, in.call.changed = in.bulk, abi.MaxStateCallBytes-bulkStateBytes
	}
	ptr, buf, err := in.allocate(size)
	if err != nil {
		return dst, err
	}
	batch.Encode(buf, in.mask)
	in.stack = [2]uint64{uint64(ptr), uint64(size)}
	if err := in.enter(f, in.stack[:]); err != nil {
		return dst, in.guestError("process", err)
	}
	mem := in.mod.Memory()
	view, _ := mem.Read(0, mem.Size())
	actions, err := abi.Decode(view, in.stack[0], batch, limits, arena, dst)
	if err != nil {
		return dst, in.guestError("answer", err)
	}
	return actions, nil
}
