package eventtime

import (
	"math"
	"slices"
	"sync"
	"time"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/stream/streamtime"
)

// Values of streamtime.Report.Stalled that other tasks act on.
const (
	Paused          = "paused"
	CheckingBacklog = "checking its backlog"
)

// behindAfter is how long a task with lag may go without reaching the end of its source before it is reported as behind.
const behindAfter = time.Second

// published is the part of a task's report that other goroutines read.
type published struct {
	mu      sync.Mutex // guards the fields below
	valid   bool
	report  streamtime.Report
	reached reached
	// linkedAt is when a report last found the source linked. Producers need time to move after a promotion.
	linkedAt time.Time
}

// Condition is what a report needs from the other parts of a task.
type Condition struct {
	Scanning bool // the task reads its backlog before it derives it
	Failing  bool
}

// Publish makes the event time as of the task's position available to Report. bound is the least timestamp of the records
// that the task has yet to read, or 0 if that is unknown.
func (s *State) Publish(bound int64) {
	r := streamtime.Report{Partition: s.Number, Next: s.commit.Next(), Lane: s.reached.Lane, Bound: s.outputBound(bound)}
	for _, stage := range s.Stages() {
		if at := stage.Time(); at > 0 && (r.StreamTime == 0 || at < r.StreamTime) {
			r.StreamTime = at
		}
		if hasTimer(stage) {
			r.Timer = r.Timer.Earlier(streamtime.Timer{Pending: true, At: stage.NextTimer()})
			r.Buffering = (r.Lane.Shifted || r.Lane.Output == streamtime.Unknown) && !s.Pipeline.TimeTraits().Forwards
			r.WaitingFor = s.ticker.waitingFor
		}
	}
	// Like Lane.Source, the report ignores a time in the future. A replaced version may still write earlier records.
	if at := s.Pipeline.OutputBound(s.table()); 0 < at && at <= s.graph.Present() && s.commit.Plan().Version == s.Meta.Version {
		if r.Timer.Pending || at > r.Lane.Output { // after a change of grace, a result can precede older ones
			r.Lane.Output = at
		}
	}
	p := &s.published
	p.mu.Lock()
	defer p.mu.Unlock()
	p.valid, p.report, p.reached = true, r, s.reached
}

// outputBound returns streamtime.Report.Bound.
func (s *State) outputBound(bound int64) int64 {
	switch {
	case bound == 0 || s.commit.Plan().Version != s.Meta.Version:
		return 0
	case !s.Stateful():
		return bound
	case s.reached.Output != streamtime.Unknown && !s.Retimes() && !slices.ContainsFunc(s.Stages(), hasTimer):
		return bound // the stages pass or drop each record
	}
	return max(min(bound, s.Pipeline.OutputBound(s.table())), 0)
}

// Report returns false unless this broker leads the source and the task has resumed. Safe for concurrent use.
func (s *State) Report(condition func() Condition) (streamtime.Report, bool) {
	p := &s.published
	p.mu.Lock()
	valid, r, caughtUp := p.valid, p.report, p.reached.caughtUp
	p.mu.Unlock()
	if !valid || !s.Source.Leads() {
		return r, false
	}
	r.Quiet, r.Stalled = s.quiet() // first, so that the inflow has what a link had copied by then
	r.Inflow = s.inflow()
	if r.Next >= r.Inflow.End { // unread records may have been appended before the clock reached an output
		r.Lane = r.Lane.At(s.graph.Present())
	}
	switch c := condition(); {
	case s.Meta.Paused:
		r.Stalled = Paused
	case r.Next < r.Inflow.End && c.Scanning && r.Next < s.Source.DurableEnd():
		r.Stalled = CheckingBacklog
	case c.Failing:
		r.Stalled = "failing"
	case r.Next < r.Inflow.End && time.Since(caughtUp) > behindAfter:
		r.Stalled = streamtime.Behind
	}
	if s.Backfills() { // the records of the source itself are still to come
		r.Inflow.End = math.MaxInt64
	}
	return r, true
}

// quiet returns for how long the source's origin is known to have had no new records, and why more may be on their way.
// Only a link that keeps up can tell a quiet origin from an outage, and producers need time to recover from one.
func (s *State) quiet() (_ time.Duration, stalled string) {
	image, now, p := s.Image(), time.Now(), &s.published
	source, linked := s.graph.linkedTopic(s.Meta.Topic)
	p.mu.Lock()
	if linked {
		p.linkedAt = now
	}
	linkedAt, lastRecord := p.linkedAt, p.reached.lastRecord
	p.mu.Unlock()
	switch {
	case source != nil && source.Restoring != "":
		return 0, "its source is being restored"
	case !linked:
		return s.graph.undelayed(source, s.Number, min(now.Sub(lastRecord), now.Sub(linkedAt)))
	}
	since, until := s.graph.Flow.LinkCurrent(source, s.Number)
	if link := (metadata.Connectors{Image: image}).ByID(source.Link.ID); link != nil && link.Paused || now.Sub(until) > linkBehindAfter {
		return 0, "its link is paused, failing or behind"
	}
	return max(min(until.Sub(lastRecord), until.Sub(since)), 0), ""
}
