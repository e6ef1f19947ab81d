package account

import "github.com/wasmill/wasmill/wasm/pipeline"

// Partial is the outcome of some parts of a split record. The zero value is that of no parts.
type Partial struct {
	Outcome   pipeline.Outcome
	Discarded bool // a stage has discarded a part, and an account has counted that
}

const partialDiscarded = 8

// Byte returns the four bits of the stored form, which docs/formats/state.md specifies.
func (p Partial) Byte() byte {
	if p.Discarded {
		return byte(p.Outcome) | partialDiscarded
	}
	return byte(p.Outcome)
}

// DecodePartial reads the result of Byte.
func DecodePartial(b byte) (Partial, error) {
	p := Partial{pipeline.Outcome(b &^ partialDiscarded), b&partialDiscarded != 0}
	if p.Outcome > pipeline.OutcomeFailed {
		return Partial{}, ErrFormat
	}
	return p, nil
}

// With returns the outcome of the parts of both.
func (p Partial) With(other Partial) Partial {
	return Partial{max(p.Outcome, other.Outcome), p.Discarded || other.Discarded}
}

// Discards returns the input records of a run that AddResult counts as discarded.
func Discards(r *pipeline.Result) (sources map[int]bool) {
	for i := range r.Faults {
		if f := &r.Faults[i]; discards(r, f) && !f.Timer {
			if sources == nil {
				sources = map[int]bool{}
			}
			sources[f.Source] = true
		}
	}
	return sources
}

// discards is false for a rejection, of which the producer is told.
func discards(r *pipeline.Result, f *pipeline.Fault) bool {
	return f.Discarded && r.Verdicts[f.Source].Kind != pipeline.Rejected
}

// Merge replaces a part that AddResult has counted as a record. It returns the outcome of the part and the earlier ones,
// which the caller counts after the last part.
func (t *Tally) Merge(earlier, part Partial) Partial {
	t.Omit(part.Outcome)
	if earlier.Discarded && part.Discarded {
		t.Omit(discarded)
	}
	return earlier.With(part)
}

// Count counts one record.
func (t *Tally) Count(o pipeline.Outcome) { t.counts[o]++ }
