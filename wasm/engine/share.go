package engine

import (
	"runtime"
	"runtime/metrics"
	"sync/atomic"
	"time"

	"github.com/wasmill/wasmill/wasm/meter"
)

// Machine code keeps its processor until it asks for fuel, and the garbage collector, which must stop every goroutine, keeps
// all others waiting meanwhile. Three things keep that short for everybody else:
//
//   - A module gets so much fuel at a time that it asks again soon, however slow its instructions are: see pace.
//   - Calls that take long take turns, one processor fewer at a time than there are: see tank.takeTurn. Go looks for what has
//     come from the network when a processor has nothing else to do, and otherwise every 10 ms alone.
//   - They also give way to other threads, which the kernel would let wait for milliseconds: see tank.giveWay.

const (
	stretch       = 100 * time.Microsecond // that a module should run for at a time
	leastSlice    = 1000
	longCallFuel  = 20_000_000 // what a call may use before it takes turns
	longCallTime  = 3 * time.Millisecond
	longCallBytes = 1 << 20 // of the host's memory, for a stack or the tables of an instance: they take milliseconds to make
	turnTime      = 10 * time.Millisecond

	// A large input adds to longCallTime and longCallFuel, so that the same records count as long in one call or in several.
	// The rates cover ordinary code in the slower languages, such as Go's encoding/json.
	inputFuelPerByte = 2500
	inputTimePerByte = 200 * time.Nanosecond
	maxInputTime     = 100 * time.Millisecond
	// yieldEvery is how often a short call lets other goroutines run.
	yieldEvery = 500 * time.Microsecond
)

// pace is how much fuel the instances of a module get at a time. A unit takes a third of a nanosecond in most code, and a
// hundred where every load misses the caches.
type pace struct{ slice atomic.Int64 } // 0: meter.Slice

func (p *pace) next() int64 {
	if slice := p.slice.Load(); slice > 0 {
		return slice
	}
	return meter.Slice
}

// learn adapts the next slices to how long one took. They become smaller at once and larger little by little.
func (p *pace) learn(fuel int64, took time.Duration) {
	slice := p.next()
	switch {
	case took > 2*stretch:
		p.slice.Store(max(fuel*int64(stretch)/int64(took), leastSlice))
	case slice < meter.Slice:
		p.slice.Store(min(slice+slice/64, meter.Slice))
	}
}

// schedulerLoad reads how many processors are in use. The zero value is ready to use.
type schedulerLoad [3]metrics.Sample

// hasIdleProcessor reports that a yield would only wake a thread, which is costly: no goroutine waits for a processor.
func (l *schedulerLoad) hasIdleProcessor() bool {
	running, runnable, processors := &l[0], &l[1], &l[2]
	running.Name, runnable.Name = "/sched/goroutines/running:goroutines", "/sched/goroutines/runnable:goroutines"
	processors.Name = "/sched/gomaxprocs:threads"
	metrics.Read(l[:])
	return runnable.Value.Uint64() == 0 && running.Value.Uint64() < processors.Value.Uint64()
}

// turns has room for the long calls that may run at a time.
func newTurns() queue { return make(queue, max(runtime.GOMAXPROCS(0)-1, 1)) }

// allowFor delays the moment at which a call with size bytes of input becomes a long one.
func (t *tank) allowFor(size int) {
	t.longAt = t.longAt.Add(min(time.Duration(size)*inputTimePerByte, maxInputTime))
	t.longBy += int64(size) * inputFuelPerByte
}

// takeTurn waits until a long call may go on, with a panic when it need not any more. Who waits longest is next.
func (t *tank) takeTurn() {
	if t.inTurn {
		if time.Since(t.turn) < turnTime {
			return
		}
		t.yielded = max(t.yielded-time.Since(t.turn)/2, 0) // on a busy machine one yield outlasts a turn
		t.leaveTurn()
	}
	select {
	case t.engine.turns <- struct{}{}:
		t.inTurn, t.turn = true, time.Now()
	case <-t.ctx.Done():
	case <-t.engine.lifetime.Done():
	}
	t.checkContexts()
}

// giveWay lets other threads run before a long call goes on, for half of its turns at most: on a busy machine it must
// still come to an end.
func (t *tank) giveWay() {
	if now := time.Now(); t.yielded <= now.Sub(t.turn)/2 {
		yieldThread()
		t.yielded += time.Since(now)
	}
}

// leaveTurn is called whenever a call has ended, or waits.
func (t *tank) leaveTurn() {
	if t.inTurn {
		t.inTurn = false
		<-t.engine.turns
	}
}
