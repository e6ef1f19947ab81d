package pipeline

import (
	"slices"

	"github.com/wasmill/wasmill/wasm/abi"
)

// Outcome is the one result that an input record is counted under. If the parts of a split record have different
// outcomes, the record has the greatest.
type Outcome uint8

// The outcomes of an input record.
const (
	OutcomeFiltered     Outcome = iota // dropped on purpose
	OutcomeAbsorbed                    // changed a stage's state and produced no output
	OutcomeStored                      // left the pipeline, for its own topic or another
	OutcomeDeadLettered                // left for a stage's dead-letter topic
	OutcomeRejected                    // rejected by a module
	OutcomeFailed                      // a module failed on it, or its output cannot be stored
)

// Fault is a rejection or a failure that kept a record, or a part of it, from its destination.
type Fault struct {
	Source  int // index of the input record
	Stage   int
	Module  string  // name@version
	Outcome Outcome // OutcomeDeadLettered, OutcomeRejected or OutcomeFailed
	Message string
	// Discarded means that the stage dropped the record. Otherwise it became a dead letter or its producer is refused.
	Discarded bool
	// Paused means that the stage has on_error=pause. The caller must not use the results from Source on.
	Paused bool
	// Waived means that the stage has discarded the record instead of pausing; see Input.Waive.
	Waived bool
	// Timer means that the fault concerns a timer that followed Source, and not Source itself.
	Timer bool
	// Limit means that the pause follows from StageSpec.PauseCode, ClosesWindows or a write to the source. Message has the remedy.
	Limit bool
	// Late means that the record is discarded or pauses because its window had closed.
	Late bool
}

// Outcome returns the outcome of input record i. The result must not be brief.
func (r *Result) Outcome(i int) Outcome { return r.outcomes[i] }

func (r *Result) raise(source int, o Outcome) { r.outcomes[source] = max(r.outcomes[source], o) }

// isTimed reports whether record i of r.from is a timer or comes of one.
func (r *run) isTimed(i int) bool { return r.call.Timer || len(r.from.timed) > 0 && r.from.timed[i] }

// raise raises the outcome of record i's source. What timers produce belongs to no input record.
func (r *run) raise(i int, o Outcome) {
	if !r.isTimed(i) {
		r.out.raise(r.source(i), o)
	}
}

// fault completes f for record i and the current stage, and adds it to the result.
func (r *run) fault(i int, f Fault) {
	f.Source, f.Stage, f.Module, f.Timer = r.source(i), r.current.index, r.current.label, r.isTimed(i)
	r.out.Faults = append(r.out.Faults, f)
	r.raise(i, f.Outcome)
}

// Waive discards the record of a fault that the caller has added to a finished run, and ends that fault's pause.
func (r *Result) Waive(f *Fault) {
	f.Paused, f.Discarded, f.Waived, f.Message = false, true, true, waivedPrefix+f.Message
	r.raise(f.Source, f.Outcome)
	r.Own = slices.DeleteFunc(r.Own, func(e Emitted) bool { return e.Source == f.Source })
}

// FailExtras fails each input record that p has turned into several, for a view, which can deliver only the first. Under
// on_error=pause, it also removes that first record. waive is Input.Waive.
func (p *Pipeline) FailExtras(r *Result, message string, waive func(source int) (string, bool)) {
	removed := false
	for i := range r.Own {
		e := &r.Own[i]
		if !e.Extra || r.Own[i-1].Extra {
			continue
		}
		v := &r.Verdicts[e.Source]
		stage := max(v.Stage, 0)
		f := Fault{Source: e.Source, Stage: stage, Module: p.StageName(stage), Outcome: OutcomeFailed, Message: message, Discarded: true}
		if p.stages[stage].policy == abi.OnErrorPause {
			if waive != nil {
				_, f.Waived = waive(e.Source)
			}
			f.Discarded, f.Paused = false, !f.Waived
			v.Kind, v.Discarded, removed = Dropped, f.Paused, true
		}
		r.Faults = append(r.Faults, f)
		r.raise(e.Source, OutcomeFailed)
	}
	if removed {
		r.Own = slices.DeleteFunc(r.Own, func(e Emitted) bool { return r.Verdicts[e.Source].Kind == Dropped })
	}
}
