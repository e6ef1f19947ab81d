package sink

import (
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

type tenPerSecond struct{ Destination }

func (tenPerSecond) RequestInterval() time.Duration { return time.Second / 10 }

func TestBrokersShareTheRateLimit(t *testing.T) {
	var sent atomic.Int64
	synctest.Test(t, func(t *testing.T) {
		var requests sync.WaitGroup
		t.Cleanup(requests.Wait)
		for _, led := range []int{1, 2, 4} {
			r := newRunner(Options{Destination: tenPerSecond{}, History: new(History)})
			r.shareRate(led, 7)
			r.gate.throttle(time.Minute) // no burst may follow it
			for range 16 {
				requests.Go(func() {
					for r.pace(t.Context()) == nil {
						sent.Add(1)
					}
				})
			}
		}
		<-time.After(time.Minute + 7*time.Second - time.Millisecond)
	})
	if sent.Load() != 70 {
		t.Errorf("%d requests in 7 seconds", sent.Load())
	}
}
