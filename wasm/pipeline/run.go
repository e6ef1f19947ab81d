package pipeline

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/wasm/abi"
	"github.com/wasmill/wasmill/wasm/engine"
)

const (
	maxCallBytes = 512 << 10 // input of one call; a single record may be larger
	maxRunBytes  = 64 << 20  // new bytes of one run
	noOffset     = -1        // OffsetDelta of a record that has no place in the input
)

// Run takes records through all stages. Its error is never caused by a
// single record: the context ended, the pipeline or its engine is closed, a module no longer starts, or the system is
// out of memory. out is then void.
func (p *Pipeline) Run(ctx context.Context, in Input, out *Result) error {
	p.running.RLock()
	defer p.running.RUnlock()
	if p.closed {
		return ErrClosed
	}
	p.runs.Add(1)
	defer p.runs.Add(-1)
	out.reset(len(in.Records), in.Brief && (in.MayStay || in.Leave == nil) && len(p.stages) == 1)
	if len(in.Records) == 0 {
		return nil
	}
	if len(p.stages) == 0 {
		(&run{from: set{records: in.Records}, out: out}).pass(0, len(in.Records))
		out.finish(in.Records)
		return nil
	}
	r := &out.run // in out, because the engine keeps its address: on the heap once, not for every run
	*r = run{ctx: ctx, pipeline: p, in: in, out: out}
	defer func() {
		p.stages[0].pool.Hold(-r.held)
		*r = run{}
	}()
	r.call = abi.Input{
		Topic: in.Topic, Partition: in.Partition, Place: p.place,
		BaseTimestamp: in.Records[0].Timestamp, BaseOffset: in.BaseOffset, Principal: in.Principal,
	}
	mark, to := 0, cmp.Or(in.To, len(p.stages))
	if p.keepsState(in.From, to) {
		var err error
		if r.state, err = p.StateFor(ctx, &r.in); err != nil {
			return err
		}
		mark = r.state.Table.Mark()
	}
	r.from = r.firstSet()
	for i, s := range p.stages[:to] {
		if i < in.From {
			continue
		}
		r.to = &out.sets[i%2]
		r.to.reset()
		r.last = i == to-1
		if err := r.stage(s); err != nil {
			if r.state != nil {
				r.state.Table.Rollback(mark)
			}
			return fmt.Errorf("pipeline %s: stage %d: %w", p.name, i, err)
		}
		r.from, r.windows = *r.to, windowResults{passed: r.windows.passed || s.closesWindows}
	}
	out.finish(in.Records)
	return nil
}

// run is one Run under way.
type run struct {
	ctx      context.Context
	pipeline *Pipeline
	in       Input
	out      *Result
	call     abi.Input
	aborted  error // ends the run: an *AbortError, or a lack of memory

	current *stage
	last    bool         // current is the last stage: what it leaves goes to out.Own
	from    set          // what it sees; sources and intact are nil for the first stage
	to      *set         // what it leaves
	failed  int          // records that current failed on alone since it last succeeded in this run
	use     engine.Usage // what current took in this run
	outcome engine.Outcome
	leaving Leaving // what Leave is asked about: its address is on the heap already
	held    int64   // bytes of what the run made that count as memory of modules

	tables  stageTables // of current
	shown   shownKeys
	windows windowResults

	state   *State  // nil unless a stage is stateful
	written int     // bytes of state that modules have changed
	overdue *int64  // after a tick, the first timer that is due in an earlier stage and has not fired
	bounds  []bound // of the input of current, in source order
	nth     int     // in a stateful stage: calls so far for the same source record
}

// stage takes all records of r.from through s.
func (r *run) stage(s *stage) error {
	r.current, r.failed, r.shown = s, 0, shownKeys{}
	r.outcome, r.use = engine.Outcome{}, engine.Usage{Trial: r.in.Trial}
	var err error
	if s.openTables != nil {
		err = r.callsWithTables()
	} else {
		err = r.calls()
	}
	if err != nil || r.aborted != nil {
		return cmp.Or(err, r.aborted)
	}
	if !s.timing.Known {
		r.bounds = nil
	}
	r.outcome.Fuel, r.outcome.Took, r.outcome.Replaced = r.use.Fuel, r.use.Took, r.use.Replaced
	if r.in.Trial != nil {
		r.in.Trial.Outcome.Add(r.outcome)
		return nil
	}
	s.totals.add(r.outcome)
	s.pool.Observer().Outcome(s.label, r.outcome)
	return nil
}

