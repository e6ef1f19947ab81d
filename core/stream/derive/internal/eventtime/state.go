// Package eventtime follows the event time of a task, and advances its stream time.
//
// A Segment notes the timestamps that a task reads and writes. State saves them with the position, and publishes them as a
// report for the tasks downstream. Graph collects the reports of the tasks upstream, from which a streamtime.Tracker computes
// the watermark. State.Tick appends that watermark to the source, so that a repetition sees it at the same offset.
package eventtime

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/wasmill/wasmill/core/metadata"
	flowgraph "github.com/wasmill/wasmill/core/metadata/flow"
	"github.com/wasmill/wasmill/core/storage/partition"
	"github.com/wasmill/wasmill/core/stream/derive/internal/commit"
	"github.com/wasmill/wasmill/core/stream/derive/internal/step"
	"github.com/wasmill/wasmill/core/stream/flows"
	"github.com/wasmill/wasmill/core/stream/streamtime"
	"github.com/wasmill/wasmill/core/stream/transform"
	"github.com/wasmill/wasmill/wasm/state"
)

// Options configure a State. All are required.
type Options struct {
	Graph   *Graph
	Tracker *streamtime.Tracker // shared by the tasks of the step
	// Table returns the state of the stages, or nil if the task has none.
	Table func() *state.Table
	// BeforeTick precedes the append of a tick that is made for a source offset.
	BeforeTick func(ctx context.Context, offset int64) error
}

// State is the event time of one task. Only Report is safe for concurrent use.
type State struct {
	step.Partition
	commit     *commit.Writer
	graph      *Graph
	tracker    *streamtime.Tracker
	table      func() *state.Table
	beforeTick func(ctx context.Context, offset int64) error

	reached   reached // as of the task's position
	ticker    ticker
	published published
	declared  atomic.Pointer[declaration]
}

// reached is what a task knows about event time as of one offset.
type reached struct {
	streamtime.Lane
	lastRecord time.Time // when it last read a record, or resumed
	caughtUp   time.Time // when it last read up to the end of the source
}

// declaration is the result of Graph.feeders for an image.
type declaration struct {
	image   *metadata.Image
	feeders []uint64
}

// NewState returns the event time of the task that owns w.
func NewState(w *commit.Writer, o Options) *State {
	return &State{
		Partition: w.Partition, commit: w, graph: o.Graph, tracker: o.Tracker, table: o.Table, beforeTick: o.BeforeTick,
		ticker: ticker{advanced: time.Now()},
	}
}

// Graph returns Options.Graph.
func (s *State) Graph() *Graph { return s.graph }

// Tracker returns the tracker of the task's watermark.
func (s *State) Tracker() *streamtime.Tracker { return s.tracker }

// Reached returns the event time as of the task's position.
func (s *State) Reached() streamtime.Lane { return s.reached.Lane }

// Restore sets Reached from its encoded form in a checkpoint.
func (s *State) Restore(encoded string) (err error) {
	s.reached.Lane, err = streamtime.DecodeLane(encoded)
	return err
}

// Resume reads the event time that was saved with the position.
func (s *State) Resume(ctx context.Context) error {
	lane := streamtime.NewLane()
	saved, found, err := s.Source.Position(ctx, step.TimeOrigin(s.Meta.ID, s.Number))
	if err == nil && found {
		lane, err = streamtime.DecodeLane(saved.Plan)
	}
	if err != nil {
		return err
	}
	s.reached, s.ticker.unread = reached{Lane: lane, lastRecord: time.Now()}, 0
	return nil
}

// Position returns the position under which the source stores Reached.
func (s *State) Position() partition.Position {
	position := partition.OffsetPosition(step.TimeOrigin(s.Meta.ID, s.Number), s.commit.Next())
	position.Plan = s.reached.Encode()
	return position
}

// ForgetOutputs follows the move of a head's stateful stages to the tail. The timestamps of their outputs say nothing about
// the records that the head writes from now on.
func (s *State) ForgetOutputs() {
	if s.reached.Shifted && len(s.Meta.Stages) > 0 { // its own stages may have changed them
		s.reached.Source = streamtime.Unknown
	}
	s.reached.Output, s.reached.Shifted = streamtime.Unknown, false
}

// NoteCaughtUp notes that the task has read up to the end of its source.
func (s *State) NoteCaughtUp() { s.reached.caughtUp = time.Now() }

// Retimes reports whether the pipeline is known to set timestamps.
func (s *State) Retimes() bool { return s.Pipeline.TimeTraits().SetsTimestamps || s.reached.Shifted }

// Stages returns the state of the stateful stages.
func (s *State) Stages() (stages []*state.Stage) {
	if table := s.table(); table != nil && s.Stateful() {
		for _, name := range s.Pipeline.StateNames() {
			stages = append(stages, table.Stage(name))
		}
	}
	return stages
}

// ReachesStreamTime reports whether the derivation, or one downstream, may use stream time.
func (s *State) ReachesStreamTime(ctx context.Context) bool {
	image := s.Image()
	placement := transform.Placement{Loader: s.Loader, Image: image, Graph: flows.Of(image)}
	return placement.ReachesStreamTime(ctx, flowgraph.Derivation.Named(s.Meta.Name))
}

// Writers describes the writers of the source partition, with their watermark.
func (s *State) Writers(ctx context.Context) streamtime.Origin {
	of, exists := s.graph.Upstream(s.Meta.ID)
	if !exists {
		return streamtime.Origin{Watermark: streamtime.Watermark{Time: streamtime.Unknown}, Fed: true}
	}
	return s.tracker.Source(ctx, of, s.Number, s.inflow)
}

// inflowSource is a step.Source that knows its writers, as *partition.Partition does.
type inflowSource interface{ Inflow() partition.Inflow }

// inflow returns what the source partition knows of its writers. Safe for concurrent use.
func (s *State) inflow() streamtime.Inflow {
	source, ok := s.Source.(inflowSource)
	if !ok {
		return streamtime.Inflow{End: s.Source.Bounds().HighWatermark, Produced: streamtime.Unknown, ProducedAgo: streamtime.Forever}
	}
	return s.graph.inflowOf(s.SourceTopic(), s.Number, source.Inflow(), s.feeders())
}

// declaredInflow returns inflow, and the derivations and pipelines that are configured to write to the source.
func (s *State) declaredInflow() (in streamtime.Inflow, declared []uint64) {
	in, declared = s.inflow(), s.feeders()
	in.Fed = in.Fed || len(declared) > 0
	return in, declared
}

// feeders returns the writers of the source in the graph of the flow. Safe for concurrent use.
func (s *State) feeders() []uint64 {
	d := s.declared.Load()
	if image := s.Image(); d == nil || d.image != image {
		d = &declaration{image, s.graph.feeders(image, s.Meta)}
		s.declared.Store(d)
	}
	return d.feeders
}
