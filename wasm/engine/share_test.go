package engine

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/wasmill/wasmill/wasm/meter"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

// TestLongCallsTakeTurns: a long call waits until others have had theirs, and short ones do not wait.
func TestLongCallsTakeTurns(t *testing.T) {
	e, _ := newEngine(t, Options{})
	long := newPool(t, e, wasmtest.With(wasmtest.Parts{Process: forever}), PoolOptions{Limits: Limits{FuelPerRecord: 2 * longCallFuel}})
	short := newPool(t, e, wasmtest.Identity(), PoolOptions{})
	for range cap(e.turns) {
		e.turns <- struct{}{}
	}
	done := make(chan error)
	call := func(ctx context.Context) {
		_, err := long.Process(ctx, batch("a"), new(Usage), nil, nil)
		done <- err
	}
	if got, err := process(short, batch("a")); err != nil {
		t.Fatalf("a short call: %s, %v", got, err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	go call(ctx)
	if err := <-done; !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("when it was not its turn: %v", err)
	}
	go call(t.Context())
	<-e.turns
	if err := <-done; !IsOutOfFuel(err) {
		t.Errorf("when it was its turn: %v", err)
	}
	if n := len(e.turns); n != cap(e.turns)-1 {
		t.Errorf("%d turns are taken, want %d", n, cap(e.turns)-1)
	}
	for len(e.turns) > 0 {
		<-e.turns
	}
	for range 3 { // more than there are turns on small machines
		go call(t.Context())
	}
	for range 3 {
		if err := <-done; !IsOutOfFuel(err) {
			t.Errorf("side by side: %v", err)
		}
	}
}

// TestPace: slices become shorter at once when they take long, and longer little by little.
func TestPace(t *testing.T) {
	var p pace
	if p.learn(meter.Slice, stretch); p.next() != meter.Slice {
		t.Errorf("slices of %d units where a slice takes as long as it should", p.next())
	}
	p.learn(meter.Slice, 10*stretch)
	if got := p.next(); got != meter.Slice/10 {
		t.Errorf("slices of %d units, want %d", got, meter.Slice/10)
	}
	for range 10 {
		p.learn(p.next(), time.Microsecond)
	}
	if got := p.next(); got < meter.Slice/10 || got > meter.Slice/8 {
		t.Errorf("slices of %d units a moment later", got)
	}
	for range 1000 {
		p.learn(p.next(), time.Microsecond)
	}
	if p.next() != meter.Slice {
		t.Errorf("slices of %d units at last", p.next())
	}
	if p.learn(meter.Slice, time.Hour); p.next() != leastSlice {
		t.Errorf("slices of %d units, want %d", p.next(), leastSlice)
	}
}

// TestLongYieldCountsInLaterTurns: otherwise a call on a busy machine would run one slice of fuel per yield.
func TestLongYieldCountsInLaterTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := &tank{engine: &Engine{turns: newTurns(), lifetime: t.Context()}, ctx: t.Context()}
		k.takeTurn()
		k.yielded = 4 * turnTime
		for _, turn := range []struct{ lasts, owed time.Duration }{{4, 2}, {2, 1}, {10, 0}} {
			time.Sleep(turn.lasts * turnTime) // the clock is simulated
			if k.takeTurn(); k.yielded != turn.owed*turnTime {
				t.Errorf("after a turn of %v, %v of yields count; want %v", turn.lasts*turnTime, k.yielded, turn.owed*turnTime)
			}
		}
	})
}