// calls makes calls of a bounded size.
func (r *run) calls() error {
	if r.current.newCodec != nil {
		if codec := r.current.newCodec(r.ctx); codec != nil {
			r.out.decoding.open(codec, r.current.stateful)
			defer r.out.decoding.close()
		}
	}
	if r.call.Framed = r.current.plan != nil; r.call.Framed {
		r.out.framing.open(r.out.decoding.codec, r.current.plainOutputs)
		defer r.out.framing.close()
	}
	if r.current.stateful {
		return r.statefulCalls()
	}
	if r.decodes() {
		return r.decodedCalls()
	}
	if r.current.reads != 0 {
		r.out.parses.begin(&r.from)
		r.out.narrowing.outputs.Reset()
	}
	for a := 0; a < len(r.from.records); {
		b, size := a, 0
		for b < len(r.from.records) {
			size += abi.DescriptorSize + abi.RecordSize(&r.from.records[b], r.current.mask)
			if b > a && size > maxCallBytes {
				break
			}
			b++
		}
		if r.current.reads != 0 {
			r.narrow(a, b)
		}
		if err := r.process(a, b, false); err != nil {
			return err
		}
		a = b
	}
	return nil
}

// process runs records [a, b) of r.from, halving them where the module fails; searching says that it is for a half. A failed call costs a new instance.
// What bounds the cost of a batch is that there are fewer than two calls for each record, and hardly more than one
// where the module fails on all, as calls that are likely to fail are not tried with many records.
func (r *run) process(a, b int, searching bool) error {
	if r.tables.enter != nil && b-a > 1 {
		return r.each(a, b, searching)
	}
	s := r.current
	grown := r.made()-r.out.sharingBytes()-r.out.narrowing.waste > maxRunBytes // as with whole values
	if grown || r.state.growth() > maxCheckpointBytes {
		if r.in.canSplit() {
			return ErrSplit
		}
		why := fmt.Sprintf("the batch grew by more than %d bytes; send smaller batches", maxRunBytes)
		if !grown {
			why = fmt.Sprintf("the changes of state exceed %d bytes; use timers to spread the work", maxCheckpointBytes)
		}
		for i := a; i < b; i++ {
			r.fail(i, 0, why)
		}
		return nil
	}
	if b-a > 1 && r.failed >= breakerThreshold {
		return r.halves(a, b)
	}
	r.selectRecords(a, b)
	if err := r.shown.decode(r.ctx, r.current, r.in.Topic, &r.call, a); err != nil {
		return err
	}
	if r.pipeline.place == abi.PlaceDerivation {
		r.use.Endless = 0 // records may be run again, in other batches: what becomes of one must not depend on the others
	}
	var err error
	if searching {
		r.out.actions, err = s.pool.Search(r.ctx, &r.call, &r.use, &r.out.arena, r.out.actions[:0])
	} else {
		r.out.actions, err = s.pool.Process(r.ctx, &r.call, &r.use, &r.out.arena, r.out.actions[:0])
	}
	if err == nil {
		r.noteSuccess()
		r.apply(a, b, r.out.actions)
		return r.hold()
	}
	var guest *engine.GuestError
	if !errors.As(err, &guest) {
		return err
	}
	loops := engine.IsOutOfFuel(err)
	switch {
	case b-a > 1 && loops:
		return r.each(a, b, true)
	case b-a > 1:
		return r.halves(a, b)
	case loops:
		if err := r.exhausted(a, guest.Reason()); err != nil {
			return err
		}
	}
	r.failed++
	s.breaker.fail(r.pipeline.now())
	r.fail(a, 0, guest.Reason())
	return nil
}

func (r *run) noteSuccess() {
	r.failed = 0
	if r.current.exhausted.Load() != 0 { // a store would take the cache line from the other processors
		r.current.exhausted.Store(0)
	}
	r.current.breaker.succeed()
}

// selectRecords makes records [a, b) of r.from the input of the next call.
func (r *run) selectRecords(a, b int) {
	r.call.Records = r.input(a, b)
	r.tables.noteCall(r.source(a))
	if r.current.comparesKeys && r.current.stateful && !r.call.Timer {
		r.call.Records = r.state.compared(r.call.Records)
	}
	r.call.Salt = abi.Salt{Batch: r.in.Nonce, Stage: int64(r.current.index)}
	if r.call.Offset(0) < 0 {
		r.call.Salt.Source = max(r.in.BaseOffset, 0) + int64(r.in.Records[r.source(a)].OffsetDelta)
		r.call.Salt.First = int64(a + r.nth)
	}
}

