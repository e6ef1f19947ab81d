package pipeline

import (
	"errors"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/sdk/go/members"
	"github.com/wasmill/wasmill/wasm/abi"
)

// Adjacent stages with StageSpec.Members share one parse of each JSON value. Their modules get an object with only the
// members that they read, and the members that they change are written back. A module gets any value whole that is not
// known to be a valid object, so it alone decides what is invalid.

// maxNarrowedBytes keeps narrowed records far from the default limits, which therefore apply as to whole values.
const maxNarrowedBytes = 32 << 10

var errNotWidened = errors.New("the module added, removed or reordered members of a value")

// shareParse selects the stages that get narrowed values. A single stage would gain nothing.
func (p *Pipeline) shareParse(specs []StageSpec) {
	able := func(i int) bool {
		return i >= 0 && i < len(specs) && len(specs[i].Members) > 0 && specs[i].NewCodec == nil && !p.stages[i].stateful
	}
	for i, s := range p.stages {
		if able(i) && (able(i-1) || able(i+1)) {
			s.reads = p.finder.Add(specs[i].Members)
		}
	}
}

// narrows reports whether the module of the current stage gets narrowed values.
func (r *run) narrows() bool { return r.current.reads != 0 && r.out.decoding.codec == nil }

// narrowing is the state of the stages that get narrowed values.
type narrowing struct {
	members []members.Member // of all values of the run
	first   int              // index in run.from of records[0]
	records []record.Record  // the input of the current call
	values  []byte           // of records
	changed []members.Member
	whole   []byte
	waste   int // bytes of narrowed outputs in the arena

	inputs, outputs members.Cache
}

// bytes is the memory that grows with the run, outside the arena.
func (n *narrowing) bytes() int {
	const memberBytes = 16
	return memberBytes * len(n.members)
}

func (n *narrowing) reset() {
	if clear(n.records); n.bytes() > maxCallBytes {
		n.members = nil
	}
	n.inputs.Reset()
	n.members, n.records, n.waste = n.members[:0], n.records[:0], 0
}

// sharingBytes is the memory that the stages use to share a parse, outside the arena.
func (r *Result) sharingBytes() int { return r.narrowing.bytes() + r.parses.bytes() }

// membersOf returns the members of record i of r.from that any stage reads. It is false if the record stays whole.
func (r *run) membersOf(i int) ([]members.Member, bool) {
	n, rec := &r.out.narrowing, &r.from.records[i]
	if len(rec.Value) == 0 || abi.RecordSize(rec, abi.AllFields) > maxNarrowedBytes {
		return nil, false
	}
	p := &r.out.parses.results[i]
	if p.kind == inIndexes || !p.describes(rec.Value) {
		found, valid := n.inputs.Find(&r.pipeline.finder, n.members, rec.Value)
		*p, n.members = parsedAs(inMembers, rec.Value, len(n.members), len(found)), found
		if !valid {
			p.kind = notAnObject
		}
	}
	return n.members[p.from:p.to], p.kind == inMembers
}

// narrow prepares records [a, b) of r.from for the current stage.
func (r *run) narrow(a, b int) {
	n, reads := &r.out.narrowing, r.current.reads
	clear(n.records[min(b-a, len(n.records)):])
	n.first, n.records = a, append(n.records[:0], r.from.records[a:b]...)
	values := n.values[:0]
	for i := range n.records {
		found, ok := r.membersOf(a + i)
		if !ok {
			continue
		}
		rec, start := &n.records[i], len(values)
		values = append(values, '{')
		for _, m := range found {
			if m.Name&reads != 0 {
				values = append(append(values, rec.Value[m.From:m.To]...), ',')
			}
		}
		values = append(values[:max(len(values)-1, start+1)], '}')
		rec.Value = values[start:len(values):len(values)]
	}
	n.values = values
}

// widen replaces the value of a record that the module made from record i with the whole one.
func (r *run) widen(i int, made *record.Record) error {
	n := &r.out.narrowing
	found, ok := r.membersOf(i)
	if !ok {
		return nil
	}
	original, given := r.from.records[i].Value, n.records[i-n.first].Value
	if sameBytes(made.Value, given) { // inherited
		made.Value = original
		return nil
	}
	if n.changed, ok = n.outputs.Find(&r.pipeline.finder, n.changed[:0], made.Value); !ok {
		return errNotWidened
	}
	changed, whole, from := n.changed, n.whole[:0], len(n.members)
	var copied, shift int32 // in original; from there to whole
	next := int32(len("{")) // in made.Value
	for _, m := range found {
		moved := members.Member{From: m.From + shift, Name: m.Name}
		if m.Name&r.current.reads != 0 {
			if len(changed) == 0 || changed[0].Name != m.Name || changed[0].From != next {
				return errNotWidened
			}
			c := changed[0]
			whole = append(append(whole, original[copied:m.From]...), made.Value[c.From:c.To]...)
			changed, copied, shift, next = changed[1:], m.To, int32(len(whole))-m.To, c.To+1
		}
		moved.To = m.To + shift
		n.members = append(n.members, moved)
	}
	if len(made.Value) != max(int(next), len("{}")) {
		return errNotWidened
	}
	n.whole, n.waste = append(whole, original[copied:]...), n.waste+len(made.Value)
	made.Value = r.out.arena.Copy(n.whole)
	r.out.parses.results[i] = parsedAs(inMembers, made.Value, from, len(n.members))
	return nil
}
