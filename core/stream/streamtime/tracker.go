package streamtime

import (
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"sync"
	"time"
)

const (
	// reuseFor is how long the tasks of a derivation share one answer of an upstream derivation.
	reuseFor = 100 * time.Millisecond
	// forgetAfter is how long a tracker remembers a derivation that it is not asked about.
	forgetAfter = time.Minute
)

// notReporting is the status of a partition whose leader does not answer.
const notReporting = "not reporting"

// Watermark describes the records that some inputs have yet to write.
type Watermark struct {
	// Time is a lower bound for their timestamps, if each original source partition is in time order. Idle inputs do not
	// count. If all are idle, it is the greatest time that any of them has reached.
	Time    int64
	Quiet   time.Duration // for how long all inputs have been caught up and without records
	Stalled bool          // an input is behind, paused, failing or unreachable
	Holder  string        // the input that determines Time
	// Timer is the earliest one that fires without a further record. It bounds Time, and stream time on idle inputs.
	Timer Timer
	Clock Clock `json:",omitempty"` // of all inputs
}

// noInput is neutral in Tracker.merge.
var noInput = Watermark{Time: Unknown, Quiet: Forever}

// pipelineBit marks the id of a write pipeline. The other bits are the id of its topic.
const pipelineBit = 1 << 63

// PipelineID returns the id under which the write pipeline of a topic is upstream.
func PipelineID(topic uint64) uint64 { return topic | pipelineBit }

// PipelineTopic reverses PipelineID. It returns false for the id of a derivation.
func PipelineTopic(id uint64) (topic uint64, ok bool) { return id &^ pipelineBit, id&pipelineBit != 0 }

// Upstream is a derivation that writes to a topic, or a write pipeline that routes to it.
type Upstream struct {
	ID         uint64
	Name       string
	Topic      string   // its source
	Partitions int32    // of the source
	Feeders    []uint64 // derivations and pipelines that are configured to write to the source
	OneOfMany  bool     // the derivation has further sources
	Advances   bool     // its timers fire on a quiet source
	Auto       bool     // they do so only with BrokerClock
	Tail       uint64   // the step of the same derivation that reads its output; 0 for none

	own bool // that step is the tracker's
}

// Graph finds derivations and their progress.
type Graph interface {
	// Upstream returns false for a derivation that was deleted.
	Upstream(id uint64) (Upstream, bool)
	// Reports returns the current reports by source partition. It omits partitions whose leader does not answer.
	Reports(ctx context.Context, of Upstream) map[int32]Report
	// Origins describes the originals of the source partitions, if the source is a copy from a cluster that may report them.
	// It omits those that are not known.
	Origins(of Upstream, idleTimeout time.Duration) (_ map[int32]Origin, copied bool)
}

// Origin describes the writers of a partition. If a link copies it, they are those of its original, which has the same offsets.
type Origin struct {
	// Watermark holds from the offset End on. Without Fed, only producers write, and Quiet and Stalled describe their delays.
	Watermark
	End int64
	Fed bool
}

// Tracker computes watermarks for the source partitions of one derivation. Safe for concurrent use.
type Tracker struct {
	// AwaitsProducers keeps a topic from becoming idle as a whole, unless it has BrokerClock. Set it before the first call.
	AwaitsProducers bool

	graph   Graph
	self    uint64
	timeout time.Duration

	mu        sync.Mutex // guards upstreams; held while reports are requested, so that tasks share them
	upstreams map[uint64]*tracked
}

// tracked is what a tracker remembers of an upstream derivation.
type tracked struct {
	watermark    Watermark
	inputs       []Input
	began, ended time.Time // of the last request
	expired      bool      // the next request must not reuse the last one
	visiting     bool      // routes can form cycles
	barriers     map[int32]*barrier
	outages      outages
}

// NewTracker returns a tracker for the derivation with the id self. Inputs are idle once they are quiet for timeout.
func NewTracker(graph Graph, self uint64, timeout time.Duration) *Tracker {
	return &Tracker{graph: graph, self: self, timeout: timeout, upstreams: map[uint64]*tracked{}}
}

// Idle reports whether all inputs of a watermark are idle.
func (t *Tracker) Idle(w Watermark) bool { return w.Quiet >= t.timeout }

// Watermark returns the watermark of a source partition. Every record that it covers is in the partition when the call
// returns. The reports that it is based on are not older than asOf. declared are the feeders that the metadata names.
func (t *Tracker) Watermark(ctx context.Context, in Inflow, declared ...uint64) (w Watermark, asOf time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	asOf = time.Now()
	maps.DeleteFunc(t.upstreams, func(_ uint64, u *tracked) bool { return asOf.Sub(u.ended) > forgetAfter })
	feeders := slices.Concat(in.Feeders, declared)
	w = t.merge(t.feedersLocked(ctx, feeders, declared), producers(in, "the source"))
	for _, id := range feeders {
		if u := t.upstreams[id]; u != nil && u.began.Before(asOf) {
			asOf = u.began
		}
	}
	return w, asOf
}