// apply turns checked actions for records [a, b) into what the stage leaves.
func (r *run) apply(a, b int, actions []abi.Action) {
	next := a // the first record that no action has decided about so far
	for len(actions) > 0 {
		first, n := &actions[0], 1
		i := a + int(first.Index)
		r.drop(next, i)
		next = i + 1
		for n < len(actions) && actions[n].Index == first.Index {
			n++
		}
		switch {
		case r.call.Framed && !r.unframe(i, actions[:n]):
		case n == 1 && first.Kind == abi.Keep:
			next = i + int(first.Count)
			r.keep(i, next)
		case r.closesWindow():
			r.applyWindowResults(i, actions[:n])
		default:
			r.record(i, actions[:n])
		}
		actions = actions[n:]
	}
	r.drop(next, b)
}

// drop leaves records [a, b) of r.from out.
func (r *run) drop(a, b int) {
	r.outcome.In += b - a
	r.outcome.Dropped += b - a
	r.noteDropped(a, b)
}

func (r *run) noteDropped(a, b int) {
	if r.out.brief {
		r.out.seen = b
		return
	}
	for i := a; i < b; i++ {
		r.note(i, 0, "")
	}
}

// keep passes records [a, b) of r.from on as they are.
func (r *run) keep(a, b int) {
	if r.from.sources != nil || !r.last || r.in.Leave != nil && !r.in.MayStay || r.showsKeys() ||
		r.out.decoding.converts || r.out.decoding.rewrites(&r.out.parses, &r.from, a, b) {
		for i := a; i < b; i++ {
			r.record(i, kept)
		}
		return
	}
	// The usual case: all stages keep all or leave out some, and this is the only one.
	r.outcome.In += b - a
	r.outcome.Kept += b - a
	r.pass(a, b)
}

func (r *run) pass(a, b int) {
	if r.out.brief {
		r.out.seen = b
		r.out.keep(a, b)
		return
	}
	for i := a; i < b; i++ {
		r.out.addOwn(&r.from.records[i], i, true)
		r.out.outcomes[i] = OutcomeStored
	}
}

// detail ends a brief result, as there is more to say about a record: what was said so far is said again.
func (r *run) detail() {
	if !r.out.brief {
		return
	}
	r.out.brief = false
	r.out.undecided()
	next := 0
	for _, s := range r.out.Kept {
		r.noteDropped(next, s.First)
		r.pass(s.First, s.End)
		next = s.End
	}
	r.noteDropped(next, r.out.seen)
	r.out.Kept = r.out.Kept[:0]
}

// kept are the actions on a record that a stage does nothing with but keep.
var kept = []abi.Action{{Kind: abi.Keep, Count: 1, Partition: abi.ByKey}}

// record applies the actions that name record i of r.from.
func (r *run) record(i int, group []abi.Action) {
	r.detail()
	if group[0].Kind == abi.Reject {
		r.reject(i, group[0].Code, r.current.pool.MaskSecrets(group[0].Message))
		return
	}
	if r.out.decoding.codec != nil {
		group = r.convertKept(i, group)
	}
	own, why := r.check(i, group)
	if why != nil {
		// The message can name the topic that the module chose.
		pauses := errors.Is(why, errToSource) && r.current.policy == abi.OnErrorDrop
		r.failBy(i, cause{outcome: OutcomeFailed, message: r.current.pool.MaskSecrets(why.Error()), limit: pauses}, true)
		return
	}
	r.follow(i, group, own)
}

// follow applies the actions that check has accepted.
func (r *run) follow(i int, group []abi.Action, own *record.Record) {
	r.outcome.In++
	if own != nil {
		r.outcome.Kept++
		r.leave(i, own, r.isIntact(i))
		if len(group) == 1 {
			return
		}
	}
	r.note(i, 0, "")
	hasOffset := own == nil // the first own record takes the input's place
	for k := range group {
		switch e := &group[k]; {
		case e.Kind == abi.Keep:
		case e.Topic != "":
			r.outcome.Routed++
			r.raise(i, OutcomeStored)
			r.out.Routed = append(r.out.Routed, Emitted{Record: e.Record, Source: r.source(i), Topic: e.Topic, Partition: e.Partition})
		default:
			if !hasOffset {
				e.Record.OffsetDelta = noOffset
			}
			hasOffset = false
			r.outcome.Emitted++
			r.leave(i, e.Record, false)
		}
	}
}

func (r *run) source(i int) int { return int(r.from.source(i)) }

func (r *run) isIntact(i int) bool { return r.from.intact == nil || r.from.intact[i] }

// note records which stage last changed record i's source. A rejection is not overwritten.
func (r *run) note(i int, code uint16, message string) {
	v := &r.out.Verdicts[r.source(i)]
	if v.Kind == Rejected {
		return
	}
	v.Stage = r.current.index
	if message != "" {
		v.Code, v.Message = code, message
	}
}
