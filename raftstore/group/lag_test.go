package group

import (
	"testing"
	"time"
)

// TestLag: a follower that gets entries all the time lags as long as they take, and one that gets none, or too few, lags
// more and more.
func TestLag(t *testing.T) {
	now := time.Unix(1000, 0)
	pass := func(d time.Duration) { now = now.Add(d) }
	r := reach{hadAll: now, since: now}
	expect := func(when string, newest uint64, atLeast, atMost time.Duration) {
		t.Helper()
		if d := r.behind(newest, now); d < atLeast || d > atMost {
			t.Errorf("%s: behind for %v, not %v to %v", when, d, atLeast, atMost)
		}
	}
	newest := uint64(10)
	for range 100 { // each entry is acknowledged when there are ten newer ones
		pass(100 * time.Millisecond)
		newest++
		r.note(newest-10, newest, 1000, now)
	}
	expect("under load", newest, time.Second, 3*time.Second)
	if rate := r.rateNow(now); rate < 9000 || rate > 11000 {
		t.Errorf("%d bytes a second, want 10000", rate)
	}
	r.note(newest, newest, 0, now)
	expect("with everything", newest, 0, 0)
	pass(time.Hour)
	r.note(0, newest, 0, now) // a heartbeat
	pass(time.Second)
	r.note(0, newest, 0, now)
	expect("with a new entry after an hour", newest+1, 0, 2*time.Second)
	for range 60 { // one is acknowledged for ten that come
		pass(time.Second)
		newest += 10
		r.note(r.last+1, newest, 1000, now)
	}
	expect("too slow", newest, 50*time.Second, time.Minute+time.Second)
	pass(time.Minute)
	expect("silent", newest, 110*time.Second, 2*time.Minute+time.Second)
	if rate := r.rateNow(now); rate != 0 {
		t.Errorf("%d bytes a second of a silent one", rate)
	}
}

func TestLagIsUnmeasuredUntilAFollowerReachesAKnownEntry(t *testing.T) {
	r := newReach()
	for _, step := range []struct {
		last   uint64
		proven bool
	}{{1, false}, {99, false}, {100, true}} {
		if r.note(step.last, 100, 0, time.Now()); r.proven != step.proven {
			t.Errorf("with entry %d of 100: proven = %v", step.last, r.proven)
		}
	}
}
