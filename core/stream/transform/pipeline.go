// Package transform takes record batches through pipelines: it loads pipelines, sorts records into the
// partitions of a topic, runs batches through the stages and builds what comes of them. Where batches come
// from and how they are written is the callers' business: the broker's produce and fetch, and derivations.
package transform

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/guard/auth"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/stream/account"
	"github.com/wasmill/wasmill/core/stream/rollout"
	"github.com/wasmill/wasmill/core/stream/rows"
	"github.com/wasmill/wasmill/core/stream/streamtime"
	"github.com/wasmill/wasmill/wasm/abi"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// Pipeline is one version of a pipeline, compiled. Requests hold it while they use it, so that a request
// sees one version whole, and a replaced version is closed when its last request is done. A nil Pipeline
// stands for none and takes every call.
type Pipeline struct {
	version uint64
	run     *pipeline.Pipeline // nil beside a candidate if there are no stages
	rollout *rollout.Rollout   // of a candidate; nil without one
	err     error              // it could not be loaded: writes are refused rather than let through unchecked
	refs    atomic.Int64       // 1 for its owner, 1 for every request
	loader  *Loader            // that compiled it; may be nil
	output  string             // the topic of the records that it does not route

	tables       *bindings     // of the stages of run
	partitioning *Partitioning // nil outside a derivation
	rows         *rows.Step    // nil unless stages get rows

	encodesInput bool // see Spec.encodesInput
	sharesParse  bool // see compiled
	timeTraits   streamtime.Traits

	allWrites bool         // see metadata.Pipeline
	bypassed  atomic.Int64 // see NoteBypass
	ledger    account.Ledger

	stops       ViewStops
	views       *viewCache // nil unless this is a stored view
	sharedUntil time.Time  // results are cached until then; guarded by views.mu
}

// TimeTraits describes the timestamps that the pipeline writes.
func (p *Pipeline) TimeTraits() streamtime.Traits { return p.timeTraits }

// partBytes returns the size of the parts in which a produced batch passes the pipeline. Each part that changes is stored as a
// batch of its own, which would compress less well. A module's random bytes and fuel depend on the parts too, so they are small
// only for stages whose results depend on neither.
func (p *Pipeline) partBytes(codec record.Codec) int {
	if p != nil && p.sharesParse && p.rollout == nil && codec == record.CodecNone {
		return smallPartBytes
	}
	return partBytes
}

// newPipeline is a pipeline that its owner holds. run is nil when err says why there is none.
func newPipeline(version uint64, run *pipeline.Pipeline, err error) *Pipeline {
	p := &Pipeline{version: version, run: run, err: err}
	p.refs.Store(1)
	return p
}

// Acquire holds the pipeline until Release. It returns false when the pipeline was replaced and closed:
// then whoever owned it has a newer one, or none.
func (p *Pipeline) Acquire() bool {
	for {
		n := p.refs.Load()
		if n == 0 {
			return false
		}
		if p.refs.CompareAndSwap(n, n+1) {
			return true
		}
	}
}

// Release undoes an Acquire, or gives up the owner's hold. The last one closes the pipeline.
func (p *Pipeline) Release() {
	if p == nil || p.refs.Add(-1) > 0 {
		return
	}
	if p.rollout != nil {
		p.rollout.Close()
	}
	if p.run != nil {
		p.run.Close()
	}
}

// Err is why the pipeline could not be loaded; nil when it can be run.
func (p *Pipeline) Err() error {
	if p == nil {
		return nil
	}
	return p.err
}

// busyWait is how long a request is told to wait while a pipeline is busy.
const busyWait = 500 * time.Millisecond

// Busy returns OVERLOADED while a module of the pipeline fails on everything and enough requests wait for it. It is
// asked before the first batch of what is written, or answered, as a whole: see pipeline.Busy.
func (p *Pipeline) Busy() error {
	if p == nil {
		return nil
	}
	var err error
	if p.run != nil {
		err = p.run.Busy()
	}
	if err == nil && p.rollout != nil {
		err = p.rollout.Busy()
	}
	if err == nil {
		return nil
	}
	return errcode.New(errcode.Overloaded, "%w; retry in a moment, or replace the module", err).
		With("retry_after_ms", busyWait.Milliseconds())
}

