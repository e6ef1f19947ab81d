package engine

import (
	"context"
	"errors"
	"testing"
	"time"

	"golang.org/x/time/rate"

	"github.com/wasmill/wasmill/wasm/wasmtest"
)

// waits reports whether a call is still waiting when its short deadline ends.
func waits(t *testing.T, p *Pool) bool {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
	defer cancel()
	_, err := p.Process(ctx, batch("a"), new(Usage), nil, nil)
	return errors.Is(err, context.DeadlineExceeded)
}

func TestNewInstancesOfAFailingModuleTakeTurns(t *testing.T) {
	e, _ := newEngine(t, Options{})
	failing := newPool(t, e, wasmtest.Identity(), PoolOptions{Limits: Limits{FuelPerRecord: 1}})
	healthy := newPool(t, e, wasmtest.Identity(), PoolOptions{})
	mustPass := func(when string) {
		t.Helper()
		if _, err := process(healthy, batch("a")); err != nil {
			t.Fatalf("%s: %v", when, err)
		}
	}
	if _, err := process(failing, batch("a")); !IsOutOfFuel(err) {
		t.Fatal(err)
	}
	for range cap(e.turns) {
		e.turns <- struct{}{}
	}
	mustPass("on an instance that was there before")
	if healthy.closeIdle(); !waits(t, healthy) {
		t.Error("a new instance ran outside of a turn")
	}
	<-e.turns
	mustPass("in its turn")
	e.turns <- struct{}{}
	healthy.closeIdle()
	mustPass("after the probation")
}

func TestBatchesAfterAStackOverflowAreRationed(t *testing.T) {
	e, _ := newEngine(t, Options{})
	p := newPool(t, e, wasmtest.Hostile()["recursion"], PoolOptions{})
	p.code.probation.batches = rate.NewLimiter(rate.Every(time.Hour), 1)
	for range 2 { // the first batch, and the one of the ration
		var use Usage
		for range 3 {
			if _, err := p.Search(t.Context(), batch("a"), &use, nil, nil); !errors.Is(err, errStackOverflow) {
				t.Fatal(err)
			}
		}
	}
	for range 2 { // one that gives up waiting does not end the ration
		if !waits(t, p) {
			t.Error("a batch beyond the ration has run")
		}
	}
}
