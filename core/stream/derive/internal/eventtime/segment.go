package eventtime

import (
	"slices"
	"time"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/stream/streamtime"
	"github.com/wasmill/wasmill/core/stream/transform"
	"github.com/wasmill/wasmill/wasm/pipeline"
	"github.com/wasmill/wasmill/wasm/state"
)

// Segment notes the timestamps of one attempt at a range of source records.
//
// A timestamp is in the future if it was so when its record was appended. A comparison with the clock would give other
// results after a pause or in a replay.
type Segment struct {
	state   *State
	traits  streamtime.Traits
	reached reached // after the records that it has observed

	// present is streamtime.Present as of the batch at hand, or of an earlier batch of the segment. It is 0 before the first.
	present    int64
	future     bool // see ReachedFuture
	appendTime bool // the batch at hand has LogAppendTime
	fed        bool // see isFed
}

// datedSource is a step.Source that knows when its records were appended, as *partition.Partition does.
type datedSource interface {
	AppendedAt(offset int64) (time.Time, error)
}

// NewSegment begins a segment at the task's position, for the results of a pipeline.
func (s *State) NewSegment(through *transform.Pipeline) Segment {
	return Segment{state: s, traits: through.TimeTraits(), reached: s.reached}
}

// Commit makes the segment's event time that of the task. It follows the write of the results.
func (s *Segment) Commit() { s.state.reached = s.reached }

// ReachedFuture reports whether a record has moved stream time into the future, which would make punctual records late.
func (s *Segment) ReachedFuture() bool { return s.future }

// BeforeBatch precedes the run of a batch.
func (s *Segment) BeforeBatch(batch record.Batch) {
	s.appendTime = batch.IsLogAppendTime()
	if s.present == 0 || batch.MaxTimestamp() > s.present || s.traits.UsesArrival {
		s.date(batch)
	}
}

// AfterBatch follows the run of a batch. A stage may have set other timestamps than those of the batch.
func (s *Segment) AfterBatch(batch record.Batch) {
	ahead := func(stage *state.Stage) bool { return stage.Time() > s.present }
	if stages := s.state.Stages(); !s.future && slices.ContainsFunc(stages, ahead) {
		s.date(batch)
		s.future = slices.ContainsFunc(stages, ahead)
	}
}

func (s *Segment) date(batch record.Batch) {
	graph := s.state.graph
	s.present = graph.Present()
	if source, dated := s.state.Source.(datedSource); dated && !graph.Manual {
		if at, err := source.AppendedAt(batch.BaseOffset()); err == nil && !at.IsZero() {
			s.present = streamtime.PresentAt(at)
		}
	}
	if table := s.state.table(); table != nil {
		table.Present = s.present
	}
}

// Observe adds the source records from index first up to end, and their outputs. run is nil if the task keeps no state.
func (s *Segment) Observe(source []record.Record, result *pipeline.Result, first, end int, run *pipeline.State) {
	ticks := run != nil && run.Tick != nil
	hasRecords := first < end && !ticks
	times := streamtime.NewTimes(s.reached.Lane, s.traits, s.present)
	times.Observe(source, result, first, end, ticks)
	if before := s.reached.Clock; before != streamtime.ProducerClock && hasRecords {
		times.Clock = max(before, s.clockOf(times.Lane, run))
	}
	timeless := times.Timeless() && run == nil // such records would hold the watermark for ever
	if hasRecords && !timeless {
		s.reached.lastRecord = time.Now()
	}
	s.reached.Lane = times.Lane
}

// clockOf returns the Clock of the batch at hand. observed includes its records.
func (s *Segment) clockOf(observed streamtime.Lane, run *pipeline.State) streamtime.Clock {
	retimed := s.traits.SetsTimestamps || run == nil && observed.Shifted || run != nil && run.Retimed
	switch {
	case retimed || !s.state.Image().Upgraded():
		return streamtime.ProducerClock
	case s.appendTime:
		return streamtime.BrokerClock
	case observed.Clock == streamtime.ProducerClock && s.isFed(): // the results of windows lack record.BrokerTime
		return streamtime.NoClock
	}
	return observed.Clock
}

// isFed reports whether the writers of the source report its event time.
func (s *Segment) isFed() bool {
	if !s.fed {
		in, _ := s.state.declaredInflow()
		source := s.state.SourceTopic()
		s.fed = in.Fed || source != nil && source.Fed
	}
	return s.fed
}
