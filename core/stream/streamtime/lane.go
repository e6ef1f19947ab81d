package streamtime

import (
	"encoding/binary"
	"fmt"
	"math"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/wasm/pipeline"
	"github.com/wasmill/wasmill/wasm/state"
)

// maxTimestamp is the end of the year 9999.
const maxTimestamp = 253_402_300_799_999

// Lane is the event time that a derivation or write pipeline has reached in one source partition. Times are in ms since 1970.
type Lane struct {
	Source  int64 // greatest timestamp read, except those in the future: a stage may exist to drop them
	Output  int64 // greatest timestamp written, except those in the future
	Shifted bool  // an output had another timestamp than its source record, so Source says nothing about later outputs
	// Clock is that of the records that producers wrote, or ProducerClock if a stage has changed a timestamp.
	Clock Clock

	future state.Future // what Output omits; it is not stored
}

// At returns the lane with the outputs that are no longer in the future.
func (l Lane) At(present int64) Lane {
	if at := l.future.Take(present); at > l.Output {
		l.Output = at
	}
	return l
}

// NewLane returns the lane of a partition from which nothing was read.
func NewLane() Lane { return Lane{Source: Unknown, Output: Unknown} }

const (
	laneBytes = 2*8 + 1

	// A lane that has read records and has neither clock flag has ProducerClock. Both need format version 21.
	flagShifted     = 1
	flagBrokerClock = 2
	flagNoClock     = 4
)

// Encode returns the stored form.
func (l Lane) Encode() string {
	b := binary.BigEndian.AppendUint64(make([]byte, 0, laneBytes), uint64(l.Source))
	flags := flag(l.Shifted, flagShifted) | flag(l.Clock == BrokerClock, flagBrokerClock) | flag(l.Clock == NoClock && l.Source != Unknown, flagNoClock)
	return string(append(binary.BigEndian.AppendUint64(b, uint64(l.Output)), flags))
}

// DecodeLane reads the result of Lane.Encode.
func DecodeLane(stored string) (Lane, error) {
	b := []byte(stored)
	if len(b) != laneBytes {
		return Lane{}, fmt.Errorf("%w: a lane of %d bytes", ErrFormat, len(b))
	}
	flags := b[laneBytes-1]
	l := Lane{Source: int64(binary.BigEndian.Uint64(b)), Output: int64(binary.BigEndian.Uint64(b[8:])), Shifted: flags&flagShifted != 0}
	if flags&flagBrokerClock != 0 {
		l.Clock = BrokerClock
	} else if flags&flagNoClock == 0 && l.Source != Unknown {
		l.Clock = ProducerClock
	}
	return l, nil
}

// Reached returns the time before which a source in time order has no further outputs, apart from those of timers.
func (l Lane) Reached() int64 {
	if l.Shifted {
		return l.Output
	}
	return max(l.Source, l.Output)
}

// Merge returns the lane that has the records of both.
func (l Lane) Merge(other Lane) Lane {
	return Lane{
		Source: max(l.Source, other.Source), Output: max(l.Output, other.Output), Shifted: l.Shifted || other.Shifted,
		Clock: max(l.Clock, other.Clock), future: l.future.Merge(other.future),
	}
}

// Traits say what is known of the timestamps that a pipeline writes.
type Traits struct {
	// SetsTimestamps means that a stage replaces them. The time of the input then says nothing about later outputs, even
	// before the first of them.
	SetsTimestamps bool
	// Joins means that the derivation has a join. It rejects timestamps beyond the year 9999, so they must not advance its watermark.
	Joins bool
	// Forwards means that no output is older than its source record or its timer, so the watermark of the source holds for it.
	Forwards bool
	// UsesArrival means that a stage needs to know when each batch was appended.
	UsesArrival bool
}

// Times describes the timestamps of some records and their outputs.
type Times struct {
	Lane
	Least int64

	traits    Traits
	present   int64
	hasOutput bool
}

// NewTimes returns the times of no record, which continue a lane.
func NewTimes(from Lane, traits Traits, present int64) Times {
	from.Shifted = (from.Shifted || traits.SetsTimestamps) && !traits.Forwards
	return Times{Lane: from.At(present), Least: math.MaxInt64, traits: traits, present: present}
}

// Timeless reports whether the time of the records is unknown, because timestamps are set and a stage has dropped them all.
func (t *Times) Timeless() bool { return t.traits.SetsTimestamps && !t.hasOutput }

// Observe adds the source records from index first up to end, and their outputs. With ticks, the source is a tick.
func (t *Times) Observe(source []record.Record, result *pipeline.Result, first, end int, ticks bool) {
	if !ticks && first < end {
		t.Clock = max(t.Clock, clockOf(source[first:end]))
		for i := first; i < end; i++ {
			if at := source[i].Timestamp; at <= t.present {
				t.Source, t.Least = max(t.Source, at), min(t.Least, at)
			}
		}
	}
	add := func(e *pipeline.Emitted) {
		if first <= e.Source && e.Source < end && (!t.traits.Joins || e.Timestamp <= maxTimestamp) {
			if e.Timestamp > t.present {
				t.future.Note(e.Timestamp)
			} else {
				t.Output = max(t.Output, e.Timestamp)
			}
			t.Least, t.hasOutput = min(t.Least, e.Timestamp), true
			t.Shifted = t.Shifted || !t.traits.Forwards && (ticks || e.Timestamp != source[e.Source].Timestamp)
		}
	}
	for i := range result.Own {
		add(&result.Own[i])
	}
	for i := range result.Routed {
		if e := &result.Routed[i]; result.Brief() || result.Verdicts[e.Source].Message == "" { // a dead letter's timestamp may be its fault
			add(e)
		}
	}
}