// Expire makes the next watermark use new reports.
func (t *Tracker) Expire() {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, u := range t.upstreams {
		u.expired = true
	}
}

// Source describes the writers of a source partition. Their watermark has no bound if they are idle.
func (t *Tracker) Source(ctx context.Context, of Upstream, number int32, inflow func() Inflow) Origin {
	in := inflow()
	source := Origin{End: in.End, Fed: in.Fed || len(in.Feeders)+len(of.Feeders) > 0}
	if origins, copied := t.graph.Origins(of, t.timeout); copied {
		source = originOf(origins, number)
		source.End = max(source.End, in.End)
	} else if source.Fed {
		source.Watermark, _ = t.Watermark(ctx, in, of.Feeders...)
		source.End = inflow().End
	}
	if t.Idle(source.Watermark) && !source.Timer.Pending {
		source.Time = math.MaxInt64
	}
	return source
}

func originOf(origins map[int32]Origin, number int32) Origin {
	if origin, reported := origins[number]; reported {
		return origin
	}
	return Origin{Watermark: Watermark{Time: Unknown, Stalled: true}, Fed: true}
}

func producers(in Inflow, topic string) Watermark {
	w := Watermark{Time: in.Produced, Quiet: in.ProducedAgo, Holder: "producers of " + topic}
	if in.Fed && in.Produced != Unknown { // the lane cannot tell their records from derived ones
		w.Clock = ProducerClock
	}
	return w
}

func (t *Tracker) merge(a, b Watermark) Watermark {
	w := a
	if idleA, idleB := t.Idle(a), t.Idle(b); idleA && (!idleB || b.Time > a.Time) || !idleB && b.Time < a.Time {
		w = b
	}
	w.Quiet, w.Stalled, w.Timer = min(a.Quiet, b.Quiet), a.Stalled || b.Stalled, a.Timer.Earlier(b.Timer)
	w.Clock = max(a.Clock, b.Clock)
	return w.boundedBy(w.Timer)
}

// boundedBy keeps the watermark from passing a timer, whose outputs would otherwise be late.
func (w Watermark) boundedBy(timer Timer) Watermark {
	if timer.Pending && timer.At < w.Time {
		w.Time, w.Holder = timer.At, timer.Holder
	}
	return w
}

func (t *Tracker) feedersLocked(ctx context.Context, ids, declared []uint64) Watermark {
	w := noInput
	for _, id := range ids {
		w = t.merge(w, t.derivationLocked(ctx, id, slices.Contains(declared, id)))
	}
	return w
}

// derivationLocked returns the watermark of the outputs of a derivation.
func (t *Tracker) derivationLocked(ctx context.Context, id uint64, declared bool) Watermark {
	upstream, exists := t.graph.Upstream(id)
	if !exists || id == t.self {
		if delete(t.upstreams, id); !exists && declared { // the list is outdated, and may lack a successor
			return Watermark{Time: Unknown, Stalled: true, Holder: "a change of the flow"}
		}
		return noInput
	}
	upstream.own = upstream.Tail != 0 && upstream.Tail == t.self
	if u := t.trackLocked(ctx, upstream, reuseFor); !u.visiting {
		return u.watermark
	}
	return noInput
}

// trackLocked samples a derivation, unless that is under way or its last sample is younger than maxAge.
func (t *Tracker) trackLocked(ctx context.Context, of Upstream, maxAge time.Duration) *tracked {
	u := t.upstreams[of.ID]
	if u == nil {
		u = &tracked{barriers: map[int32]*barrier{}}
		t.upstreams[of.ID] = u
	}
	if !u.visiting && (u.expired || time.Since(u.ended) >= maxAge) {
		u.visiting, u.expired, u.began, u.inputs = true, false, time.Now(), u.inputs[:0]
		u.watermark = t.sampleLocked(ctx, of, u)
		u.visiting, u.ended = false, time.Now()
	}
	return u
}

