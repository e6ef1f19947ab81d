package pipeline

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/wasm/abi"
	"github.com/wasmill/wasmill/wasm/state"
)

// A stateful stage gets one record or timer per call. Its results then depend only on the state and the records, not on
// how they were batched, and a failure needs no bisection: only that call's changes are undone.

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
	// Tick, unless nil, makes the run advance stream time. Its input is then one placeholder, which no stage sees. The
	// outputs of timers have the placeholder as their source.
	Tick *state.Tick
	// Keys maps the key of a record to the one that a stage with StageSpec.ComparesKeys gets. A record that the stage keeps
	// has its own key afterward. It may be nil, and is a pointer so that State is comparable.
	Keys *map[string][]byte
}

// compared returns the input of a call of a stage with StageSpec.ComparesKeys, which is one record.
func (s *State) compared(input []record.Record) []record.Record {
	if s.Keys == nil {
		return input
	}
	if key, found := (*s.Keys)[string(input[0].Key)]; found {
		input = []record.Record{input[0]}
		input[0].Key = key
	}
	return input
}

type stateKey struct{}

// WithState returns a context for runs that use s. A run that fails leaves the table unchanged. Without a state, only
// trials can run stateful stages, each on an empty table.
func WithState(ctx context.Context, s *State) context.Context {
	return context.WithValue(ctx, stateKey{}, s)
}

func (r *run) openState() error {
	if r.state, _ = r.ctx.Value(stateKey{}).(*State); r.state != nil {
		return nil
	}
	if r.in.Trial == nil {
		return fmt.Errorf("pipeline %s: %w", r.pipeline.name, ErrStatePlace)
	}
	r.state = &State{Table: state.NewTable(nil, state.Usage{}), Begin: math.MinInt64, End: math.MaxInt64}
	return nil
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

// statefulCalls takes each record of r.from through the stage, followed by the timers that are due.
func (r *run) statefulCalls() error {
	r.detail()
	all, base, st := r.from, r.call.BaseTimestamp, r.state.Table.Stage(r.current.stateName)
	r.call.State = st
	st.Counters.Track(r.current.counters)
	defer r.current.pool.Reserve(&r.use)()
	defer func() { r.from, r.call.State, r.call.Timer, r.call.BaseTimestamp, r.nth = all, nil, false, base, 0 }()
	one := set{sources: []int32{-1}, intact: []bool{false}, timed: []bool{false}}
	timerBytes, tick, idleTo := 0, r.state.Tick, int64(math.MinInt64)
	if tick != nil {
		idleTo = st.Target(*tick) // before the outputs of earlier stages' timers, which include the elapsed time already
	}
	for i := range all.records {
		source := int32(i)
		if all.sources != nil {
			source = all.sources[i]
		}
		if !r.inRange(source) {
			continue
		}
		if source != one.sources[0] {
			r.nth, timerBytes = 0, 0
		}
		one.records, one.sources[0], one.intact[0] = all.records[i:i+1], source, all.intact == nil || all.intact[i]
		one.timed[0] = len(all.timed) > 0 && all.timed[i]
		r.from, r.call.Timer = one, false
		if _, err := r.statefulCall(st); err != nil {
			return err
		}
		if err := r.fireTimers(st, &timerBytes); err != nil {
			return err
		}
	}
	if tick != nil && r.inRange(0) {
		r.from, one.sources[0] = one, 0
		if err := r.applyTick(st, idleTo, &timerBytes); err != nil {
			return err
		}
	}
	st.Flush()
	return r.state.Table.Err()
}

// applyTick advances a stage by the run's tick, at least to idleTo. It stops before the overdue timers of earlier stages, whose
// outputs would otherwise be late.
func (r *run) applyTick(st *state.Stage, idleTo int64, produced *int) error {
	rest := *r.state.Tick
	rest.Elapsed = 0
	to := max(idleTo, st.Target(rest))
	if r.overdue != nil {
		to = min(to, *r.overdue-1) // the result of a window is that much older than its timer
	}
	st.Advance(to)
	if err := r.fireTimers(st, produced); err != nil || *produced < r.current.timerBytes {
		return err
	}
	if next := st.NextTimer(); next <= st.Time() {
		r.overdue = &next
	}
	return nil
}

// fireTimers calls the stage for the timers that are due, until produced reaches the stage's limit. r.from must have room
// for one record.
func (r *run) fireTimers(st *state.Stage, produced *int) error {
	for *produced < r.current.timerBytes {
		key, at, due := st.PopTimer()
		if !due {
			break
		}
		r.from.records = []record.Record{{Key: key, Timestamp: at, OffsetDelta: noOffset}}
		r.from.intact[0], r.call.Timer = false, true
		size, err := r.statefulCall(st)
		if err != nil {
			return err
		}
		*produced += size + timerItemBytes + len(key)
	}
	return nil
}

// statefulCall processes the only record of r.from, and returns the size of what it has produced.
func (r *run) statefulCall(st *state.Stage) (size int, err error) {
	failed := r.outcome.Failed
	r.call.BaseTimestamp = r.from.records[0].Timestamp
	if at := r.call.BaseTimestamp; r.state.Held && !r.call.Timer {
		st.BeginHeld(at, !r.current.inSourceTime && (r.state.Tick != nil || at != r.in.Records[r.source(0)].Timestamp))
	} else {
		st.Begin(at)
	}
	if r.out.decoding.codec != nil && !r.call.Timer {
		err = r.decodedCalls()
	} else {
		err = r.process(0, 1, false)
	}
	if err = cmp.Or(r.state.Table.Err(), err, r.aborted); err != nil {
		return 0, err
	}
	r.nth++
	if r.outcome.Failed == failed {
		st.Counters.Keep()
	}
	if r.outcome.Failed > failed || len(r.out.actions) > 0 && r.out.actions[0].Kind == abi.Reject {
		st.Abort()
		return 0, nil
	}
	if len(r.out.actions) == 0 && st.Written() > 0 {
		r.raise(0, OutcomeAbsorbed)
	}
	r.stateBytes += st.Written()
	size = stateWeight * st.Written()
	for i := range r.out.actions {
		if size += timerItemBytes; r.out.actions[i].Record != nil {
			size += abi.RecordSize(r.out.actions[i].Record, abi.AllFields)
		}
	}
	return size, nil
}
