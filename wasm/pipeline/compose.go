package pipeline

import "github.com/wasmill/wasmill/core/record"

// Composition assembles a result from runs of parts of a pipeline, whose inputs differ from that of the result. The caller
// appends to Own, Routed, Faults and Lookups itself. It keeps their records valid until the result is used again.
type Composition struct {
	*Result
	input []record.Record
}

// Compose empties a result for an input. All records count as filtered at first.
func Compose(r *Result, input []record.Record) Composition {
	r.reset(len(input), false)
	return Composition{r, input}
}

// Raise gives an input record an outcome, unless it has a greater one.
func (c Composition) Raise(source int, o Outcome) { c.raise(source, o) }

// AddFault adds a fault, and raises the outcome of its source.
func (c Composition) AddFault(f Fault) {
	c.Faults = append(c.Faults, f)
	if !f.Timer {
		c.raise(f.Source, f.Outcome)
	}
	v := &c.Verdicts[f.Source]
	v.Stage, v.Message, v.Failed = f.Stage, f.Message, f.Outcome == OutcomeFailed
	v.Discarded = v.Discarded || f.Discarded || f.Paused
}

// Finish completes the verdicts. It changes the offsets of the records in Own, whose sources must not decrease.
func (c Composition) Finish() { c.finish(c.input) }
