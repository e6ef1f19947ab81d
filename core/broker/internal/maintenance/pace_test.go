package maintenance

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

// TestPace: work takes as long as it may be fast, idle time is not saved up, and the end of the broker is not waited for.
func TestPace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := pace{perSecond: 10 << 20}
		start := time.Now()
		for range 100 {
			if err := p.wait(t.Context(), 1<<20); err != nil {
				t.Fatal(err)
			}
		}
		if took := time.Since(start); took < 9*time.Second || took > 11*time.Second {
			t.Errorf("100 MiB at 10 MiB/s took %v", took)
		}
		time.Sleep(time.Hour) // of the test's own clock
		start = time.Now()
		for range 20 {
			if err := p.wait(t.Context(), 1<<20); err != nil {
				t.Fatal(err)
			}
		}
		if took := time.Since(start); took < time.Second {
			t.Errorf("after a pause 20 MiB at 10 MiB/s took %v", took)
		}
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		start = time.Now()
		if err := p.wait(ctx, 1<<40); !errors.Is(err, context.Canceled) || time.Since(start) > 0 {
			t.Errorf("%v after %v when the broker ends", err, time.Since(start))
		}
	})
}
