package authn

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"
)

// try counts a failure if a client may log in.
func (a *attempts) try(client string) bool {
	allowed := a.check("user", client) == nil
	if allowed {
		a.fail("user", client)
	}
	return allowed
}

// during calls step ten times per second, on the clock of synctest.
func during(d time.Duration, step func()) {
	for end := time.Now().Add(d); time.Now().Before(end); <-time.After(100 * time.Millisecond) {
		step()
	}
}

func TestFailingClientsLeaveRoomForOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const stale = 100
		var a attempts
		retry := func() {
			for n := range stale {
				a.try(fmt.Sprint(n))
			}
		}
		a.try("corrected")
		during(2*failingLifetime/3, retry)
		during(2*failingLifetime/3, func() {
			retry()
			for _, client := range []string{"new", "corrected"} {
				if err := a.check("user", client); err != nil {
					t.Fatalf("%s: %v", client, err)
				}
			}
		})
		<-time.After(2 * failingLifetime)
		if a.try("other"); len(a.limits) != 1 || a.failing != 1 {
			t.Errorf("%d clients are remembered", a.failing)
		}
	})
}

func TestGuessesAreBoundedForAnyNumberOfClients(t *testing.T) {
	const period = 5 * time.Minute
	for clients, limits := range map[int]int{1: 2, 20: 2, 300: 3} {
		synctest.Test(t, func(t *testing.T) {
			var a attempts
			guesses := 0
			during(period, func() {
				for n := range clients {
					if a.try(fmt.Sprint(n)) {
						guesses++
					}
				}
			})
			if most := int(sharedRate.Burst+reserveRate.Burst) + limits*int(period/failureInterval); guesses > most {
				t.Errorf("%d clients have guessed %d times, want at most %d", clients, guesses, most)
			}
		})
	}
}
