package pipeline

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/wasm/abi"
	"github.com/wasmill/wasmill/wasm/state"
)

// A stateful stage gets one record or timer per call. Its results then depend only on the state and the records, not on
// how they were batched, and a failure needs no bisection: only that call's changes are undone. See offerer for
// the exception.

const (
	// maxTimerBytes bounds what the timers after one source record produce, because all outputs of a source record are
	// written together. Timers that are still due fire after the next record.
	maxTimerBytes = 32 << 20
	// timerItemBytes is what each timer and each of its outputs counts for, besides its bytes.
	timerItemBytes = 256
)

// ErrStatePlace means that a stateful module is used outside a derivation.
var ErrStatePlace = errors.New("the module keeps state, which only derivations can; use it in a derivation")

// State is the state that runs of a stateful pipeline use.
type State struct {
	Table *state.Table
	// Stateful stages drop the records whose source offset is not in [Begin, End): those belong to other runs.
	Begin, End int64
	// Held says that records do not advance stream time; only ticks do.
	Held bool
	// NoOffers says that Input.Leave must be asked only once about a record; see offerer.
	NoOffers bool
	// Tick, unless nil, makes the run advance stream time. Its input is then one placeholder, which no stage sees. The
	// outputs of timers have the placeholder as their source.
	Tick *state.Tick
	// Keys maps the key of a record to the one that a stage with StageSpec.ComparesKeys gets. A record that the stage keeps
	// has its own key afterward. It may be nil, and is a pointer so that State is comparable.
	Keys *map[string][]byte
	// Lane identifies the partition that the records were first read from. A stage with StageSpec.ClosesWindows gets it as their
	// partition, because only the records of one lane arrive in a fixed order.
	Lane int32
	// Retimed is set by a run in which the first stateful stage gets another timestamp than that of the source record.
	Retimed bool
}

// Compared returns the entry of Keys for a key, or else the key.
func (s *State) Compared(key []byte) []byte {
	if s.Keys != nil {
		if other, found := (*s.Keys)[string(key)]; found {
			return other
		}
	}
	return key
}

// compared returns the input of a call of a stage with StageSpec.ComparesKeys.
func (s *State) compared(input []record.Record) []record.Record {
	if s.Keys == nil {
		return input
	}
	copied := false
	for i := range input {
		if key, found := (*s.Keys)[string(input[i].Key)]; found {
			if !copied {
				input, copied = slices.Clone(input), true
			}
			input[i].Key = key
		}
	}
	return input
}

type stateKey struct{}

// WithState returns a context for runs that use s. A run that fails leaves the table unchanged. Without a state, only
// trials can run stateful stages, each on an empty table.
func WithState(ctx context.Context, s *State) context.Context {
	return context.WithValue(ctx, stateKey{}, s)
}

// StateFor returns the state of a run: that of WithState, or else an empty one for a trial.
func (p *Pipeline) StateFor(ctx context.Context, in *Input) (*State, error) {
	if s, _ := ctx.Value(stateKey{}).(*State); s != nil {
		return s, nil
	}
	if in.Trial == nil {
		return nil, fmt.Errorf("pipeline %s: %w", p.name, ErrStatePlace)
	}
	return &State{Table: state.NewTable(nil, state.Usage{}), Begin: math.MinInt64, End: math.MaxInt64}, nil
}

// firstSet returns the records that the first stage sees.
func (r *run) firstSet() set {
	if r.state != nil && r.state.Tick != nil {
		return set{}
	}
	return set{records: r.in.Records}
}

// inRange reports whether an input record belongs to this run.
func (r *run) inRange(source int32) bool {
	at := r.in.BaseOffset + int64(r.in.Records[source].OffsetDelta)
	return r.state.Begin <= at && at < r.state.End
}

// statefulRun is the part of a run that one stateful stage takes.
type statefulRun struct {
	*run
	st       *state.Stage
	one      set      // the input of a call
	followed bool     // a later stage may use its bounds
	passed   []bound  // of its outputs
	offerer  *offerer // nil if the stage makes no offers

	// For the source record at hand:
	timerBytes int   // what the timers have produced
	input      int64 // the bound of the stage's input
}

