package pipeline

import (
	"slices"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/wasm/abi"
)

// Kind is what became of an input record.
type Kind uint8

// The outcomes of a record.
const (
	Kept     Kind = iota // written to the topic, unchanged
	Changed              // written to the topic, but not as it was, or with further records
	Dropped              // not written
	Rejected             // refused; nothing that came of it is written to any topic
	Routed               // written to other topics only
)

func (k Kind) String() string {
	return [...]string{"kept", "changed", "dropped", "rejected", "routed"}[k]
}

// Verdict is what became of one input record, and why when a stage rejected it or failed on it.
type Verdict struct {
	Kind    Kind
	Code    uint16 // the module's own number; 0 when the module did not give one
	Message string
	Stage   int  // the last stage that did more than keep it; -1: none
	Failed  bool // that stage failed on it, and Kind is what on_error made of it
	// Discarded distinguishes a record that was dropped after a rejection or failure from one that was filtered out.
	Discarded bool
}

// Emitted is a record that comes out of a pipeline.
type Emitted struct {
	*record.Record        // one of the input's, if it is as it was; it must not be changed
	Source         int    // index of the input record that it comes from
	Extra          bool   // Own: not the first of its source, so it has no offset among the input's; OffsetDelta is -1
	Intact         bool   // Own: it is its source, unchanged
	DeadLetter     bool   // Routed: as in Leaving
	Partition      int32  // Routed; abi.ByKey: the broker chooses
	Topic          string // Routed
}

// Span is input records that follow each other: from First up to, without, End.
type Span struct{ First, End int }

// Result is the output of a run. Its records use the memory of the result or of the run's input and are void
// after the next run with the same result. The zero Result is ready to use; reusing one saves allocations.
type Result struct {
	// Kept are the input records that the topic gets, if OnlyFiltered.
	Kept []Span
	// Verdicts and Own are empty if Brief.
	Verdicts []Verdict // one per input record
	Own      []Emitted // records of this topic; their sources never decrease
	Routed   []Emitted // records of other topics
	Faults   []Fault   // in the order in which they occurred
	Lookups  []Lookups // of the stages that have read tables
	Composer any       // the memory of a caller that uses Compose; no run changes it

	outcomes []Outcome // beside Verdicts

	records int  // of the input
	left    int  // records of this topic
	brief   bool // see Brief
	seen    int  // if brief: how many records have been dropped or kept
	changed bool // some own record is not an input record
	refused bool // some verdict is Rejected
	arena   abi.Arena
	actions []abi.Action
	offered []abi.Action // of the last offer
	sets    [2]set       // what one stage leaves for the next; stages use them alternately
	run     run
	halves  *[2]half // of Split

	decoding  decoding
	narrowing narrowing
	framing   framing
	parses    parses
}

// set is what a stage sees. The slices have equal lengths.
type set struct {
	records []record.Record
	sources []int32
	intact  []bool   // the record is its source, unchanged
	timed   []bool   // the record comes of a timer; empty in a run without state
	parsed  []parsed // empty unless the previous stage got narrowed values, or had an indexingCodec
}

func (s *set) reset() {
	clear(s.records)
	clear(s.parsed)
	s.parsed = s.parsed[:0]
	s.records, s.sources, s.intact, s.timed = s.records[:0], s.sources[:0], s.intact[:0], s.timed[:0]
}

// appendRecord copies a record once. append copies it through a temporary, and the second copy stalls on the first.
func appendRecord(list []record.Record, r *record.Record) []record.Record {
	list = slices.Grow(list, 1)[:len(list)+1]
	list[len(list)-1] = *r
	return list
}

// source returns the index of the input record that record i comes from.
func (s *set) source(i int) int32 {
	if s.sources == nil {
		return int32(i)
	}
	return s.sources[i]
}

// sharesSource reports whether another record comes from the same input record as record i.
func (s *set) sharesSource(i int) bool {
	return i > 0 && s.source(i-1) == s.source(i) || i+1 < len(s.records) && s.source(i+1) == s.source(i)
}

