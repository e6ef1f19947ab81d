package replica

import (
	"testing"
	"testing/synctest"
	"time"
)

// simulate runs a test on a fake clock, which advances only while all goroutines are blocked. Raft's timeouts then take
// no real time, and a slow machine cannot trigger them. The test must not use sockets or wait for a timer under a mutex.
func simulate(t *testing.T, test func(*testing.T)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { <-time.After(time.Minute) }) // lets unanswered Raft requests time out
		test(t)
	})
}
