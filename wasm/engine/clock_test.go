package engine

import (
	"math"
	"testing"
	"time"
)

func TestMonotonicClock(t *testing.T) {
	const start = 1_000_000
	for name, c := range map[string]struct {
		batches []int64
		want    time.Duration
	}{
		"no batch":           {nil, 0},
		"quiet topic":        {[]int64{start + 1000, start + 3_600_000}, time.Hour},
		"replay":             {[]int64{5000, 65_000}, time.Minute},
		"out of order":       {[]int64{start, start + 9000, start, start + 10_000, start + 2000}, 10 * time.Second},
		"extreme timestamps": {[]int64{math.MinInt64, math.MaxInt64}, maxClockMillis * time.Millisecond},
	} {
		clock, last := newMonotonicClock(start), int64(0)
		for _, timestamp := range c.batches {
			clock.follow(timestamp)
			for range 10_000 { // one reading for each record
				now := clock.read()
				if now <= last {
					t.Fatalf("%s: %d follows %d", name, now, last)
				}
				last = now
			}
		}
		if got := time.Duration(clock.read()); got.Truncate(time.Second) != c.want.Truncate(time.Second) {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
	}
}
