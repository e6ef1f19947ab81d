package pipeline

import (
	"errors"
	"slices"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/wasm/abi"
	"github.com/wasmill/wasmill/wasm/pipeline/internal/members"
)

// Adjacent stages with StageSpec.Members share one parse of each JSON value. Their modules get an object with only the
// members that they read, and the members that they change are written back. A module gets any value whole that is not
// known to be a valid object, so it alone decides what is invalid. Stages with an indexingCodec share its indexes likewise.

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

// parsed is the result of searching one value.
type parsed struct {
	start    *byte // with size, identifies the value, whose bytes never change during a run
	size     int32
	from, to int32 // in narrowing.members, or in narrowing.indexes
	valid    bool
	indexed  bool // the result is that of an indexingCodec
}

// describes reports whether p is a result for a value.
func (p *parsed) describes(value []byte) bool {
	return len(value) > 0 && p.start == &value[0] && int(p.size) == len(value)
}

// narrowing is the state of the stages that share a parse.
type narrowing struct {
	members []members.Member // of all values of the run
	indexes []int32          // likewise
	parsed  []parsed         // beside run.from.records
	own     []parsed         // memory of parsed for the first of the stages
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
	const memberBytes, indexBytes = 16, 4
	return memberBytes*len(n.members) + indexBytes*len(n.indexes)
}

// overhead is what the run would not have made with whole values.
func (n *narrowing) overhead() int { return n.bytes() + n.waste }

func (n *narrowing) reset() {
	clear(n.own)
	clear(n.records)
	if n.bytes() > maxCallBytes {
		n.members, n.indexes = nil, nil
	}
	n.indexes = n.indexes[:0]
	n.inputs.Reset()
	n.members, n.parsed, n.own, n.records, n.waste = n.members[:0], nil, n.own[:0], n.records[:0], 0
}

// begin takes over the results of the previous stage, if it has any.
func (n *narrowing) begin(from *set) {
	n.outputs.Reset()
	if n.parsed = from.parsed; len(n.parsed) == 0 {
		clear(n.own)
		n.own = slices.Grow(n.own[:0], len(from.records))[:len(from.records)]
		n.parsed = n.own
	}
}

// indexOf returns the index that was kept for a value of the stage's record i, or nil.
func (n *narrowing) indexOf(i int, value []byte) []int32 {
	if p := &n.parsed[i]; p.indexed && p.describes(value) {
		return n.indexes[p.from:p.to]
	}
	return nil
}

// keepIndex copies a new index of a value of the stage's record i. It omits one with more elements than the value has bytes, so
// that a wide schema cannot multiply the memory of a run.
func (n *narrowing) keepIndex(i int, value []byte, index []int32) {
	if len(index) == 0 || len(index) > len(value) {
		return
	}
	if kept := n.indexOf(i, value); kept != nil && &kept[0] == &index[0] {
		return
	}
	from := len(n.indexes)
	n.indexes = append(n.indexes, index...)
	n.parsed[i] = parsed{start: &value[0], size: int32(len(value)), from: int32(from), to: int32(len(n.indexes)), indexed: true}
}

// membersOf returns the members of record i of r.from that any stage reads. It is false if the record stays whole.
func (r *run) membersOf(i int) ([]members.Member, bool) {
	n, rec := &r.out.narrowing, &r.from.records[i]
	if len(rec.Value) == 0 || abi.RecordSize(rec, abi.AllFields) > maxNarrowedBytes {
		return nil, false
	}
	p := &n.parsed[i]
	if p.indexed || !p.describes(rec.Value) {
		*p = parsed{start: &rec.Value[0], size: int32(len(rec.Value)), from: int32(len(n.members))}
		n.members, p.valid = n.inputs.Find(&r.pipeline.finder, n.members, rec.Value)
		p.to = int32(len(n.members))
	}
	return n.members[p.from:p.to], p.valid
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
	if len(made.Value) == len(given) && &made.Value[0] == &given[0] { // inherited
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
	n.parsed[i] = parsed{start: &made.Value[0], size: int32(len(made.Value)), from: int32(from), to: int32(len(n.members)), valid: true}
	return nil
}
