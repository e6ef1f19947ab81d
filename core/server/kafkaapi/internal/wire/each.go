package wire

import (
	"cmp"
	"fmt"
	"runtime/debug"

	"github.com/wasmill/wasmill/core/task/workers"
)

// panicError is a panic of a handler.
type panicError struct {
	cause any
	stack []byte
}

func (e *panicError) Error() string { return fmt.Sprint("panic: ", e.cause) }

// guarded turns a panic into an error, so that it ends only one connection.
func guarded(f func() error) (err error) {
	defer func() {
		if cause := recover(); cause != nil {
			err = &panicError{cause, debug.Stack()}
		}
	}()
	return f()
}

// Each calls f for 0 to n-1, starting in order and at most limit at a time. The error is a panic of f, which the
// handler must return. The other calls are still made.
func Each(n, limit int, f func(i int)) error {
	call := func(i int) error { return guarded(func() error { f(i); return nil }) }
	errs := make([]error, n)
	workers.Each(n, limit, func(i int) { errs[i] = call(i) })
	return cmp.Or(errs...)
}
