package engine

import (
	"errors"
	"fmt"
	"reflect"

	"github.com/tetratelabs/wazero/api"
)

// function is one that a module exports.
type function struct {
	api.Function
	name  string
	stack reflect.Value // []byte; not valid in the interpreter, whose stacks are small
}

// exported is nil when there is no such function.
func exported(mod api.Module, name string) *function {
	f := mod.ExportedFunction(name)
	if f == nil {
		return nil
	}
	return &function{f, name, stackOf(f)}
}

// stackOf finds the stack of a compiled function. wazero makes it larger when it is full, up to 84 MB, and keeps it for the
// function's next call. No limit knows of it and nothing tells of it, so that it is looked at where wazero has it.
func stackOf(f api.Function) reflect.Value {
	v := reflect.Indirect(reflect.ValueOf(f))
	if v.Kind() != reflect.Struct {
		return reflect.Value{}
	}
	return v.FieldByName("stack")
}

func (f *function) stackBytes() int64 {
	if !f.stack.IsValid() {
		return 0
	}
	return int64(f.stack.Len())
}

const (
	smallStack = 64 << 10 // need not be counted, and is kept for the next call
	// mostStack is what JavaScript's runtime needs until it notices itself that a script calls itself without end, and says where.
	// Modules that do so would else have this one make and clear 170 MB each time, which others notice more than any loop.
	mostStack = 16 << 20
)

var errStackOverflow = errors.New("stack overflow")

// stack counts the stack of the function that runs as memory of its instance.
type stack struct {
	of     *function
	memory *memory
	least  int64 // what the instance takes of the host's memory without it
}

// take is called while the function runs. The error ends the call.
func (s *stack) take() error {
	switch n := s.of.stackBytes(); {
	case n > mostStack:
		return errStackOverflow
	case n > smallStack && !s.memory.takeBeside(s.least+n):
		return errNoRoom
	}
	return nil
}

// overflowedLinearStack reports whether the stack that Rust and C keep at the start of the module's memory has grown below
// address 0. The trap only says that an access was out of bounds.
func (in *instance) overflowedLinearStack(trap error) bool {
	if firstLine(trap) != "out of bounds memory access" { // wazero does not export its errors
		return false
	}
	pointer := in.mod.ExportedGlobal("__stack_pointer")
	return pointer != nil && pointer.Type() == api.ValueTypeI32 && api.DecodeI32(pointer.Get()) < 0
}

// enter calls a function of the module.
func (in *instance) enter(f *function, stack []uint64) error {
	tank := &in.call.tank
	tank.stack.of = f
	err := f.CallWithStack(in.ctx, stack)
	tank.leaveTurn()
	if err != nil && in.overflowedLinearStack(err) {
		return fmt.Errorf("%w\n%w", errStackOverflow, err) // the trap has the running functions
	}
	if err == nil && f.stackBytes() > mostStack { // whether it was noticed before must not decide
		return errStackOverflow
	}
	if err == nil && f.stackBytes() > smallStack {
		*f = *exported(in.mod, f.name) // with a new stack
		in.memory.takeBeside(tank.stack.least)
	}
	return err
}
