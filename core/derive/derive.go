// Package derive keeps derivations going: each takes what is written to a topic through a pipeline into
// other topics, exactly once, with one task per partition of the source.
//
// Exactly once: what a stretch of the source becomes is written to each partition of the outputs in one
// entry, together with the position of the task: the source offset up to which that partition has
// everything. A stretch that is run again, after a crash or an error, leaves out for each partition the
// records below the position that the partition has. The source partition keeps a position too, from which
// a restart goes on: the saved position of the task. With it is saved what decides where records go, so that
// a repetition sends each where it went, although the derivation was replaced and topics grew: see plan.go.
//
// Flush modes may differ, and change. So records are derived only when no power loss takes them from the source any
// more, and a position is saved only when none takes what was derived before it: see durable.go.
package derive

import (
	"context"
	"log/slog"
	"time"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/partition"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/transform"
)

// Destination is a partition that records are derived into. It may be on another broker.
type Destination interface {
	// Position is how far an origin's records have been written there; false if none ever was.
	Position(ctx context.Context, origin string) (partition.Position, bool, error)
	// Claim is Position for a leader of the source that may have had others before it: what they send is not written any
	// more.
	Claim(ctx context.Context, f partition.Fence, origin string) (partition.Position, bool, error)
	// Append writes batches and positions in one entry, unless all positions are reached already.
	Append(ctx context.Context, a partition.Append) (partition.Appended, error)
	// Sync makes durable everything that was written before, whatever the topic's flush mode is.
	Sync(ctx context.Context) error
}

// Source is a partition that is followed. There is a replica of it on this broker: its task rests while another one leads.
type Source interface {
	Destination // for the saved position
	// ReplicatedPosition is Position as far as this broker's replica knows it.
	ReplicatedPosition(origin string) (partition.Position, bool)
	// Leads reports whether this broker leads it.
	Leads() bool
	// Fence is the leadership under which what is derived from it is written.
	Fence() (partition.Fence, error)
	// Name is topic/partition.
	Name() string
	// Bounds is where its readable records begin and end.
	Bounds() partition.Bounds
	// DurableEnd is the offset below which no power loss takes a record.
	DurableEnd() int64
	// FetchDurable appends batches below DurableEnd to dst, as partition.FetchDurable does.
	FetchDurable(dst []byte, offset int64, maxBytes int) (partition.Fetched, error)
	// OffsetForTime is the offset of the first record that is not older than at; the end when there is none.
	OffsetForTime(ctx context.Context, at time.Time) (int64, error)
	// Advanced is closed when there is something past offset, durable or not, or never will be.
	Advanced(offset int64) <-chan struct{}
}

// Topics finds the topics and partitions that records are derived into.
type Topics interface {
	transform.Topics
	// All are the topics that may be written to, in any order.
	All(yield func(transform.Topic) bool)
	// Followed reports whether some derivation reads a topic.
	Followed(name string) bool
	// Destination finds a partition of a topic that Topic has returned. Errors are those of the partition's
	// place, and UNKNOWN_TOPIC_OR_PARTITION when the topic was deleted meanwhile.
	Destination(t transform.Topic, number int32) (Destination, error)
}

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

// Progress is how far a derivation has come in one partition of its source.
type Progress struct {
	Partition  int32
	NextOffset int64 // source offset that comes next
	Lag        int64 // records behind the source's high watermark
	Err        string
	// Led is whether this broker leads the partition: then what it says counts.
	Led bool
	// The partition may be in the middle of a stretch by any version from First to Last.
	First, Last uint64
	// StreamTime and WaitingFor are as in api.DerivationProgress. Manager.AddStreamTimes sets them.
	StreamTime int64
	WaitingFor string
}
