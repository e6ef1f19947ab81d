// Package step describes the work of one task: one step of a derivation, in one partition of its source. The parts of a
// task share this description.
package step

import (
	"context"
	"sync"
	"time"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/storage/partition"
	"github.com/wasmill/wasmill/core/stream/transform"
	"github.com/wasmill/wasmill/wasm/abi"
)

// SegmentBytes is the maximum size of a segment, which is the range of source records that a task derives at a time.
const SegmentBytes = 1 << 20

// Destination is a partition that records are derived into. It may be on another broker.
type Destination interface {
	// Position returns how far an origin's records have been written; false if none ever was.
	Position(ctx context.Context, origin string) (partition.Position, bool, error)
	// Claim is Position for a new leader of the source. It also fences the writes of earlier leaders.
	Claim(ctx context.Context, f partition.Fence, origin string) (partition.Position, bool, error)
	// Append writes batches and positions in one entry, unless all positions are reached already.
	Append(ctx context.Context, a partition.Append) (partition.Appended, error)
	// Sync makes all earlier writes durable, whatever the topic's flush mode is.
	Sync(ctx context.Context) error
}

// Source is this broker's replica of a source partition. Its task rests while another broker leads.
type Source interface {
	Destination // for the saved position
	// ReplicatedPosition is Position as far as this broker's replica knows it.
	ReplicatedPosition(origin string) (partition.Position, bool)
	// Leads reports whether this broker leads the partition.
	Leads() bool
	// Fence returns the leadership under which derived records are written.
	Fence() (partition.Fence, error)
	// Name returns topic/partition.
	Name() string
	// Bounds returns where the readable records begin and end.
	Bounds() partition.Bounds
	// DurableEnd returns the offset below which all records survive a power loss.
	DurableEnd() int64
	// FetchDurable appends batches below DurableEnd to dst, as partition.FetchDurable does.
	FetchDurable(dst []byte, offset int64, maxBytes int) (partition.Fetched, error)
	// OffsetForTime returns the offset of the first record that is not older than at; the end if there is none.
	OffsetForTime(ctx context.Context, at time.Time) (int64, error)
	// Advanced is closed when there is a record from offset on, durable or not, or never will be.
	Advanced(offset int64) <-chan struct{}
}

// Partition is one source partition of one version of a step. It does not change while its task runs.
type Partition struct {
	Meta     *metadata.Derivation
	Number   int32
	Source   Source
	Origin   string              // the result of the function Origin
	Pipeline *transform.Pipeline // of Meta.Version
	Loader   *transform.Loader
	Guard    partition.Guard // of the task's writes; may be nil
}

// Image returns the current metadata.
func (p *Partition) Image() *metadata.Image { return p.Loader.Image() }

// SourceTopic returns the current metadata of the source, or nil if it was deleted.
func (p *Partition) SourceTopic() *metadata.Topic { return p.Image().Topic(p.Meta.Topic) }

// Stateful reports whether a stage keeps state with a stream time. The state of a derivation on rows has none.
func (p *Partition) Stateful() bool { return len(p.Pipeline.StateNames()) > 0 && !p.Meta.OnRows() }

// Backfills reports whether the source is a stand-in; see metadata.Backfill.
func (p *Partition) Backfills() bool { return p.Meta.Backfills() && !p.Meta.IsTail() }

// Ticks reports whether the task advances stream time by itself. The watermark of a source does not hold for its stand-in.
func (p *Partition) Ticks() bool { return !p.Meta.Aligns() && !p.Meta.Backfills() }

// PipelineSpec describes the current or a replaced version of a step.
func PipelineSpec(step *metadata.Derivation, version uint64) transform.Spec {
	d := step.Declared()
	spec := transform.Spec{
		Name: d.Name, Version: version, Place: abi.PlaceDerivation, Topic: InputTopic(step, Input(step)), Output: d.Output,
		Stages: d.Stages, Shuffle: d.Shuffle, Tail: step.IsTail(), Inputs: d.Inputs, PassesTime: d.PassesTime, DerivationID: d.ID,
		Rows: d.OnRows(),
	}
	if d.Rows != nil {
		spec.RowMembers = d.Rows.Members
	}
	if r := d.RetiredVersion(version); r != nil {
		spec.Stages, spec.Shuffle = r.Stages, r.Shuffle
	}
	return spec
}

// Input returns the index of the input that a head reads. It is 0 for any other step.
func Input(step *metadata.Derivation) int {
	if step.Step == nil {
		return 0
	}
	return step.Step.Input
}

// InputTopic returns the topic of a derivation's input, given any of its steps.
func InputTopic(step *metadata.Derivation, input int) string {
	d := step.Declared()
	if d.Backfill != nil {
		return d.Backfill.Topic
	}
	if len(d.Inputs) == 0 {
		return d.Topic
	}
	return d.Inputs[input].Topic
}

// maxPooledBytes is the capacity of the largest buffer that is reused.
const maxPooledBytes = 8 << 20

// buffers are shared, because there may be many tasks, of which few are busy.
var buffers = sync.Pool{New: func() any { return new([]byte) }}

// GetBuffer returns a buffer for a fetch.
func GetBuffer() *[]byte { return buffers.Get().(*[]byte) }

// PutBuffer releases the result of GetBuffer.
func PutBuffer(buf *[]byte) {
	if cap(*buf) <= maxPooledBytes {
		buffers.Put(buf)
	}
}
