package backoff

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestDelayDoublesUpToTheLimit(t *testing.T) {
	b := New(3, 20)
	for range 2 {
		for _, want := range []time.Duration{3, 6, 12, 20, 20} {
			if delay, next := b.Delay(), b.Next(); delay != want || next != want {
				t.Fatalf("Delay is %d and Next %d, want %d", delay, next, want)
			}
		}
		b.Reset()
	}
}

func TestWaitEndsOnCancellation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		b, start, waits := New(time.Second, time.Minute), time.Now(), 0
		for b.Wait(ctx.Done()) {
			waits++
		}
		if took := time.Since(start); waits != 3 || took != 10*time.Second {
			t.Errorf("%d waits in %s, want 3 in 10s", waits, took)
		}
	})
}
