package streamtime

import (
	"math"
	"time"
)

const (
	// Unknown is the time before all timestamps.
	Unknown = math.MinInt64
	// Forever is the quiet period of an input that does not exist, and the idle timeout that never expires.
	Forever = time.Duration(math.MaxInt64)
)

// Behind is the Report.Stalled of a task that only has a backlog.
const Behind = "behind"

// Inflow describes the writers of a partition.
type Inflow struct {
	End     int64    // the high watermark, including open transactions
	Fed     bool     // a derivation has written to it, possibly one that is deleted
	Feeders []uint64 // derivations that have written to it
	// Produced is the greatest timestamp of the records that no derivation wrote, and ProducedAgo the time since the
	// last of them. They are Unknown and Forever if there was none since the partition was opened.
	Produced    int64
	ProducedAgo time.Duration
}

// Timer is the earliest of some pending timers. Its outputs have its time, unless the module sets another one.
type Timer struct {
	Pending bool
	At      int64
	Holder  string // whose it is; only in a Watermark
}

// Earlier returns the timer that is due first.
func (t Timer) Earlier(other Timer) Timer {
	if !t.Pending || other.Pending && other.At < t.At {
		return other
	}
	return t
}

// Report is what the leader of a source partition knows about a derivation's progress in it.
type Report struct {
	Partition int32
	Next      int64 // the outputs have everything before this source offset
	Lane      Lane  // as of Next; its Output is the least timestamp that its windows can still write
	Inflow    Inflow
	Quiet     time.Duration // since the last record before Next was read
	Buffering bool          // pending timers may produce outputs that are older than Lane.Source
	Timer     Timer         // the earliest of its stages, as of Next
	Stalled   string        // why the task or its link does not keep up, such as "paused"; empty if they do

	// Bound is the least timestamp that it can still write, if it has read ahead in its backlog, and otherwise 0.
	Bound int64

	StreamTime int64  // of its own stateful stages, or 0
	WaitingFor string // what their next timer waits for
}

// HeadTime returns the event time that a head has reached.
func (r Report) HeadTime() int64 {
	if r.Bound > 0 {
		return r.Bound
	}
	return r.Lane.Reached()
}
