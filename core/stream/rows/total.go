package rows

import (
	"bytes"
	"context"
	"hash/maphash"
	"slices"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// With the setting "rows", aggregate gets records whose only header says whether to add them or to take them back. It emits the
// new result of each group that a record affects, and a tombstone for a group that is left empty.
//
// If that header has a value, aggregate may emit a notice instead of a result: the group's key with a header. A record with that
// header then asks for the result.
var (
	eagerMarks = marks{add: mark("+", ""), takeBack: mark("-", "")}
	lazyMarks  = marks{add: mark("+", "?"), takeBack: mark("-", "?")}
)

type marks struct{ add, takeBack []record.RecordHeader }

func mark(key, value string) []record.RecordHeader {
	return []record.RecordHeader{{Key: []byte(key), Value: []byte(value)}}
}

func isNotice(r *record.Record) bool { return len(r.Headers) == 1 && string(r.Headers[0].Key) == "?" }

func takesBack(r *record.Record) bool { return r.Headers[0].Key[0] == '-' }

// total replaces what aggregate has of each row, and makes a change of each affected group. A group changes once for a row, so
// no reader sees the total between the subtraction and the addition.
func (r *run) total() error {
	p := &r.phases[1]
	former := make([][]byte, len(r.rows)) // what aggregate had of each row
	routes := func(c change) bool {
		return slices.ContainsFunc(c.results, func(res result) bool { return res.topic != "" })
	}
	r.combines = r.combines && r.end == len(r.in.Records) && len(r.out.Routed) == 0 && !slices.ContainsFunc(r.rows, routes)
	for totaled := r.Totaled.forRun(r.ctx); ; {
		mark := r.state.Table.Mark()
		r.replaceTotaled(p, former, totaled)
		err := p.run(r.ctx, r, r.rows, [2]int{r.Aggregate, r.Aggregate + 1}, r.leavingTotal)
		if err != nil {
			return err
		}
		if !r.withdrawRefused(p) {
			break
		}
		r.combines = r.combines && len(r.out.Routed) == 0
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
	if r.combines {
		return r.combineGroups(p)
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

// combineGroups makes one change of each group in the results of aggregate, and asks for the totals of those that have a notice.
func (r *run) combineGroups(totaled *phase) error {
	if r.seen == nil {
		r.seen = map[uint64]int{}
	}
	clear(r.seen)
	recalled := len(r.groups)
	for _, e := range slices.Backward(totaled.result.Own) {
		if c := &r.rows[totaled.changes[e.Source]]; (len(e.Headers) == 0 || isNotice(e.Record)) && r.isNewGroup(e.Key) {
			group := change{source: c.source, row: *e.Record, origin: origin{id: newID(kindGroup, e.Key)}}
			group.row.Timestamp = c.row.Timestamp
			r.groups = append(r.groups, group)
		}
	}
	slices.Reverse(r.groups[recalled:])
	p := &r.phases[3]
	p.reset()
	for i := recalled; i < len(r.groups); i++ {
		if row := &r.groups[i].row; isNotice(row) {
			p.add(r, r.groups, i, record.Record{Timestamp: row.Timestamp, Headers: row.Headers})
		}
	}
	err := p.run(r.ctx, r, r.groups, [2]int{r.Aggregate, r.Aggregate + 1}, func(*pipeline.Leaving) error { return nil })
	if len(p.result.Faults) > 0 || len(p.result.Own) != len(p.records) {
		r.end = 0 // the run is repeated without combining, which finds the record at fault
		return err
	}
	for _, e := range p.result.Own {
		row := &r.groups[p.changes[e.Source]].row
		row.Value, row.Headers = e.Value, nil
	}
	return err
}

// isNewGroup reports whether it is asked about a key for the first time. The caller must then append its change to r.groups.
func (r *run) isNewGroup(key []byte) bool {
	for hash := maphash.Bytes(groupSeed, key); ; hash++ {
		if at, taken := r.seen[hash]; !taken {
			r.seen[hash] = len(r.groups)
			return true
		} else if bytes.Equal(r.groups[at].row.Key, key) {
			return false
		}
	}
}

var groupSeed = maphash.MakeSeed()

// replaceTotaled stores the results that aggregate is to have, and makes the input that gets it there.
func (r *run) replaceTotaled(p *phase, former [][]byte, totaled *Excerpt) {
	p.reset()
	marks := &eagerMarks
	if r.combines {
		marks = &lazyMarks
	}
	for i := range r.rows {
		c, from := &r.rows[i], len(r.bytes)
		for _, res := range c.results {
			if res.topic == "" {
				value := totaled.Of(res.Value, &r.excerpt)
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
				p.add(r, r.rows, i, record.Record{Timestamp: res.Timestamp, Key: res.Key, Value: res.Value, Headers: marks.add})
			}
		}
		for f := r.store.fields(former[i]); f.more(); {
			rec := f.record()
			rec.Headers = marks.takeBack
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
	l.Source, l.Headers = c.source, slices.Concat(c.row.Headers, l.Headers[len(eagerMarks.add):])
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
