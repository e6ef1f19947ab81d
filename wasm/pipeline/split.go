package pipeline

import (
	"context"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/wasm/abi"
)

// half is what one of two pipelines gets of an input, and makes of it.
type half struct {
	records []record.Record
	index   []int // places of the records in the whole input
	result  Result
}

// Split takes each record through one of two pipelines, of which a nil one leaves all as they are; second says which records
// go through the latter. The outcome is as of one run; stages of the second are numbered on behind those of the first. The
// error is that of Run.
func Split(ctx context.Context, in Input, out *Result, pipelines [2]*Pipeline, second func(*record.Record) bool) error {
	if out.halves == nil {
		out.halves = new([2]half)
	}
	for i := range out.halves {
		h := &out.halves[i]
		clear(h.records)
		h.records, h.index = h.records[:0], h.index[:0]
	}
	for i := range in.Records {
		h := &out.halves[0]
		if second(&in.Records[i]) {
			h = &out.halves[1]
		}
		h.records, h.index = append(h.records, in.Records[i]), append(h.index, i)
	}
	out.reset(len(in.Records), false)
	for i, p := range pipelines {
		if err := out.halves[i].run(ctx, in, p); err != nil {
			return err
		}
		out.join(&out.halves[i], pipelines[0].StageCount()*i)
	}
	out.interleave()
	out.sumUp()
	return nil
}

func (h *half) run(ctx context.Context, in Input, p *Pipeline) error {
	if p == nil {
		h.result.Pass(h.records)
		h.result.spellOut(h.records)
		return nil
	}
	if leave := in.Leave; leave != nil {
		in.Leave = func(l *Leaving) error {
			l.Source = h.index[l.Source]
			return leave(l)
		}
	}
	in.Records = h.records
	if err := p.Run(ctx, in, &h.result); err != nil {
		return err
	}
	h.result.spellOut(h.records)
	return nil
}

// spellOut makes the verdicts, and Own, of a result that is brief.
func (r *Result) spellOut(records []record.Record) {
	if !r.brief {
		return
	}
	r.brief = false
	r.undecided()
	for i := range r.Verdicts {
		r.Verdicts[i].Stage = 0 // only one stage is brief
	}
	for _, s := range r.Kept {
		for i := s.First; i < s.End; i++ {
			r.Verdicts[i], r.outcomes[i] = Verdict{Kind: Kept, Stage: -1}, OutcomeStored
			r.Own = append(r.Own, Emitted{Record: &records[i], Source: i, Intact: true, Partition: abi.ByKey})
		}
	}
}

// join takes over what a pipeline made of its half, whose stages are numbered from first on.
func (r *Result) join(h *half, first int) {
	for i := range h.result.Verdicts {
		v := h.result.Verdicts[i]
		if v.Stage >= 0 {
			v.Stage += first
		}
		r.Verdicts[h.index[i]], r.outcomes[h.index[i]] = v, h.result.outcomes[i]
	}
	for _, f := range h.result.Faults {
		f.Source = h.index[f.Source]
		r.Faults = append(r.Faults, f)
	}
	for _, counts := range h.result.Lookups {
		counts.Stage += first
		r.Lookups = append(r.Lookups, counts)
	}
	for i := range h.result.Own {
		h.result.Own[i].Source = h.index[h.result.Own[i].Source]
	}
	for _, e := range h.result.Routed {
		e.Source = h.index[e.Source]
		r.Routed = append(r.Routed, e)
	}
	r.changed = r.changed || h.result.changed
}

// interleave brings what both halves leave in the topic into the order of its sources.
func (r *Result) interleave() {
	a, b := r.halves[0].result.Own, r.halves[1].result.Own
	for len(a) > 0 && len(b) > 0 {
		next := &a
		if b[0].Source < a[0].Source {
			next = &b
		}
		r.Own = append(r.Own, (*next)[0])
		*next = (*next)[1:]
	}
	r.Own = append(append(r.Own, a...), b...)
}

// Pass is the outcome of no stages: all records stay as they are.
func (r *Result) Pass(records []record.Record) {
	r.reset(len(records), true)
	if len(records) > 0 {
		r.keep(0, len(records))
	}
	r.finish(records)
}

// Number lets the stages of a run that was not split count on behind others, as Split does.
func (r *Result) Number(others *Pipeline) {
	for i := range r.Verdicts {
		if v := &r.Verdicts[i]; v.Stage >= 0 {
			v.Stage += others.StageCount()
		}
	}
}
