package sink

import (
	"math"
	"sync"
	"time"
)

const (
	// flakyFor is how long a destination counts as flaky after the last evidence.
	flakyFor = 10 * time.Minute
	// badLuck is the accepted probability that a good record fails all its attempts.
	badLuck = 1e-9
	// maxFlakyAttempts bounds the time that a bad record is retried, to about five minutes.
	maxFlakyAttempts = 32
	// flakySample is the number of first attempts at which the older ones lose half their weight.
	flakySample = 4096
)

// flakiness detects a destination that fails at random. A bad record never succeeds, and the records of an outage fail
// in one episode, so the evidence is records of different episodes that succeed unchanged. It is safe for concurrent use.
type flakiness struct {
	mu            sync.Mutex // guards the fields below
	tried, failed int        // first attempts
	episode       tally      // when the latest run of failures began
	recovered     int64      // the episode of the latest record that succeeded on a retry
	recoveredAt   time.Time
	flakyUntil    time.Time
}

func (f *flakiness) countLocked() {
	if f.tried++; f.tried == flakySample {
		f.tried, f.failed = f.tried/2, f.failed/2
	}
}

// fail counts a failed first attempt, and returns its episode.
func (f *flakiness) fail(request, now tally) int64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.failed++
	f.countLocked()
	if f.episode.started == 0 || request.acceptedAfter(f.episode) {
		f.episode = now
	}
	return f.episode.started
}

// succeed counts an accepted request. a is the history of its first record, or nil.
func (f *flakiness) succeed(a *attempts) {
	f.mu.Lock()
	defer f.mu.Unlock()
	switch {
	case a == nil:
		f.countLocked()
	case a.repeats > 0 && a.episode != 0:
		if a.episode != f.recovered && time.Since(f.recoveredAt) < flakyFor {
			f.flakyUntil = time.Now().Add(flakyFor)
		}
		f.recovered, f.recoveredAt = a.episode, time.Now()
	}
}

// minAttempts returns the number of failures that chance does not explain.
func (f *flakiness) minAttempts() int {
	f.mu.Lock()
	defer f.mu.Unlock()
	if !time.Now().Before(f.flakyUntil) {
		return 0
	}
	failureRate := float64(f.failed+1) / float64(f.tried+2)
	return int(min(math.Ceil(math.Log(badLuck)/math.Log(failureRate)), maxFlakyAttempts))
}
