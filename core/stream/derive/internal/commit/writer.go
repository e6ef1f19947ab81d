// Package commit writes the results of a source partition exactly once.
//
// The results of a segment go to each output partition in one entry, together with the task's position: the source offset
// up to which that partition has all results. A segment that is repeated after a crash or an error skips, for each
// partition, the records below that position. The source partition stores the saved position, at which a task resumes, and
// the plan, which makes a repetition send each record to the same partition.
//
// Flush modes may differ and change. A position is therefore saved only when the results before it survive a power loss.
//
// A task calls Writer.Load and Writer.Resume, then Writer.NewSegment and Segment.Write for each segment, and from time to
// time Writer.SyncOutputs and Writer.Save.
package commit

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/wasmill/wasmill/core/storage/partition"
	"github.com/wasmill/wasmill/core/stream/derive/internal/step"
	"github.com/wasmill/wasmill/core/stream/transform"
)

// Topics finds the topics and partitions that records are derived into.
type Topics interface {
	transform.Topics
	// All yields the topics that may be written to, in any order.
	All(yield func(transform.Topic) bool)
	// Followed reports whether some derivation reads a topic.
	Followed(name string) bool
	// Destination finds a partition of a topic that Topic has returned. It fails if the partition cannot be located, and
	// with UNKNOWN_TOPIC_OR_PARTITION if the topic was deleted meanwhile.
	Destination(t transform.Topic, number int32) (step.Destination, error)
}

// Options configure a Writer. Only Write may be nil.
type Options struct {
	Topics   Topics
	Versions *Versions
	// PlanOf removes the prefix that the caller of Writer.Save has stored before a plan.
	PlanOf func(stored string) (plan string, err error)

	// The following fields are those of derive.Options.
	OnSettled func()
	Route     func(ctx context.Context) (context.Context, func(error))
	Write     func(ctx context.Context, outputs []transform.Output, by partition.Append, done func(transform.Output, error)) error
}

// Writer owns the position, the plan and the fence of one task. Only Next, Stored and Versions are safe for concurrent use.
type Writer struct {
	step.Partition
	options Options

	next    atomic.Int64 // the source offset of the next segment
	stored  atomic.Int64 // saved, for other goroutines
	saved   int64        // the saved position; -1 for none
	savedAt time.Time
	resumed bool // next and saved are the task's own
	fence   partition.Fence

	plan     transform.Plan      // the active one
	encoded  string              // the plan that is saved with the position
	targets  []transform.Topic   // the plan's topics, with its partition counts, except those that are deleted
	replaced *transform.Pipeline // of the plan's version, if that is not the task's; nil until it is needed

	until      int64            // the source offset up to which results may be written in part; see plan.go
	found      []outputPosition // from which until was computed
	unverified error            // why until may be too small, or nil

	unsynced unsynced
	refused  bool // Options.Write has appended nothing of the last segment
}

// NewWriter returns a writer that has yet to resume.
func NewWriter(p step.Partition, o Options) *Writer { return &Writer{Partition: p, options: o} }

// Next returns the source offset of the next segment.
func (w *Writer) Next() int64 { return w.next.Load() }

// Advance sets Next. The outputs must have the results of all earlier records, unless the writer has not resumed.
func (w *Writer) Advance(next int64) { w.next.Store(next) }

// Saved returns the saved position, or -1 if there is none.
func (w *Writer) Saved() int64 { return w.saved }

// SavedAt returns the time of the last Save.
func (w *Writer) SavedAt() time.Time { return w.savedAt }

// Stored is Saved for other goroutines. It is 0 until the position is known.
func (w *Writer) Stored() int64 { return w.stored.Load() }

// Versions returns Options.Versions.
func (w *Writer) Versions() *Versions { return w.options.Versions }

// Resumed reports whether the position may be saved.
func (w *Writer) Resumed() bool { return w.resumed }

