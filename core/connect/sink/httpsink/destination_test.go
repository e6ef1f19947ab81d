package httpsink

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/wasmill/wasmill/core/connect/sink"
)

func TestAWaitForMemoryDoesNotCountTowardTheTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		r := sink.Request{Reserve: func(ctx context.Context, _ int64) error {
			<-time.After(time.Minute)
			return ctx.Err()
		}}
		ctx, cancel := withTimeout(t.Context(), 5*time.Second, &r)
		defer cancel()
		<-time.After(2 * time.Second)
		if err := errors.Join(r.Reserve(ctx, 1), r.Reserve(ctx, 1)); err != nil {
			t.Fatal(err)
		}
		<-ctx.Done()
		if took := time.Since(began); took != 2*time.Minute+5*time.Second || !errors.Is(context.Cause(ctx), context.DeadlineExceeded) {
			t.Errorf("the request ended after %v with %v", took, context.Cause(ctx))
		}
	})
}
