package rows

import (
	"bytes"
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
	}
	for _, f := range p.result.Faults {
		if takesBack(&p.records[f.Source]) {
			f.Message = "the former version of the row cannot be subtracted: " + f.Message + "; correct the cause and resume the derivation, or rebuild it"
			f.Outcome, f.Paused, f.Discarded, f.Waived, f.Limit = pipeline.OutcomeFailed, true, false, false, true
		}
		if f.Source = r.rows[p.changes[f.Source]].source; r.takes(f.Source) {
			r.addFault(f)
		}
	}
	r.collectGroups(p)
	return nil
}

// replaceTotaled stores the results that aggregate is to have, and makes the input that gets it there.
func (r *run) replaceTotaled(p *phase, former [][]byte) {
	p.reset()
	for i := range r.rows {
		c, from := &r.rows[i], len(r.bytes)
		for _, res := range c.results {
			if res.topic == "" {
				r.bytes = appendRecord(r.bytes, &record.Record{Timestamp: res.Timestamp, Key: res.Key, Value: res.Value})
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
		// The additions come first, so that a group is not emptied on the way.
		r.addTotaled(p, i, next, addHeaders)
		r.addTotaled(p, i, former[i], takeBackHeaders)
	}
}

func (r *run) addTotaled(p *phase, at int, encoded []byte, headers []record.RecordHeader) {
	for f := r.store.fields(encoded); f.more(); {
		rec := f.record()
		rec.Headers = headers
		p.add(r, r.rows, at, rec)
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
			f.Source, c.results, found = c.source, nil, true
			r.addFault(f)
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

// collectGroups makes a change of the last result that each row causes in each group.
func (r *run) collectGroups(p *phase) {
	var indexes map[id]int // of the groups of one row, once it has many
	first, last := 0, -1   // the first group of the row at hand, and that row
	for _, e := range p.result.Own {
		at := p.changes[e.Source]
		if len(e.Headers) > 0 || !r.takes(r.rows[at].source) { // on_invalid=keep has passed the record itself
			continue
		}
		if at != last {
			first, last, indexes = len(r.groups), at, nil
		}
		c := change{source: r.rows[at].source, row: *e.Record}
		c.row.Timestamp = r.rows[at].row.Timestamp
		own := r.groups[first:]
		if n := len(own) - 1; n >= 0 && bytes.Equal(own[n].row.Key, c.row.Key) {
			own[n].row = c.row
			continue
		}
		c.origin.id = newID(kindGroup, c.row.Key)
		if len(own) == 2 && indexes == nil {
			indexes = map[id]int{own[0].origin.id: 0, own[1].origin.id: 1}
		}
		if n, found := indexes[c.origin.id]; found {
			own[n].row = c.row
			continue
		} else if indexes != nil {
			indexes[c.origin.id] = len(own)
		}
		r.groups = append(r.groups, c)
	}
}
