package objectstore

import (
	"context"
	"io"
)

// stepBytes bounds one read or write of a file, because a system call cannot report progress.
const stepBytes = 1 << 20

// The progress callback travels in the context, because only the context reaches the S3 library's HTTP transport.
type progressKey struct{}

// withProgress returns a context for which reportProgress calls report. report must be safe for concurrent use.
func withProgress(ctx context.Context, report func()) context.Context {
	return context.WithValue(ctx, progressKey{}, report)
}

func reportProgress(ctx context.Context) {
	if report, ok := ctx.Value(progressKey{}).(func()); ok {
		report()
	}
}

type readerFunc func([]byte) (int, error)

func (f readerFunc) Read(p []byte) (int, error) { return f(p) }

// watch returns a reader that reads r in steps, reports each as progress, and fails when ctx has ended.
func watch(ctx context.Context, r io.Reader) io.Reader {
	return readerFunc(func(p []byte) (int, error) {
		if err := ctx.Err(); err != nil {
			return 0, err
		}
		n, err := r.Read(p[:min(len(p), stepBytes)])
		if n > 0 {
			reportProgress(ctx)
		}
		return n, err
	})
}
