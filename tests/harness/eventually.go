package harness

import (
	"context"
	"testing"
	"time"

	"github.com/wasmill/wasmill/tests/launch"
)

// Eventually retries an attempt until it succeeds. After patience, the attempt's context ends and the test fails with
// the last error. Do not call it in a cleanup, where the test's context has ended.
func Eventually(tb testing.TB, patience time.Duration, attempt func(context.Context) error) {
	tb.Helper()
	EventuallyEvery(tb, patience, 25*time.Millisecond, attempt)
}

// EventuallyEvery is Eventually with another interval, for expensive attempts.
func EventuallyEvery(tb testing.TB, patience, interval time.Duration, attempt func(context.Context) error) {
	tb.Helper()
	ctx, cancel := context.WithTimeout(tb.Context(), patience)
	defer cancel()
	var last error
	err := launch.Poll(ctx, interval, func() (bool, error) {
		last = attempt(ctx)
		return last == nil, nil
	})
	if err != nil {
		tb.Fatalf("%v (%v)", last, err)
	}
}

// Must returns the value of a call, or fails the test with its error: Must(os.ReadFile(name))(t).
func Must[T any](v T, err error) func(testing.TB) T {
	return func(tb testing.TB) T {
		tb.Helper()
		if err != nil {
			tb.Fatal(err)
		}
		return v
	}
}