// SetResumed sets Resumed. The caller clears it while the data that is saved with the position does not match Next.
func (w *Writer) SetResumed(resumed bool) { w.resumed = resumed }

// Repeating reports whether the outputs may have a part of the next segment's results.
func (w *Writer) Repeating() bool { return w.Next() < w.until }

// RepeatsUntil returns the source offset at which Repeating ends.
func (w *Writer) RepeatsUntil() int64 { return w.until }

// Unverified returns an error if an output has not told its position, so that Repeating may be wrongly false.
func (w *Writer) Unverified() error { return w.unverified }

// Refused reports whether the last segment was refused as a whole.
func (w *Writer) Refused() bool { return w.refused }

// Fence returns the leadership under which the task writes.
func (w *Writer) Fence() partition.Fence { return w.fence }

// Fenced returns an append of data and a position, under the task's fence and guard.
func (w *Writer) Fenced(data []byte, position partition.Position) partition.Append {
	return partition.Append{Data: data, Positions: []partition.Position{position}, Fence: w.fence, Guard: w.Guard}
}

// Load takes the fence of the source's leader and reads the saved position. It clears Resumed.
func (w *Writer) Load(ctx context.Context) (saved partition.Position, found bool, err error) {
	if w.fence, err = w.Source.Fence(); err == nil {
		saved, found, err = w.Source.Position(ctx, w.Origin)
	}
	if err == nil {
		w.resumed = false
	}
	return saved, found, err
}

// Start follows a Load that has found no position. The caller must then save a plan and set Resumed.
func (w *Writer) Start(begin int64) {
	w.unsynced = unsynced{}
	w.saved, w.encoded, w.until, w.unverified = -1, "", begin, nil
	w.next.Store(begin)
}

// Resume follows a Load that has found a position. It fences earlier leaders at all outputs, and finds the records that
// must be repeated. plan is the result of DecodePlan, and next is the offset of the state, or else the saved position.
func (w *Writer) Resume(ctx context.Context, saved partition.Position, plan transform.Plan, next int64) {
	w.unsynced = unsynced{} // the records after the saved position are derived or found again
	w.saved, w.resumed = saved.Next, true
	w.stored.Store(saved.Next)
	w.next.Store(next)
	w.follow(plan, saved.Plan)
	w.claimOutputs(ctx)
}

// CheckOwnership returns an error unless this broker leads the source and the saved position is this task's. Another
// leader may have advanced meanwhile, with another version.
func (w *Writer) CheckOwnership(ctx context.Context) error {
	saved, _, err := w.Source.Position(ctx, w.Origin)
	if err == nil {
		saved.Plan, err = w.options.PlanOf(saved.Plan)
	}
	if err != nil {
		return fmt.Errorf("read the saved position: %w", err)
	}
	if saved.Next != w.saved || saved.Plan != w.encoded {
		return fmt.Errorf("the saved position is %d, this task saved %d: another task has advanced; resuming there", saved.Next, w.saved)
	}
	return nil
}

// Save writes Next and a plan for the following records into the source partition, in one entry with further positions.
// prefix is stored before the plan. SyncOutputs must precede it, and Activate must follow. While the writer is repeating,
// the plan must be the active one.
func (w *Writer) Save(ctx context.Context, plan transform.Plan, prefix string, further ...partition.Position) error {
	next := w.Next()
	w.options.Versions.Include(plan.Version)
	position := partition.OffsetPosition(w.Origin, next)
	position.Plan = prefix + plan.Encode()
	if _, err := w.Source.Append(ctx, partition.Append{Positions: append([]partition.Position{position}, further...)}); err != nil {
		return fmt.Errorf("save the position: %w", err)
	}
	w.saved, w.savedAt = next, time.Now()
	w.stored.Store(next)
	return nil
}

// Release frees the pipeline of a replaced version.
func (w *Writer) Release() {
	w.replaced.Release()
	w.replaced = nil
}