// Unchanged reports that the topic gets exactly the input's records. Copies may have been routed besides.
func (r *Result) Unchanged() bool { return !r.changed && r.left == r.records }

// OnlyFiltered reports that the topic gets some or all of the input's records and no others.
func (r *Result) OnlyFiltered() bool { return !r.changed }

// Brief reports that the records were kept or dropped and that there is no more to say about any: Kept tells which.
func (r *Result) Brief() bool { return r.brief }

// Left is the number of records that the topic gets.
func (r *Result) Left() int { return r.left }

func (r *Result) reset(records int, brief bool) {
	clear(r.Own)
	clear(r.Routed)
	clear(r.actions)
	clear(r.offered[:cap(r.offered)])
	clear(r.Faults)
	r.Faults, r.Lookups = r.Faults[:0], r.Lookups[:0]
	r.Kept, r.Verdicts, r.Own, r.Routed, r.actions = r.Kept[:0], r.Verdicts[:0], r.Own[:0], r.Routed[:0], r.actions[:0]
	r.records, r.left, r.brief, r.seen, r.changed, r.refused = records, 0, brief, 0, false, false
	r.arena.Reset()
	r.narrowing.reset()
	r.parses.reset()
	r.sets[0].reset()
	r.sets[1].reset()
	if !brief {
		r.undecided()
	}
}

// undecided makes a verdict for every record, which is dropped unless more is said.
func (r *Result) undecided() {
	r.Verdicts = slices.Grow(r.Verdicts[:0], r.records)[:r.records]
	for i := range r.Verdicts {
		r.Verdicts[i] = Verdict{Kind: Dropped, Stage: -1}
	}
	r.outcomes = slices.Grow(r.outcomes[:0], r.records)[:r.records]
	clear(r.outcomes)
}

// addOwn adds a record to Own. It is filled in where it stays, which is faster than to copy it there.
func (r *Result) addOwn(rec *record.Record, source int, intact bool) {
	r.Own = append(r.Own, Emitted{})
	e := &r.Own[len(r.Own)-1]
	e.Record, e.Source, e.Intact, e.Partition = rec, source, intact, abi.ByKey
}

// keep adds input records to Kept.
func (r *Result) keep(a, b int) {
	if n := len(r.Kept); n > 0 && r.Kept[n-1].End == a {
		r.Kept[n-1].End = b
		return
	}
	r.Kept = append(r.Kept, Span{a, b})
}

// finish sets the verdicts from the records that the last stage left.
func (r *Result) finish(input []record.Record) {
	if r.brief {
		for _, s := range r.Kept {
			r.left += s.End - s.First
		}
		return
	}
	if r.refused {
		r.Own, r.Routed = r.withoutRejected(r.Own), r.withoutRejected(r.Routed)
	}
	for i := range r.Routed {
		r.Verdicts[r.Routed[i].Source].Kind = Routed
	}
	last := -1
	for i := range r.Own {
		e := &r.Own[i]
		v := &r.Verdicts[e.Source]
		switch e.Extra = e.Source == last; {
		case e.Extra:
			e.OffsetDelta, v.Kind = noOffset, Changed
		case e.Intact:
			v.Kind = Kept
		default:
			e.OffsetDelta, v.Kind = input[e.Source].OffsetDelta, Changed
		}
		r.changed = r.changed || v.Kind == Changed
		last = e.Source
	}
	r.sumUp()
}

// sumUp follows when Own is complete.
func (r *Result) sumUp() {
	r.left = len(r.Own)
	for i := 0; i < r.left && !r.changed; i++ {
		r.keep(r.Own[i].Source, r.Own[i].Source+1)
	}
}

// withoutRejected removes the records that come of a rejected source.
func (r *Result) withoutRejected(list []Emitted) []Emitted {
	return slices.DeleteFunc(list, func(e Emitted) bool { return r.Verdicts[e.Source].Kind == Rejected })
}