// Rollout is that of the pipeline's candidate, to look at; nil without one.
func (p *Pipeline) Rollout() *rollout.Rollout {
	if p == nil {
		return nil
	}
	return p.rollout
}

// Failures are those of the stages that failed on records since this broker loaded the pipeline.
func (p *Pipeline) Failures() []pipeline.Failures {
	if p == nil || p.run == nil {
		return nil
	}
	return p.run.Failures()
}

// Stats are what the stages did since this broker loaded the pipeline.
func (p *Pipeline) Stats() []pipeline.Stats {
	if p == nil || p.run == nil {
		return nil
	}
	return p.run.Stats()
}

// Count adds records whose outcomes are final to the pipeline's account.
func (p *Pipeline) Count(t account.Tally) {
	if p != nil {
		p.ledger.Add(t)
	}
}

// Tally returns what was counted since this broker loaded the pipeline.
func (p *Pipeline) Tally() account.Tally {
	if p == nil {
		return account.Tally{}
	}
	return p.ledger.Tally()
}

// Ledger returns the source of Tally. That of a nil pipeline is empty.
func (p *Pipeline) Ledger() *account.Ledger {
	if p == nil {
		return new(account.Ledger)
	}
	return &p.ledger
}

// Version is the metadata's version of the pipeline; 0 for none.
func (p *Pipeline) Version() uint64 {
	if p == nil {
		return 0
	}
	return p.version
}

// deadLetterTopics are where stages send records that they fail on.
func (p *Pipeline) deadLetterTopics() (topics []string) {
	if p != nil && p.run != nil {
		topics = p.run.DeadLetterTopics()
	}
	if p != nil && p.rollout != nil {
		topics = append(topics, p.rollout.DeadLetterTopics()...)
	}
	return topics
}

// Run takes records through the stages. Its error is never a module's or a record's fault, and has a code that says
// so: the same request may succeed later. Routed records are in the order of their sources.
func (p *Pipeline) Run(ctx context.Context, in pipeline.Input, out *pipeline.Result) error {
	if in.Place == abi.PlaceWrite {
		in.Principal = auth.PrincipalOf(ctx)
	}
	serves := in.Place == abi.PlaceView && in.Trial == nil
	if serves {
		in.Waive = p.stops.waiver(&in)
	}
	ctx = metered(ctx)
	defer p.guard(ctx, &in).close()
	var err error
	switch {
	case p.rollout != nil:
		err = p.rollout.Run(ctx, in, out)
	case p.rows != nil:
		err = p.rows.Run(ctx, in, out)
	default:
		err = p.run.Run(ctx, in, out)
	}
	if err == nil && serves {
		if !out.OnlyFiltered() {
			p.run.FailExtras(out, extrasMessage, in.Waive)
		}
		p.stops.note(&in, out)
	}
	// Each stage routes from all records before the next stage runs, which would make the order depend on the batching.
	if err == nil && !slices.IsSortedFunc(out.Routed, bySource) {
		slices.SortStableFunc(out.Routed, bySource)
	}
	return runError(err)
}

// StageName is name@version of stage i, or empty when there is none.
func (p *Pipeline) StageName(i int) string {
	if p.rollout != nil {
		return p.rollout.StageName(i)
	}
	return p.run.StageName(i)
}

// Slot owns the version of a pipeline that is in force; it is empty at first. Safe for concurrent use,
// except that Replace and Clear must not be called concurrently with each other.
type Slot struct{ current atomic.Pointer[Pipeline] }

// Acquire holds the version in force until Release; nil when there is none.
func (s *Slot) Acquire() *Pipeline {
	for {
		p := s.current.Load()
		if p == nil || p.Acquire() {
			return p
		}
		// It was replaced between the two: the slot has its successor.
	}
}

// Current is the version in force, to look at and not to run; nil when there is none.
func (s *Slot) Current() *Pipeline { return s.current.Load() }

// Replace puts a version in force, whose owner the slot becomes, and gives up the one before.
// The new version inherits the unacknowledged discards.
func (s *Slot) Replace(p *Pipeline) {
	s.current.Load().Ledger().HandOver(p.Ledger(), time.Now())
	s.current.Swap(p).Release()
}

// Clear empties the slot.
func (s *Slot) Clear() { s.Replace(nil) }
