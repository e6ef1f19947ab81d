package transform

import (
	"context"
	"errors"
	"fmt"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/wasm/engine"
	"github.com/wasmill/wasmill/wasm/module"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// batchCodes maps what can be wrong with a batch to the codes that a client sees; anything else is
// CORRUPT_MESSAGE.
var batchCodes = []struct {
	err  error
	code errcode.Code
}{
	{record.ErrMagic, errcode.UnsupportedForMessageFormat},
	{record.ErrCodec, errcode.UnsupportedCompressionType},
	{record.ErrDecompressedTooLarge, errcode.DecompressionTooLarge}, // also an ErrTooLarge: it comes first
	{record.ErrTooLarge, errcode.MessageTooLarge},
	{record.ErrTimestamp, errcode.InvalidTimestamp},
}

// codedError is an error under the code of cause: what is wrong with a batch, or that there was no memory to
// look into it.
func codedError(cause error, format string, args ...any) *errcode.Error {
	var coded *errcode.Error
	if errors.As(cause, &coded) {
		return coded.Reword(format, args...)
	}
	code := errcode.CorruptMessage
	for _, known := range batchCodes {
		if errors.Is(cause, known.err) {
			code = known.code
			break
		}
	}
	return errcode.New(code, format, args...)
}

// runError gives a code to an error of pipeline.Run, or of waiting for the engine.
func runError(err error) error {
	if err == nil {
		return nil
	}
	var abort *pipeline.AbortError
	switch {
	case errors.As(err, &abort) && errors.As(abort.Err, new(*errcode.Error)):
		return abort.Err
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, context.Canceled):
		return errcode.New(errcode.RequestTimedOut, "%w; retry", err)
	case errors.Is(err, pipeline.ErrClosed), errors.Is(err, engine.ErrClosed):
		return errcode.New(errcode.ShuttingDown, "%w; retry in a moment", err)
	case errors.As(err, new(*pipeline.ExhaustedError)):
		return errcode.New(errcode.TransformFailed, "%w", err)
	case errors.Is(err, engine.ErrUnavailable):
		return moduleFault(err, "%w", err)
	case errors.Is(err, engine.ErrStart):
		return errcode.New(errcode.InvalidPipeline, "%w; replace the module or its configuration", err)
	default:
		return errcode.New(errcode.Overloaded, "the system could not run it: %w; retry", err).With("retry_after_ms", 1000)
	}
}

// moduleFault is the error for a module that cannot be loaded: MODULE_UNAVAILABLE, unless it was deleted.
func moduleFault(cause error, format string, args ...any) error {
	if errcode.Is(cause, errcode.UnknownModule) {
		return errcode.From(cause)
	}
	return errcode.New(errcode.ModuleUnavailable, format, args...)
}

// isBrokerFault reports whether a pipeline failed to load for a reason other than its definition or its modules.
func isBrokerFault(err error) bool {
	return errors.Is(err, engine.ErrUnavailable) || errors.Is(err, engine.ErrFull) || errors.Is(err, engine.ErrClosed) ||
		errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded)
}

// ModuleError gives a code to an error of engine.Compile: INVALID_MODULE when it is the module's fault.
func ModuleError(name string, err error) error {
	if errors.Is(err, module.ErrInvalid) {
		return errcode.New(errcode.InvalidModule, "module %q: %w", name, err)
	}
	return runError(fmt.Errorf("module %q: %w", name, err))
}

// BatchError says which batch of a produce request is refused, at which byte of the body it begins and why.
func BatchError(topicName string, number, position int, err error) error {
	return codedError(err, "produce to %q: batch %d at byte %d: %w", topicName, number, position, err).
		With("batch", number).With("position", position)
}

// tooLarge refuses record index of a request.
func tooLarge(t Topic, index int, why error) error {
	return errcode.New(errcode.MessageTooLarge,
		"produce to %q: record %d is over the limit: %w; send smaller records or raise max.message.bytes", t.Name, index, why).
		With("limit", t.MaxMessageBytes)
}
