package quota

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestRequestsAreAdmittedAtTheirRate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var l Ledger
		admitted := 0
		for end := time.Now().Add(10 * time.Second); time.Now().Before(end); <-time.After(time.Millisecond) {
			if wait, _ := l.Admit("a", Limits{Requests: 50}, Requests); wait == 0 {
				admitted++
			}
		}
		if admitted < 549 || admitted > 550 { // the burst, then ten seconds
			t.Errorf("%d requests were admitted", admitted)
		}
		if wait, _ := l.Admit("b", Limits{Requests: 50}, Requests); wait != 0 {
			t.Errorf("another principal waits %v", wait)
		}
	})
}

func TestDebtIsPaidOffAndSurvivesASweep(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var l Ledger
		limits := Limits{ProducedBytes: 1000, Requests: 1}
		l.Charge("a", limits, ProducedBytes, 5999)
		l.Sweep()
		if wait, kind := l.Admit("a", limits, Requests, ProducedBytes); wait != 5*time.Second || kind != ProducedBytes {
			t.Errorf("waits %v for %v", wait, kind)
		}
		if wait, _ := l.Admit("a", limits, Requests, FetchedBytes); wait != 0 {
			t.Errorf("a fetch waits %v; the refused write must not count as a request", wait)
		}
		<-time.After(6 * time.Second)
		if l.Sweep(); len(l.accounts) != 0 {
			t.Error("an idle principal is remembered")
		}
	})
}

func TestConnections(t *testing.T) {
	var l Ledger
	release, _ := l.Connect("a", 0)
	l.Sweep()
	if _, ok := l.Connect("a", 1); ok {
		t.Error("a connection from before the limit does not count")
	}
	release()
	release()
	_, first := l.Connect("a", 1)
	if _, second := l.Connect("a", 1); !first || second {
		t.Errorf("admitted: %v, %v", first, second)
	}
}
