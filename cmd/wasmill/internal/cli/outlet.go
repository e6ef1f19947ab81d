package cli

import (
	"context"
	"errors"
	"io"
	"os"
	"os/signal"
	"syscall"
)

// errReaderGone says that nobody reads the output any more, as behind '| head': a command ends, and that is no
// failure.
var errReaderGone = errors.New("the output was closed by its reader")

// outlet is standard output. It tells a closed pipe from connections that break, whose errors are the same.
type outlet struct{ io.Writer }

func newOutlet(w io.Writer) outlet {
	signal.Ignore(syscall.SIGPIPE) // which would end the process before it can say what else went wrong
	return outlet{w}
}

func (o outlet) Write(p []byte) (int, error) {
	n, err := o.Writer.Write(p)
	if errors.Is(err, syscall.EPIPE) {
		err = errReaderGone
	}
	return n, err
}

// whileRead is a context that ends when the output has no reader any more: a command that waits for records
// would notice only when it writes the next one.
func (o outlet) whileRead(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(ctx)
	if file, ok := o.Writer.(*os.File); ok {
		go func() {
			if awaitNoReader(ctx, file) {
				cancel(errReaderGone)
			}
		}()
	}
	return ctx, func() { cancel(nil) }
}

// unread takes errReaderGone out of what went wrong.
func unread(err error) error {
	if joined, ok := err.(interface{ Unwrap() []error }); ok {
		var rest []error
		for _, e := range joined.Unwrap() {
			rest = append(rest, unread(e))
		}
		return errors.Join(rest...)
	}
	if errors.Is(err, errReaderGone) {
		return nil
	}
	return err
}
