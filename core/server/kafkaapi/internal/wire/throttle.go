package wire

import (
	"context"
	"time"

	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/errcode"
)

// Rest sleeps for d or until ctx ends.
func Rest(ctx context.Context, d time.Duration) {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-ctx.Done():
	}
}

// minThrottle keeps a throttled connection below the rate of refusals at which the broker stalls a principal.
const minThrottle = 100 * time.Millisecond

// throttle waits until the caller is within its quotas, and returns how long that took. Other refusals are left to the
// handler, which gets them from the facade. The error is ctx's.
func throttle(ctx context.Context, security *broker.Security, work broker.Work) (delay time.Duration, _ error) {
	for began := time.Now(); ; delay = time.Since(began) {
		err := security.Admit(ctx, work)
		if !errcode.Is(err, errcode.ThrottlingQuotaExceeded) {
			return delay, nil
		}
		ms, _ := errcode.From(err).Fields["retry_after_ms"].(int64)
		Rest(ctx, min(max(time.Duration(ms)*time.Millisecond, minThrottle), time.Second)) // the quota may be raised
		if err := ctx.Err(); err != nil {
			return delay, err
		}
	}
}
