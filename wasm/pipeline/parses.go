package pipeline

import "slices"

// parsed is the result of searching one value. With at most four fields, the compiler keeps it in registers.
type parsed struct {
	start *byte // with size, identifies the value, whose bytes never change during a run
	size  int32
	parsedRange
	kind parsedKind
}

type parsedRange struct{ from, to int32 }

type parsedKind uint8

const (
	notAnObject parsedKind = iota
	inMembers              // the range is in narrowing.members
	inIndexes              // the range is in parses.indexes, and is from an indexingCodec
)

func parsedAs(kind parsedKind, value []byte, from, to int) parsed {
	return parsed{&value[0], int32(len(value)), parsedRange{int32(from), int32(to)}, kind}
}

// describes reports whether p is a result for a value.
func (p *parsed) describes(value []byte) bool {
	return len(value) > 0 && p.start == &value[0] && int(p.size) == len(value)
}

// parses passes what a stage has learned about each value on to the next stage.
type parses struct {
	results []parsed // beside run.from.records
	own     []parsed // memory of results for the first of the stages
	indexes []int32  // of all values of the run
}

// bytes is the memory that grows with the run.
func (p *parses) bytes() int { return 4 * len(p.indexes) }

func (p *parses) reset() {
	if clear(p.own); p.bytes() > maxCallBytes {
		p.indexes = nil
	}
	p.results, p.own, p.indexes = nil, p.own[:0], p.indexes[:0]
}

// begin takes over the results of the previous stage, if it has any.
func (p *parses) begin(from *set) {
	if p.results = from.parsed; len(p.results) == 0 {
		clear(p.own)
		p.own = slices.Grow(p.own[:0], len(from.records))[:len(from.records)]
		p.results = p.own
	}
}

// indexOf returns the index that was kept for a value of the stage's record i, or nil.
func (p *parses) indexOf(i int, value []byte) []int32 {
	if result := &p.results[i]; result.kind == inIndexes && result.describes(value) {
		return p.indexes[result.from:result.to]
	}
	return nil
}

// keepIndex copies a new index of a value of the stage's record i. It omits one with more elements than the value has bytes, so
// that a wide schema cannot multiply the memory of a run.
func (p *parses) keepIndex(i int, value []byte, index []int32) {
	if len(index) == 0 || len(index) > len(value) {
		return
	}
	if kept := p.indexOf(i, value); kept != nil && &kept[0] == &index[0] {
		return
	}
	from := len(p.indexes)
	p.indexes = append(p.indexes, index...)
	p.results[i] = parsedAs(inIndexes, value, from, len(p.indexes))
}
