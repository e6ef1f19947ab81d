package supervise

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func timePause(ctx context.Context, r *Retry, early <-chan struct{}) time.Duration {
	began := time.Now()
	r.Pause(ctx, early)
	return time.Since(began)
}

func TestPausesDoubleWithJitter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, distinct := NewRetry(time.Second), map[time.Duration]bool{}
		delays := []time.Duration{1, 2, 4, 8, 15, 15}
		for range 2 {
			for n, delay := range delays {
				if r.Persistent() != (n >= 3) {
					t.Errorf("Persistent is %t after %d pauses", r.Persistent(), n)
				}
				took, limit := timePause(t.Context(), &r, nil), delay*time.Second
				if took < limit/2 || took >= limit {
					t.Errorf("pause %d took %s, want between %s and %s", n, took, limit/2, limit)
				}
				distinct[took] = true
			}
			r.Reset()
		}
		if len(distinct) <= len(delays) {
			t.Errorf("the pauses have no jitter: %v", distinct)
		}
	})
}

func TestPauseEndsEarly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, early := NewRetry(10*time.Second), make(chan struct{})
		time.AfterFunc(time.Second, func() { close(early) })
		if took := timePause(t.Context(), &r, early); took != time.Second {
			t.Errorf("a pause with a signal after 1s took %s", took)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if took := timePause(ctx, &r, nil); took != time.Second {
			t.Errorf("a pause with a deadline after 1s took %s", took)
		}
	})
}
