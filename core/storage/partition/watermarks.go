package partition

import (
	"sync"
	"sync/atomic"
)

// Bounds is where a partition's readable records begin and end.
type Bounds struct {
	LogStart int64
	// HighWatermark is exclusive. It does not pass the beginning of an open transaction: it is Kafka's last stable offset.
	HighWatermark int64
}

// watermarks are the offsets between which readers see records. They wake the readers that wait for more.
type watermarks struct {
	life *life

	// waitMu covers advanced, together with the changes that close it: the bounds move, and the partition
	// ends. A caller that finds under waitMu that neither has happened gets a channel that will be closed.
	// The bounds are read without it.
	waitMu        sync.Mutex
	advanced      chan struct{} // closed and forgotten at the next move of the high watermark
	highWatermark atomic.Int64
	stable        atomic.Int64 // the high watermark of readers: see Bounds
	logStart      atomic.Int64
}

// Bounds is safe for concurrent use. The two are read one after the other: LogStart may already have
// moved past a HighWatermark that was read before, never past the true one.
func (w *watermarks) Bounds() Bounds {
	return Bounds{HighWatermark: w.stable.Load(), LogStart: w.logStart.Load()}
}

// Advanced returns a channel that is closed when the high watermark next moves past offset; it is
// closed already if it has. Callers wait on it together with their own end.
func (w *watermarks) Advanced(offset int64) <-chan struct{} {
	w.waitMu.Lock()
	defer w.waitMu.Unlock()
	// A state that changes after this look is followed by endWaits, which takes waitMu.
	if w.stable.Load() > offset || w.life.now() >= closing {
		return closedChannel
	}
	if w.advanced == nil {
		w.advanced = make(chan struct{})
	}
	return w.advanced
}

var closedChannel = func() chan struct{} {
	c := make(chan struct{})
	close(c)
	return c
}()

// publish shows readers the new bounds and wakes those who wait. Only the applying goroutine calls it. The
// bounds only grow: the state of an installed snapshot may be older than what readers have seen, and its log
// start older than that of the log.
func (w *watermarks) publish(next, stable, start int64) {
	w.waitMu.Lock()
	defer w.waitMu.Unlock()
	next = max(next, w.highWatermark.Load())
	w.highWatermark.Store(next)
	start = min(next, max(start, w.logStart.Load()))
	w.stable.Store(max(stable, start, w.stable.Load())) // earlier versions trimmed open transactions
	w.logStart.Store(start)
	if w.advanced != nil {
		close(w.advanced)
		w.advanced = nil
	}
}

// endWaits wakes all waiters when the partition has begun to end; none come after that.
func (w *watermarks) endWaits() {
	w.waitMu.Lock()
	defer w.waitMu.Unlock()
	if w.advanced != nil {
		close(w.advanced)
		w.advanced = nil
	}
}
