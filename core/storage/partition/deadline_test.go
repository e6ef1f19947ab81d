package partition

import (
	"testing"
	"time"
)

// The first record of a segment waits until the segment is sealed, and then until the last record has the minimum age.
func TestSegmentIsSealedInTimeForTheDeadline(t *testing.T) {
	for _, c := range []struct{ within, after, want time.Duration }{
		{0, time.Minute, compactWithin}, {time.Hour, 10 * time.Minute, 50 * time.Minute}, {time.Hour, 0, time.Hour},
		{time.Hour, time.Hour, time.Second}, {time.Millisecond, 0, time.Millisecond}, {1000 * time.Hour, 0, compactWithin},
	} {
		config := Config{CompactWithin: c.within, CompactAfter: c.after}
		if got := config.sealAfter(compactWithin); got != c.want {
			t.Errorf("%+v: sealed after %v", c, got)
		}
	}
}