// statefulCalls takes each record of r.from through the stage, followed by the timers that are due.
func (r *run) statefulCalls() error {
	r.detail()
	all, base, st := r.from, r.call.BaseTimestamp, r.state.Table.Stage(r.current.stateName)
	r.call.State = st
	st.Counters.Track(r.current.counters)
	st.NoteDelay(r.current.timing.Delay)
	defer r.current.pool.Reserve(&r.use)()
	defer func() { r.from, r.call.State, r.call.Timer, r.call.BaseTimestamp, r.nth = all, nil, false, base, 0 }()
	if r.current.closesWindows {
		r.call.Partition = r.state.Lane
		defer func() { r.call.Partition = r.in.Partition }()
	}
	names := r.pipeline.stateNames
	s := statefulRun{
		run: r, st: st, one: set{sources: []int32{-1}, intact: []bool{false}, timed: []bool{false}},
		followed: r.current.timing.Known && r.current.stateName != names[len(names)-1],
	}
	if len(all.records) >= minOffer && s.mayOffer() {
		s.offerer = &offerer{stage: &s, input: &all, offerPace: r.current.offers.load()}
		defer func() { r.current.offers.store(s.offerer.offerPace) }()
	}
	tick, idleTo := r.state.Tick, int64(math.MinInt64)
	if tick != nil {
		idleTo = st.Target(*tick) // before the outputs of earlier stages' timers, which include the elapsed time already
	}
	for i := range all.records {
		if err := s.take(&all, i); err != nil {
			return err
		}
	}
	if err := s.followBounds(math.MaxInt32); err != nil {
		return err
	}
	if tick != nil && r.inRange(0) {
		if err := s.applyTick(idleTo); err != nil {
			return err
		}
	}
	r.bounds = s.passed
	st.Flush()
	return r.state.Table.Err()
}

// enter prepares the calls for a source record.
func (s *statefulRun) enter(source int32) {
	if source != s.one.sources[0] {
		s.one.sources[0], s.nth, s.timerBytes, s.input = source, 0, 0, Unbounded
	}
	s.from = s.one
}

// take processes record i of the stage's input, unless it belongs to another run.
func (s *statefulRun) take(all *set, i int) error {
	source := all.source(i)
	if !s.inRange(source) {
		return nil
	}
	if err := s.followBounds(source); err != nil {
		return err
	}
	offered := s.offerer.covers(i)
	s.one.records, s.one.intact[0] = all.records[i:i+1], all.intact == nil || all.intact[i]
	s.one.timed[0], s.call.Timer = len(all.timed) > 0 && all.timed[i], false
	s.enter(source)
	var err error
	switch {
	case s.aborted != nil:
		err = s.aborted
	case offered:
		err = s.offerer.pass(i)
	default:
		_, err = s.statefulCall(s.st)
	}
	if err != nil {
		return err
	}
	return s.fireTimers()
}

// followBounds advances the stage by the bounds that earlier stages have reached with the source records before end.
func (s *statefulRun) followBounds(end int32) error {
	for ; len(s.bounds) > 0 && s.bounds[0].source < end; s.bounds = s.bounds[1:] {
		s.enter(s.bounds[0].source)
		s.input = s.bounds[0].at
		s.st.Advance(s.input)
		if err := s.fireTimers(); err != nil {
			return err
		}
	}
	return nil
}

// applyTick advances the stage by the run's tick, at least to idleTo. It stops before the overdue timers of earlier stages, whose
// outputs would otherwise be late.
func (s *statefulRun) applyTick(idleTo int64) error {
	rest := *s.state.Tick
	rest.Elapsed = 0
	to := max(idleTo, s.st.Target(rest))
	if s.overdue != nil {
		to = min(to, *s.overdue-1) // the result of a window is that much older than its end
	}
	s.enter(0)
	if !s.current.awaitsResults(s.state.Table) {
		s.st.Advance(to)
	}
	if err := s.fireTimers(); err != nil || s.mayFire() {
		return err
	}
	if next := s.st.NextTimer(); next <= s.st.Time() {
		s.overdue = new(next - s.current.timing.behind(s.st))
	}
	return nil
}

