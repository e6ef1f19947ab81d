package streamtime

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"time"
)

// reuseInputsFor is reuseFor for Tracker.Inputs, whose callers stand still until the result changes.
const reuseInputsFor = time.Millisecond

// Input is one source partition of a derivation's head.
type Input struct {
	Head      uint64
	Partition int32
	Next      int64 // as in Report
	Time      int64 // the event time that its task has reached
	Backlog   bool  // the task or the writers of the partition are behind
	// Task and Writers say how far each lets the watermark advance, however fast the task reads.
	Task, Writers Limit
}

// Limit is a time that a watermark cannot pass until its holder moves.
type Limit struct {
	Time   int64
	Holder string
}

var noLimit = Limit{Time: math.MaxInt64}

// Inputs describes the source partitions of some heads. It returns nil if one of them was deleted.
func (t *Tracker) Inputs(ctx context.Context, heads []uint64) (inputs []Input) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, id := range heads {
		of, exists := t.graph.Upstream(id)
		if !exists {
			return nil
		}
		inputs = append(inputs, t.trackLocked(ctx, of, reuseInputsFor).inputs...)
	}
	return inputs
}

// input describes a partition whose outputs have the watermark lane. writers is nil if only producers write it.
func (t *Tracker) input(of Upstream, r Report, lane Watermark, writers *Origin) Input {
	in := Input{
		Head: of.ID, Partition: r.Partition, Next: r.Next, Time: r.HeadTime(), Task: noLimit, Writers: noLimit,
		Backlog: r.Stalled == notReporting || r.Stalled != "" && r.Next < r.Inflow.End || writers != nil && writers.Stalled,
	}
	name := fmt.Sprintf("partition %d of %s", r.Partition, of.Topic)
	awaitsRecords := r.Stalled == "" && writers == nil && r.Quiet < t.timeout
	if awaitsRecords || r.Stalled != "" && r.Stalled != Behind {
		in.Task = Limit{in.Time, name}
	}
	switch {
	case writers == nil:
	case r.Inflow.End < writers.End:
		in.Writers = Limit{lane.Time, "the link to " + name}
	case r.Lane.Shifted && writers.Stalled: // their time says nothing about the new timestamps
		in.Writers = Limit{lane.Time, "a writer of " + name}
	case !t.Idle(writers.Watermark):
		in.Writers = Limit{writers.Time, cmp.Or(writers.Holder, "a writer of "+name)}
	}
	return in
}
