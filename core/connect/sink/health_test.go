package sink

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestAnOutageSlowsASlotUntilARequestIsAccepted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var h health
		pause := func() time.Duration {
			began := time.Now()
			h.coolDown(t.Context(), &h.firstStreak, false)
			return time.Since(began)
		}
		for range 8 * streakStep {
			pause()
		}
		if d := pause(); d < longestPause/2 || d > longestPause {
			t.Errorf("a pause in a long outage took %s", d)
		}
		time.AfterFunc(time.Second, func() { h.accept(h.start()) })
		if ended, next := pause(), pause(); ended != time.Second || next > firstPause {
			t.Errorf("the pauses around a success took %s and %s", ended, next)
		}
	})
}

func TestOnlyLaterSuccessesBlameARecord(t *testing.T) {
	var h health
	inFlight := h.start()
	a := &attempts{first: h.now(), last: h.now()}
	want := func(blamed bool, when string) {
		t.Helper()
		if h.blames(a, h.start()) != blamed {
			t.Errorf("%s: blamed is %t", when, !blamed)
		}
		a.last = h.now()
	}
	h.accept(inFlight)
	want(false, "after a request from before the failure")
	h.parked.Store(100)
	h.accept(h.start())
	want(true, "after a later request")
	want(false, "when most records fail")
	h.parked.Store(0)
	want(true, "when nothing else is left")
}

func TestOnlySeparateRecoveriesMakeADestinationFlaky(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var h health
		round := func(failures, successes, want int) {
			t.Helper()
			records := make([]*attempts, failures+successes)
			for i := range failures {
				records[i] = &attempts{repeats: 1, episode: h.flakiness.fail(h.start(), h.now())}
			}
			for _, a := range records {
				h.accept(h.start())
				h.flakiness.succeed(a)
			}
			if got := h.flakiness.minAttempts(); got != want {
				t.Errorf("a record gets at least %d attempts, want %d", got, want)
			}
		}
		round(100, 400, 0) // an outage
		round(1, 4, 13)
		<-time.After(flakyFor)
		round(1, 4, 0)
	})
}