// fireTimers calls the stage for the timers that are due, until they have produced the stage's limit or filled a checkpoint.
func (s *statefulRun) fireTimers() error {
	for s.mayFire() {
		key, at, due := s.st.PopTimer()
		if !due {
			s.passBound(s.st.Time())
			return nil
		}
		s.from.records = []record.Record{{Key: key, Timestamp: at, OffsetDelta: noOffset}}
		s.from.intact[0], s.call.Timer = false, true
		size, err := s.statefulCall(s.st)
		if err != nil {
			return err
		}
		s.timerBytes += size + timerItemBytes + len(key)
	}
	if s.state.growth() > splitCheckpointBytes && s.in.canSplit() {
		return ErrSplit
	}
	s.passBound(firedUntil(s.st))
	return nil
}

func (s *statefulRun) mayFire() bool {
	return s.timerBytes < s.current.timerBytes && s.state.growth() <= splitCheckpointBytes
}

// passBound notes the bound of the stage's outputs after the source record at hand. All timers up to fired have fired.
func (s *statefulRun) passBound(fired int64) {
	if !s.followed {
		return
	}
	b := bound{s.one.sources[0], s.current.timing.bound(s.st, s.input, fired)}
	if last := len(s.passed) - 1; last >= 0 && s.passed[last].source == b.source {
		s.passed = s.passed[:last]
	}
	if b.at != Unbounded {
		s.passed = append(s.passed, b)
	}
}

// advancesTo returns the stream time that a record or a timer with a timestamp leads to.
func (r *run) advancesTo(timestamp int64, timer bool) int64 {
	if r.current.leaders != nil || r.state.Held && !timer {
		return min(timestamp, 0) // only bounds or ticks advance stream time
	}
	return timestamp
}

// baseTimestamp returns that of a stateful call whose first record has a timestamp. The records of a trial arrive after all of theirs.
func (r *run) baseTimestamp(first int64) int64 {
	switch {
	case !r.current.usesArrival:
		return first
	case r.in.Trial != nil:
		return math.MaxInt64
	}
	return r.state.Table.Present
}

// beginCall starts the call for the only record of r.from.
func (r *run) beginCall(st *state.Stage) {
	at := r.from.records[0].Timestamp
	shifted := !r.call.Timer && (r.state.Tick != nil || at != r.in.Records[r.source(0)].Timestamp)
	if shifted && r.current.stateName == r.pipeline.stateNames[0] {
		r.state.Retimed = true
	}
	if r.call.BaseTimestamp = r.baseTimestamp(at); r.current.leaders == nil && r.state.Held && !r.call.Timer {
		st.BeginHeld(at, shifted && !r.current.inSourceTime)
	} else {
		st.Begin(r.advancesTo(at, r.call.Timer))
	}
}

// statefulCall processes the only record of r.from, and returns the size of what it has produced.
func (r *run) statefulCall(st *state.Stage) (size int, err error) {
	before := r.outcome.Failed - r.windows.refused
	r.beginCall(st)
	if r.decodes() && !r.call.Timer {
		err = r.decodedCalls()
	} else {
		err = r.process(0, 1, false)
	}
	if err = cmp.Or(r.state.Table.Err(), err, r.aborted); err != nil {
		return 0, err
	}
	r.nth++
	failed := r.outcome.Failed-r.windows.refused > before
	if !failed {
		st.Counters.Keep()
	}
	if failed || len(r.out.actions) > 0 && r.out.actions[0].Kind == abi.Reject {
		st.Abort()
		return 0, nil
	}
	if len(r.out.actions) == 0 && st.Written() > 0 {
		r.raise(0, OutcomeAbsorbed)
	}
	r.written += st.Written()
	size = stateWeight * st.Written()
	for i := range r.out.actions {
		if size += timerItemBytes; r.out.actions[i].Record != nil {
			size += abi.RecordSize(r.out.actions[i].Record, abi.AllFields)
		}
	}
	return size, nil
}
