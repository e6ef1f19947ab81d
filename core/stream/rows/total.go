package rows

import (
	"bytes"
	"context"
	"slices"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// With the setting "rows", aggregate gets records whose only header says whether to add them or to take them back. It emits the
// new result of each group that a record affects, and a tombstone for a group that is left empty.
var (
	addHeaders      = []record.RecordHeader{{Key: []byte("+"), Value: []byte{}}}
	takeBackHeaders = []record.RecordHeader{{Key: []byte("-"), Value: []byte{}}}
)

func takesBack(r *record.Record) bool { return r.Headers[0].Key[0] == '-' }

// total replaces what aggregate has of each row, and makes a change of each affected group. A group changes once for a row, so
// no reader sees the total between the subtraction and the addition.
func (r *run) total() error {
	p := &r.phases[1]
	former := make([][]byte, len(r.rows)) // what aggregate had of each row
	for {
		mark := r.state.Table.Mark()
		r.replaceTotaled(p, former)
		err := p.run(r.ctx, r, r.rows, [2]int{r.Aggregate, r.Aggregate + 1}, r.leavingTotal)
		if err != nil {
			return err
		}
		if !r.withdrawRefused(p) {
			break
		}
		r.state.Table.Rollback(mark)
		for i := range slices.Backward(r.rows) {
			r.store.entry(&r.rows[i]).set(sectionTotaled, former[i])
		}
		r.rows = slices.DeleteFunc(r.rows, func(c change) bool { return c.void })
	}
	for _, f := range p.result.Faults {
		if takesBack(&p.records[f.Source]) {
			f.Message = "the former version of the row cannot be subtracted: " + f.Message + "; correct the cause and resume the derivation, or rebuild it"
			f.Outcome, f.Paused, f.Discarded, f.Waived, f.Limit = pipeline.OutcomeFailed, true, false, false, true
		}
		r.faultOf(&r.rows[p.changes[f.Source]], f)
	}
	groups := groupList{run: r}
	for _, e := range p.result.Own {
		// With on_invalid=keep, aggregate passes a record on that it has not used.
		if at := p.changes[e.Source]; len(e.Headers) == 0 {
			total := *e.Record
			total.Timestamp = r.rows[at].row.Timestamp
			groups.add(at, r.rows[at].source, &total)
		}
	}
	return nil
}

// replaceTotaled stores the results that aggregate is to have, and makes the input that gets it there.
func (r *run) replaceTotaled(p *phase, former [][]byte) {
	p.reset()
	for i := range r.rows {
		c, from := &r.rows[i], len(r.bytes)
		for _, res := range c.results {
			if res.topic == "" {
				value := r.totaled.of(res.Value, r.TotaledMembers)
				r.bytes = appendRecord(r.bytes, &record.Record{Timestamp: res.Timestamp, Key: res.Key, Value: value})
			}
		}
		e, next := r.store.entry(c), r.keep(from)
		if former[i] = e.sections[sectionTotaled]; len(next) > 0 {
			r.out.Raise(c.source, pipeline.OutcomeAbsorbed)
		}
		if bytes.Equal(former[i], next) {
			continue
		}
		e.set(sectionTotaled, next)
		// The additions come first, so that a group is not emptied on the way. They are whole, because they can become dead letters.
		for _, res := range c.results {
			if res.topic == "" {
				p.add(r, r.rows, i, record.Record{Timestamp: res.Timestamp, Key: res.Key, Value: res.Value, Headers: addHeaders})
			}
		}
		for f := r.store.fields(former[i]); f.more(); {
			rec := f.record()
			rec.Headers = takeBackHeaders
			p.add(r, r.rows, i, rec)
		}
	}
}

// leavingTotal checks the dead letters of aggregate. Its results are checked when they are written, because most are not.
func (r *run) leavingTotal(l *pipeline.Leaving) error {
	if !l.DeadLetter {
		return nil
	}
	c := &r.rows[l.Source]
	l.Source, l.Headers = c.source, slices.Concat(c.row.Headers, l.Headers[len(addHeaders):])
	return r.in.Leave(l)
}

// withdrawRefused removes all results of the rows that aggregate has refused without a pause, and reports whether there are any.
// The run must then be repeated: it has added the other results of such a row, and may have taken back the refused one.
func (r *run) withdrawRefused(p *phase) (found bool) {
	for _, f := range p.result.Faults {
		if c := &r.rows[p.changes[f.Source]]; !f.Paused && !takesBack(&p.records[f.Source]) {
			c.results, found = nil, true
			r.faultOf(c, f)
		}
	}
	for _, e := range p.result.Routed {
		if e.DeadLetter && !takesBack(&p.records[e.Source]) {
			e.Record, e.Source = r.newRecord(e.Record), r.rows[p.changes[e.Source]].source // its bytes are not the phase's
			r.out.Routed = append(r.out.Routed, e)
		}
	}
	return found
}

// totalEvents runs the stages up to aggregate as any derivation on events does, and makes a change of each running total.
func (r *run) totalEvents(ctx context.Context) error {
	in, result := r.in, &r.phases[1].result
	if in.To = r.Aggregate + 1; r.in.Leave != nil {
		in.Leave = func(l *pipeline.Leaving) error {
			if l.Topic == "" {
				return nil
			}
			return r.in.Leave(l)
		}
	}
	if err := r.Stages.Run(ctx, in, result); err != nil {
		return err
	}
	r.out.Routed, r.out.Lookups = append(r.out.Routed, result.Routed...), append(r.out.Lookups, result.Lookups...)
	for _, f := range result.Faults {
		if r.takes(f.Source) {
			r.addFault(f)
		}
	}
	for source := range in.Records {
		r.out.Raise(source, min(result.Outcome(source), pipeline.OutcomeAbsorbed))
	}
	for _, e := range result.Routed {
		r.out.Raise(e.Source, pipeline.OutcomeStored)
	}
	groups := groupList{run: r}
	for _, e := range result.Own {
		total := *e.Record
		if total.Key == nil { // a table has no row without a key
			total.Key = []byte{}
		}
		groups.add(e.Source, e.Source, &total)
	}
	return r.replaceGroups()
}

// groupList adds the results of aggregate to run.groups. Of those that have one cause and one group, it keeps the last.
type groupList struct {
	*run
	cause   int        // plus 1
	first   int        // the index of that cause's first group
	indexes map[id]int // of its groups; nil while it has at most two
}

// add takes a result. The results of one cause must be adjacent.
func (l *groupList) add(cause, source int, total *record.Record) {
	if !l.takes(source) {
		return
	}
	if cause+1 != l.cause {
		l.cause, l.first, l.indexes = cause+1, len(l.groups), nil
	}
	own := l.groups[l.first:]
	for i := 0; i < len(own) && l.indexes == nil; i++ {
		if bytes.Equal(own[i].row.Key, total.Key) {
			own[i].row = *total
			return
		}
	}
	group := newID(kindGroup, total.Key)
	if at, found := l.indexes[group]; found {
		own[at].row = *total
		return
	}
	if len(own) == 2 {
		l.indexes = map[id]int{own[0].origin.id: 0, own[1].origin.id: 1}
	}
	if l.indexes != nil {
		l.indexes[group] = len(own)
	}
	l.groups = append(l.groups, change{source: source, row: *total, origin: origin{id: group}})
}
