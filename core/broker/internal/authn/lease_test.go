package authn

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/wasmill/wasmill/core/errcode"
)

func TestLeaseExpiresWithoutRefresh(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var hung atomic.Bool
		l := NewLease(func(ctx context.Context) error {
			if hung.Load() {
				<-ctx.Done()
				return ctx.Err()
			}
			<-time.After(time.Second) // a revocation in this time may be missed
			return nil
		}, func() bool { return false })
		var running sync.WaitGroup
		running.Go(func() { l.Run(t.Context()) })
		t.Cleanup(running.Wait)
		expect := func(after time.Duration, valid bool) {
			t.Helper()
			<-time.After(after)
			if err := l.Check(); (err == nil) != valid || err != nil && !errcode.Is(err, errcode.AuthenticationUnavailable) {
				t.Errorf("got %v", err)
			}
		}
		expect(0, false)
		expect(time.Minute+time.Millisecond, true)
		hung.Store(true)
		expect(3*time.Second, true)
		expect(time.Second, false)
		hung.Store(false)
		expect(1600*time.Millisecond, true) // although earlier refreshes still hang
	})
}
