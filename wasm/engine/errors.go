package engine

import (
	"errors"
	"fmt"
	"strings"

	"github.com/tetratelabs/wazero/sys"

	"github.com/wasmill/wasmill/wasm/abi"
)

// ErrStart means that a module whose first instance started has failed to start another one. No record is at fault.
var ErrStart = errors.New("the module no longer starts")

// ErrUnavailable means that a fault of the host, such as a damaged file or a compiler that cannot start, prevents a
// module from running. Neither the module nor a record is at fault.
var ErrUnavailable = errors.New("the module is unavailable on this broker")

// GuestError is a failure of the module: a trap, an exit, an answer that breaks the rules, or bit 63 of its
// result. Every other error of a call is not caused by a record.
type GuestError struct {
	Module string // label of the pool
	Op     string // what it was asked to do, for example "process"
	Cause  error
	Stderr string // what the module wrote to standard error first, or logged as an error last, during the call; may be empty

	secrets     *secrets
	where       string // the functions that were running; may be empty
	memoryLimit uint64 // set if the module asked for more memory during the call
}

func (e *GuestError) Error() string { return e.Module + ": " + e.Op + ": " + e.Reason() }

// Unwrap returns the cause, for example an *abi.Failure, abi.ErrBounds or a *sys.ExitError.
func (e *GuestError) Unwrap() error { return e.Cause }

// Reason is the cause in one line, with Stderr or the functions that were running.
func (e *GuestError) Reason() string {
	reason := e.reason()
	if e.memoryLimit != 0 && !IsOutOfFuel(e.Cause) {
		limit := fmt.Sprintf("the module reached its memory limit of %d bytes; raise the stage's memory_bytes", e.memoryLimit)
		if reason == "unreachable" { // how Rust and C end when an allocation fails
			return limit
		}
		reason = limit + " (" + reason + ")"
	}
	if e.where != "" {
		reason += "; " + e.where
	}
	return e.secrets.mask(reason, maxMessage)
}

func (e *GuestError) reason() string {
	var failure *abi.Failure
	if errors.As(e.Cause, &failure) {
		return failure.Message
	}
	reason := firstLine(e.Cause)
	var out *OutOfFuelError
	if errors.As(e.Cause, &out) {
		return out.Error()
	}
	var exit *sys.ExitError
	if errors.As(e.Cause, &exit) {
		reason = fmt.Sprintf("the module exited with code %d", exit.ExitCode())
	}
	var refused *RefusedError // has the last line of the log itself
	switch {
	case e.Stderr == "" || errors.As(e.Cause, &refused):
		return reason
	case strings.HasSuffix(reason, "unreachable"): // how a program ends that has said why
		return e.Stderr
	}
	return reason + " (" + e.Stderr + ")"
}

// RefusedError means that the module did not accept its configuration.
type RefusedError struct {
	Code int32
	Log  string // the last line that the module logged during wasmill_init_v1; may be empty
}

func (e *RefusedError) Error() string {
	if e.Log == "" {
		return fmt.Sprintf("the module refused its configuration with code %d", e.Code)
	}
	return fmt.Sprintf("the module refused its configuration with code %d: %s", e.Code, e.Log)
}

func firstLine(err error) string {
	line, _, _ := strings.Cut(err.Error(), "\n")
	return strings.TrimPrefix(strings.TrimSuffix(line, " (recovered by wazero)"), "wasm error: ")
}