func (t *Tracker) sampleLocked(ctx context.Context, of Upstream, u *tracked) Watermark {
	reports, feeders := t.graph.Reports(ctx, of), slices.Clone(of.Feeders)
	for _, r := range reports {
		feeders = append(feeders, r.Inflow.Feeders...)
	}
	slices.Sort(feeders)
	feeders = slices.Compact(feeders)
	fed := t.feedersLocked(ctx, feeders, of.Feeders)
	if len(feeders) > 0 {
		reports = t.graph.Reports(ctx, of) // again: each Inflow.End must include the records that fed covers
	}
	origins, copied := t.graph.Origins(of, t.timeout)
	w := noInput
	w.Clock = fed.Clock
	for number, r := range reports {
		w.Clock = max(w.Clock, r.Lane.Clock, producers(r.Inflow, of.Topic).Clock, origins[number].Clock)
	}
	of.Advances = of.Advances && (!of.Auto || w.Clock == BrokerClock)
	if t.AwaitsProducers && w.Clock != BrokerClock {
		u.outages.discount(reports, t.timeout/2, time.Now())
	}
	for number := range of.Partitions {
		r, known := reports[number]
		unsampled := slices.ContainsFunc(r.Inflow.Feeders, func(id uint64) bool { return !slices.Contains(feeders, id) })
		lane := Watermark{Time: Unknown, Stalled: true, Holder: laneName(of, number, notReporting)}
		var writers *Origin
		switch {
		case !known:
			r = Report{Partition: number, Lane: NewLane(), Stalled: notReporting}
		case unsampled:
		case copied:
			origin := originOf(origins, number)
			lane = t.copiedLane(of, r, origin, u.barrier(number))
			if origin.Fed {
				writers = &origin
			}
		case len(feeders) > 0 || r.Inflow.Fed:
			lane = t.fedLane(of, r, fed, u.barrier(number))
			writers = &Origin{Watermark: t.merge(fed, producers(r.Inflow, "topic "+of.Topic))}
		default:
			lane = ownLane(of, r)
		}
		if r.Bound > 0 {
			lane.Time = max(lane.Time, r.Bound)
		}
		u.inputs = append(u.inputs, t.input(of, r, lane, writers))
		timer := r.Timer
		timer.Holder = laneName(of, number, "pending timer")
		if lane = lane.boundedBy(timer); timer.Pending && of.Advances {
			lane.Timer = lane.Timer.Earlier(timer)
		}
		w = t.merge(w, lane)
	}
	return w
}

func laneName(of Upstream, number int32, status string) string {
	if status != "" {
		status = " (" + status + ")"
	}
	if of.own {
		return fmt.Sprintf("input %s, partition %d%s", of.Topic, number, status)
	}
	if of.OneOfMany {
		status = " of " + of.Topic + status
	}
	kind := "derivation"
	if _, ok := PipelineTopic(of.ID); ok {
		kind = "pipeline"
	}
	return fmt.Sprintf("%s %s, partition %d%s", kind, of.Name, number, status)
}

// ownLane returns the watermark of a partition whose source is in time order.
func ownLane(of Upstream, r Report) Watermark {
	w := Watermark{Time: r.Lane.Output, Stalled: r.Stalled != "", Holder: laneName(of, r.Partition, r.Stalled)}
	if !r.Buffering {
		w.Time = r.Lane.Reached()
	}
	if r.Next >= r.Inflow.End && !w.Stalled && (!r.Buffering || !of.Advances) {
		w.Quiet = r.Quiet
	}
	return w
}

// fedLane returns the watermark of a partition whose source is written by derivations with the watermark fed.
func (t *Tracker) fedLane(of Upstream, r Report, fed Watermark, b *barrier) Watermark {
	own := ownLane(of, r)
	in := t.merge(t.merge(fed, producers(r.Inflow, "topic "+of.Topic)), Watermark{Time: own.Time, Quiet: Forever})
	w := own
	w.Quiet, w.Stalled = min(own.Quiet, in.Quiet), own.Stalled || in.Stalled
	if !r.Lane.Shifted {
		w.Timer = in.Timer
	}
	if !own.Stalled && !t.Idle(in) {
		w.Holder = in.Holder
	}
	if r.Lane.Shifted || r.Buffering { // the input's time may not compare with the outputs' timestamps
		if in.Stalled {
			w.Time = b.passed
			return w
		}
		if w.Quiet = own.Quiet; own.Time < in.Time {
			in.Time, w.Holder = own.Time, own.Holder
		}
	}
	w.Time = b.pass(in.Time, r.Next, r.Inflow.End)
	return w
}

// copiedLane returns the watermark of a partition whose source is a copy of origin.
func (t *Tracker) copiedLane(of Upstream, r Report, origin Origin, b *barrier) Watermark {
	in := origin.Watermark
	in.Holder, in.Timer.Holder = laneName(of, r.Partition, "writers in the link's source"), laneName(of, r.Partition, "pending timer in the link's source")
	r.Inflow = Inflow{End: max(r.Inflow.End, origin.End), Produced: Unknown, ProducedAgo: Forever}
	if origin.Fed {
		return t.fedLane(of, r, in, b)
	}
	w := ownLane(of, r)
	if in.Stalled && !w.Stalled {
		w.Stalled, w.Holder = true, in.Holder
	}
	w.Quiet = min(w.Quiet, in.Quiet)
	return w
}

func (u *tracked) barrier(number int32) *barrier {
	if u.barriers[number] == nil {
		u.barriers[number] = &barrier{passed: Unknown}
	}
	return u.barriers[number]
}

// barrier carries the watermark of a source partition over to the outputs of the task that reads it.
type barrier struct {
	passed  int64 // holds for the outputs
	waiting bool
	pending int64 // will hold for them once the task has reached end
	end     int64
}

// pass takes a watermark that holds for the source from the offset end on, and the task's position. It returns the
// latest watermark that the task has passed.
func (b *barrier) pass(watermark, next, end int64) int64 {
	if b.waiting && next >= b.end {
		b.passed, b.waiting = b.pending, false
	}
	if next >= end {
		b.passed, b.waiting = watermark, false
	} else if !b.waiting {
		b.pending, b.end, b.waiting = watermark, end, true
	}
	return b.passed
}
