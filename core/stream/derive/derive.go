// Package derive runs derivations. Each takes the records of a topic through a pipeline into other topics, exactly once,
// with one task per source partition.
//
// A task derives one segment, a range of source records, at a time. Its loop is task.process:
//
//	read       task.read          fetches durable records
//	limit      task.limit         waits for the records that precede them elsewhere (package order)
//	transform  segment.transform  runs records and ticks through the stages, from an input to an output
//	write      segment.write      appends the results with the task's position (package commit)
//	tick       State.Tick         appends the watermark to the source (package eventtime)
//	           reruns.tick        appends the rows whose lookup tables have changed (package rows)
//	save       task.save          writes a checkpoint of the state, and saves the position
//
// A repartitioned derivation has heads, whose output is a shuffle topic, and a tail, whose input is that topic.
package derive

import (
	"context"
	"log/slog"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/storage/partition"
	"github.com/wasmill/wasmill/core/stream/derive/internal/commit"
	"github.com/wasmill/wasmill/core/stream/derive/internal/step"
	"github.com/wasmill/wasmill/core/stream/transform"
)

// The partitions and topics that a broker provides.
type (
	Destination = step.Destination
	Source      = step.Source
	Topics      = commit.Topics
)

// Options make a Manager. All are required but AtStart, Load, Guard, State, AnswerLogs, Flow, NoteStrays and ManualTime.
type Options struct {
	Topics Topics
	Loader *transform.Loader
	Budget *record.Budget // for batches that are unpacked
	Logger *slog.Logger
	// AtStart are the derivations that there were when the process started: it does not know what of them the last one
	// has begun.
	AtStart []*metadata.Derivation
	// Load replaces Loader.Load in Manager.Reconcile, so that its owner can load pipelines in the background.
	Load func(context.Context, transform.Spec) *transform.Pipeline
	// Guard returns the guard for the writes of a derivation in one state. Manager.Reconcile calls it.
	Guard func(*metadata.Derivation) partition.Guard
	// State lets derivations have stateful stages.
	State *StateOptions
	// AnswerLogs lets derivations read lookup tables.
	AnswerLogs AnswerLogs
	// Flow connects derivations to the other resources of a flow.
	Flow *FlowOptions
	// ManualTime stops the ticks of watermarks and idle timeouts. Manager.AdvanceTime appends them instead.
	ManualTime bool
	// OnSettled is called when Settled may have something new. It must not block.
	OnSettled func()
	// Halt proposes the pause of a derivation, so that it outlasts restarts and leaders.
	Halt func(context.Context, metadata.HaltDerivation) error
	// Skip proposes the resume of a derivation whose bad row has been corrected. Without it, the derivation stays paused.
	Skip func(context.Context, metadata.AlterDerivation) error
	// NoteStrays proposes the command. Without it, the source of a stateful derivation is not checked.
	NoteStrays func(context.Context, metadata.NoteStrays) error
	// Route begins the phase in which records are written to other topics, and returns how to end it.
	Route func(ctx context.Context) (context.Context, func(error))
	// Write appends outputs as by says, through the write pipelines of their topics, and calls done for each. It stops
	// at a deleted topic. After an error it has appended none. Without it, outputs are appended as they are.
	Write func(ctx context.Context, outputs []transform.Output, by partition.Append, done func(transform.Output, error)) error
}

// Spec is a derivation as the metadata has it, with what there is of its source on this broker.
type Spec struct {
	*metadata.Derivation
	Partitions int32 // of the source topic, wherever they are
	Sources    []SourceAt
}

// SourceAt is a partition of the source that this broker is to follow.
type SourceAt struct {
	Number int32
	Source Source
	Err    error // why it cannot be followed now; then Source is nil
}

// DerivationOf returns the id of the derivation whose position is kept under an origin; false if it is another's.
func DerivationOf(origin string) (id uint64, ok bool) { return step.DerivationOf(origin) }

// SavedOffset returns the offset at which a step of a derivation would resume in a replica of its source.
func SavedOffset(source *partition.Partition, number int32, id uint64) (next int64, found bool) {
	return partition.SavedOffset(source, step.Origin(id, number))
}

// Progress is how far a derivation has come in one partition of its source.
type Progress struct {
	Partition  int32
	NextOffset int64 // source offset that comes next
	Lag        int64 // records behind the source's high watermark
	Err        string
	// Led is whether this broker leads the partition: then what it says counts.
	Led bool
	// The partition may be in the middle of a segment by any version from First to Last.
	First, Last uint64
	// StreamTime and WaitingFor are as in api.DerivationProgress. Manager.AddStreamTimes sets them.
	StreamTime int64
	WaitingFor string
}
