package derive

import (
	"context"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/wasmill/wasmill/core/internal/transforms/streamtime"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/partition"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// behindAfter is how long a task with lag may go without reaching the end of its source before it is reported as behind.
const behindAfter = time.Second

// linkBehindAfter is behindAfter for the link that fills the source. It exceeds the wait of a link's fetch.
const linkBehindAfter = 2 * time.Second

// delayedFor is how long writes are reported as delayed after the last delay. It bridges the retries of a producer.
const delayedFor = time.Second

// laneState is what a task knows about event time as of its position.
type laneState struct {
	streamtime.Lane
	lastRecord time.Time // when it last read a record, or resumed
	caughtUp   time.Time // when it last read up to the end of the source
}

// bulletin is the part of a task's report that other goroutines read.
type bulletin struct {
	mu     sync.Mutex // guards the fields below
	valid  bool
	report streamtime.Report
	lane   laneState
	// linkedAt is when a report last found the source linked. Producers need time to move after a promotion.
	linkedAt time.Time
}

// inflowSource is a Source that knows its writers, as *partition.Partition does.
type inflowSource interface{ Inflow() partition.Inflow }

func (t *task) inflow() streamtime.Inflow {
	source, ok := t.source.(inflowSource)
	if !ok {
		return streamtime.Inflow{End: t.source.Bounds().HighWatermark, Produced: streamtime.Unknown, ProducedAgo: streamtime.Forever}
	}
	return t.inflowOf(t.Loader.Image().Topic(t.meta.Topic), t.number, source.Inflow(), t.ticker.feeders(t.meta))
}

// inflowOf completes what a partition knows of its writers. declared are the feeders of topic, which may be nil.
func (o *Options) inflowOf(topic *metadata.Topic, number int32, known partition.Inflow, declared []uint64) streamtime.Inflow {
	in := streamtime.Inflow{
		End: known.End, Fed: known.Fed, Feeders: derivationsOf(known.Origins), Produced: streamtime.Unknown, ProducedAgo: streamtime.Forever,
	}
	if topic != nil && topic.Fed && topic.Link == nil { // until then, its original has the watermark
		in.Fed = true
	}
	if topic != nil && slices.ContainsFunc(declared, isPipeline) { // the partition takes routes for producers
		in.Produced, in.ProducedAgo = o.Flow.Lanes.Produced(topic.ID, number)
	} else if !known.ProducedAt.IsZero() {
		in.Produced, in.ProducedAgo = known.Produced, time.Since(known.ProducedAt)
	}
	if in.ProducedAgo != streamtime.Forever {
		in.ProducedAgo, _ = o.undelayed(topic, number, in.ProducedAgo)
	}
	return in
}

func isPipeline(id uint64) bool {
	_, ok := streamtime.PipelineTopic(id)
	return ok
}

// declaration is the result of graph.feeders for an image.
type declaration struct {
	image   *metadata.Image
	feeders []uint64
}

// feeders returns the writers of a step's source in the graph of the flow. Safe for concurrent use.
func (k *ticker) feeders(step *metadata.Derivation) []uint64 {
	d := k.declared.Load()
	if image := k.graph.options.Loader.Image(); d == nil || d.image != image {
		d = &declaration{image, k.graph.feeders(image, step)}
		k.declared.Store(d)
	}
	return d.feeders
}

// undelayed shortens a period without writes to the part in which the broker would have accepted them. stalled is set while
// it does not. topic may be nil.
func (o *Options) undelayed(topic *metadata.Topic, number int32, quiet time.Duration) (_ time.Duration, stalled string) {
	if topic == nil || o.Flow == nil || o.ManualTime {
		return quiet, ""
	}
	since := o.Flow.SinceDelay(topic.ID, number)
	if since < min(quiet, delayedFor) {
		stalled = "the broker delays its writes"
	}
	return min(quiet, since), stalled
}

// resumeLane reads the lane that was saved with the position.
func (t *task) resumeLane(ctx context.Context) error {
	lane := streamtime.NewLane()
	saved, found, err := t.source.Position(ctx, laneOriginOf(t.meta.ID, t.number))
	if err == nil && found {
		lane, err = streamtime.DecodeLane(saved.Plan)
	}
	if err != nil {
		return err
	}
	t.lane, t.ticker.unread = laneState{Lane: lane, lastRecord: time.Now()}, 0
	t.gate.lookahead.reset()
	return nil
}

// withLane returns the positions of an entry that saves the task's position.
func (t *task) withLane(position partition.Position) []partition.Position {
	if position.Next <= t.saved || t.saved < 0 {
		return []partition.Position{position}
	}
	lane := partition.OffsetPosition(laneOriginOf(t.meta.ID, t.number), position.Next)
	lane.Plan = t.lane.Encode()
	return []partition.Position{position, lane}
}

// observe adds the source records from index first up to end, and their outputs, to the stretch's lane.
func (s *stretch) observe(result *pipeline.Result, first, end int) {
	times := streamtime.NewTimes(s.reaches.Lane, s.through.TimeTraits(), s.future.present)
	times.Observe(s.source, result, first, end, s.ticks())
	if before := s.reaches.Clock; before != streamtime.ProducerClock && first < end && !s.ticks() {
		times.Clock = max(before, s.clockOf(times.Lane))
	}
	timeless := times.Timeless() && s.table == nil // such records would hold the watermark for ever
	if first < end && !s.ticks() && !timeless {
		s.reaches.lastRecord = time.Now()
	}
	s.reaches.Lane = times.Lane
}

// clockOf returns the Clock of the batch at hand. observed is the lane with its records.
func (s *stretch) clockOf(observed streamtime.Lane) streamtime.Clock {
	retimed := s.through.TimeTraits().SetsTimestamps || s.state == nil && observed.Shifted || s.state != nil && s.state.Retimed
	switch {
	case retimed || !s.Loader.Image().Upgraded():
		return streamtime.ProducerClock
	case s.appendTime:
		return streamtime.BrokerClock
	case observed.Clock == streamtime.ProducerClock && s.isFed(): // the results of windows lack record.BrokerTime
		return streamtime.NoClock
	}
	return observed.Clock
}

// isFed reports whether the writers of the source report its event time.
func (s *stretch) isFed() bool {
	if !s.fed {
		in, _ := s.writers()
		source := s.Loader.Image().Topic(s.meta.Topic)
		s.fed = in.Fed || source != nil && source.Fed
	}
	return s.fed
}

// publish makes the lane and the stream time as of the task's position available to report.
func (t *task) publish() {
	r := streamtime.Report{Partition: t.number, Next: t.next.Load(), Lane: t.lane.Lane, Bound: t.gate.lookahead.outputBound(t)}
	for _, stage := range t.stages() {
		if at := stage.Time(); at > 0 && (r.StreamTime == 0 || at < r.StreamTime) {
			r.StreamTime = at
		}
		if at := stage.NextTimer(); at != math.MaxInt64 {
			r.Timer = r.Timer.Earlier(streamtime.Timer{Pending: true, At: at})
			r.Buffering = (r.Lane.Shifted || r.Lane.Output == streamtime.Unknown) && !t.pipeline.TimeTraits().Forwards
			r.WaitingFor = t.ticker.waitingFor
		}
	}
	// Like Lane.Source, the report ignores a time in the future. A replaced version may still write earlier records.
	if at := t.pipeline.OutputBound(t.table); 0 < at && at <= t.present() && t.plan.Version == t.meta.Version {
		if r.Timer.Pending || at > r.Lane.Output { // after a change of grace, a result can precede older ones
			r.Lane.Output = at
		}
	}
	t.bulletin.mu.Lock()
	defer t.bulletin.mu.Unlock()
	t.bulletin.valid, t.bulletin.report, t.bulletin.lane = true, r, t.lane
}

// report returns false unless this broker leads the source and the task has resumed. Safe for concurrent use.
func (t *task) report() (streamtime.Report, bool) {
	t.bulletin.mu.Lock()
	valid, r, lane := t.bulletin.valid, t.bulletin.report, t.bulletin.lane
	t.bulletin.mu.Unlock()
	if !valid || !t.source.Leads() {
		return r, false
	}
	r.Quiet, r.Stalled = t.bulletin.quiet(t.Options, t.meta.Topic, t.number) // first, so that the inflow has what a link had copied by then
	if r.Inflow = t.inflow(); r.Next >= r.Inflow.End {                       // unread records may have been appended before the clock reached an output
		r.Lane = r.Lane.At(t.present())
	}
	switch {
	case t.meta.Paused:
		r.Stalled = "paused"
	case r.Next < r.Inflow.End && (t.backlog.unread.Load() || t.gate.lookahead.reading.Load()) && r.Next < t.source.DurableEnd():
		r.Stalled = checkingBacklog
	case t.failed.Load() != nil:
		r.Stalled = "failing"
	case r.Next < r.Inflow.End && time.Since(lane.caughtUp) > behindAfter:
		r.Stalled = streamtime.Behind
	}
	return r, true
}

// quiet returns for how long the source's origin is known to have had no new records, and why more may be on their way.
// Only a link that keeps up can tell a quiet origin from an outage, and producers need time to recover from one.
func (b *bulletin) quiet(o *Options, topic string, number int32) (_ time.Duration, stalled string) {
	image, now := o.Loader.Image(), time.Now()
	source, linked := o.linkedTopic(topic)
	b.mu.Lock()
	if linked {
		b.linkedAt = now
	}
	linkedAt, lastRecord := b.linkedAt, b.lane.lastRecord
	b.mu.Unlock()
	switch {
	case source != nil && source.Restoring != "":
		return 0, "its source is being restored"
	case !linked:
		return o.undelayed(source, number, min(now.Sub(lastRecord), now.Sub(linkedAt)))
	}
	since, until := o.Flow.LinkCurrent(source, number)
	if link := (metadata.Connectors{Image: image}).ByID(source.Link.ID); link != nil && link.Paused || now.Sub(until) > linkBehindAfter {
		return 0, "its link is paused, failing or behind"
	}
	return max(min(until.Sub(lastRecord), until.Sub(since)), 0), ""
}

// linkedTopic returns a topic, which is nil if it was deleted, and whether its event time depends on a link.
func (o *Options) linkedTopic(name string) (*metadata.Topic, bool) {
	source := o.Loader.Image().Topic(name)
	linked := source != nil && source.Link != nil && o.Flow != nil
	return source, linked
}
