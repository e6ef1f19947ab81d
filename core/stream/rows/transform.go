package rows

import (
	"bytes"
	"context"
	"errors"
	"slices"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/wasm/abi"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

var errKeyChanged = errors.New("the module routed a row with another key, although the stage has keeps_keys")

// phase is the memory of one run of some stages.
type phase struct {
	records []record.Record
	changes []int // for each record, the index of its change
	result  pipeline.Result
	results []result
	asked   questions
}

func (p *phase) reset() {
	p.records, p.changes, p.results = p.records[:0], p.changes[:0], p.results[:0]
	p.asked.reset()
}

// add appends the input of a change. It has the offset of the input record, which dead letters show.
func (p *phase) add(r *run, changes []change, at int, rec record.Record) {
	rec.OffsetDelta = r.in.Records[changes[at].source].OffsetDelta
	p.records, p.changes = append(p.records, rec), append(p.changes, at)
}

// run takes the records through the stages [from, to). The argument of leave has the index of a change as its source.
func (p *phase) run(ctx context.Context, r *run, changes []change, stages [2]int, leave func(*pipeline.Leaving) error) error {
	in := r.in
	in.Records, in.From, in.To, in.Rekey, in.Leave, in.MayStay, in.Brief = p.records, stages[0], stages[1], nil, nil, false, false
	in.MaySplit = in.MaySplit && len(r.in.Records) > 1
	if r.in.Waive != nil {
		in.Waive = func(source int) (string, bool) { return r.in.Waive(changes[p.changes[source]].source) }
	}
	if r.in.Leave != nil {
		in.Leave = func(l *pipeline.Leaving) error {
			l.Source = p.changes[l.Source]
			return leave(l)
		}
	}
	return r.Stages.Run(ctx, in, &p.result)
}

// transform sets the results of changes, by the stateless stages [from, to). It returns the changes that the run takes.
//
// The stages also get the rows that the run does not take, so that their calls are the same in a repetition.
func (r *run) transform(changes []change, from, to int) ([]change, error) {
	p, keepsKeys, needed := &r.phases[2], r.KeepsGroups, (*Excerpt)(nil)
	if from == 0 {
		p, keepsKeys, needed = &r.phases[0], r.KeepsKeys, r.Needed.forRun(r.ctx)
	}
	p.reset()
	for i := range changes {
		if changes[i].row.Value != nil {
			p.add(r, changes, i, changes[i].row)
		}
	}
	var err error
	if from == to {
		for i, at := range p.changes {
			p.results = append(p.results, result{Record: &p.records[i], partition: abi.ByKey})
			changes[at].results = p.results[i : i+1 : i+1]
		}
	} else if err = p.run(p.asked.observe(r.ctx, r), r, changes, [2]int{from, to}, r.leaving(changes, to, keepsKeys)); err == nil {
		r.collect(p, changes, to != r.Aggregate)
	}
	if err == nil && r.Assign != nil {
		err = r.assign(p, changes)
	}
	if err == nil {
		err = r.remember(p, changes, needed)
	}
	return r.taken(changes), err
}

// leaving returns the check of the records that leave the stages before the index to.
func (r *run) leaving(changes []change, to int, keepsKeys bool) func(*pipeline.Leaving) error {
	return func(l *pipeline.Leaving) error {
		c := &changes[l.Source]
		switch {
		case l.DeadLetter:
		case l.Value == nil, l.Topic == "" && to == r.Aggregate:
			return nil // it does not leave the derivation
		case keepsKeys && !bytes.Equal(l.Key, c.row.Key):
			return errKeyChanged
		}
		l.Source = c.source
		return r.in.Leave(l)
	}
}

// collect turns the output of the stages into results. A row with a fault has none, and a record without a value is none.
// last says that the results which are not routed go to the output.
func (r *run) collect(p *phase, changes []change, last bool) {
	out := &p.result
	r.out.Lookups = append(r.out.Lookups, out.Lookups...)
	for _, f := range out.Faults {
		r.faultOf(&changes[p.changes[f.Source]], f)
	}
	sortBySource(out.Routed)
	for own, routed := out.Own, out.Routed; len(own)+len(routed) > 0; {
		var e pipeline.Emitted
		if len(routed) == 0 || len(own) > 0 && own[0].Source <= routed[0].Source {
			e, own = own[0], own[1:]
		} else {
			e, routed = routed[0], routed[1:]
		}
		switch c := &changes[p.changes[e.Source]]; {
		case e.DeadLetter && r.takes(c.source):
			e.Source = c.source
			r.out.Routed = append(r.out.Routed, e)
		case e.Value != nil && out.Outcome(e.Source) < pipeline.OutcomeDeadLettered:
			if last && e.Topic == r.Output && e.Partition == abi.ByKey { // a route to the output names the same rows
				e.Topic = ""
			}
			p.results = append(p.results, result{Record: e.Record, topic: e.Topic, partition: e.Partition})
			c.results = p.results[len(p.results)-len(c.results)-1 : len(p.results) : len(p.results)]
		}
	}
}

func sortBySource(list []pipeline.Emitted) {
	slices.SortStableFunc(list, func(a, b pipeline.Emitted) int { return a.Source - b.Source })
}
