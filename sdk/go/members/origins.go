package members

import (
	"cmp"
	"slices"
)

// Origins says where the objects of a written value come from. An encoder needs that for what JSON omits, such as the branch of a
// union. Objects are numbered in the order of their opening braces.
type Origins struct {
	Of     []int32 // for each object of the output, its number in the input, or one of the constants
	Inputs int     // the number of objects in the input
}

// The origins of objects that are not known to be objects of the input. Package core/schema/jsondoc has the same values.
const (
	New        int32 = -1 - iota
	Unassigned       // an element of an array that the module has returned without an origin
	Opaque           // a part of JSON text from the module
)

// trace is the log of a write. Its lists ascend.
type trace struct {
	copies     []span // of the input
	opaque     []span
	unassigned []int // offsets in the output
}

// span is a range of the output. from is its offset in the input.
type span struct{ at, length, from int }

// Origins repeats a Write that has succeeded. The result of that Write becomes invalid.
func (f *Frames) Origins(i int, frame []byte, limit int) (Origins, error) {
	t, work := new(trace), f.sources[i].work
	f.writer.trace, f.sources[i].work = t, 0
	text, same, err := f.Write(i, frame, limit)
	if f.writer.trace, f.sources[i].work = nil, work; err != nil {
		return Origins{}, err
	}
	if same {
		t.copies = append(t.copies[:0], span{length: len(text)})
	}
	inputs, outputs := braces(f.sources[i].text), braces(text)
	origins := Origins{Of: make([]int32, len(outputs)), Inputs: len(inputs)}
	for k, at := range outputs {
		origins.Of[k] = t.originAt(at, inputs)
	}
	return origins, nil
}

// truncate forgets the copies that begin beyond a shortened output. t may be nil.
func (t *trace) truncate(length int) {
	for t != nil && len(t.copies) > 0 && t.copies[len(t.copies)-1].at >= length {
		t.copies = t.copies[:len(t.copies)-1]
	}
}

func (t *trace) originAt(at int, inputs []int) int32 {
	if _, found := spanAt(t.opaque, at); found {
		return Opaque
	}
	if _, found := slices.BinarySearch(t.unassigned, at); found {
		return Unassigned
	}
	if s, found := spanAt(t.copies, at); found {
		if number, found := slices.BinarySearch(inputs, s.from+at-s.at); found {
			return int32(number)
		}
	}
	return New
}

func spanAt(spans []span, at int) (_ span, found bool) {
	next, _ := slices.BinarySearchFunc(spans, at+1, func(s span, at int) int { return cmp.Compare(s.at, at) })
	if next == 0 {
		return span{}, false
	}
	s := spans[next-1]
	return s, at < s.at+s.length
}

// braces returns the offsets of the objects in valid JSON.
func braces(text []byte) (offsets []int) {
	quoted := false
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case c == '\\':
			i++
		case c == '"':
			quoted = !quoted
		case c == '{' && !quoted:
			offsets = append(offsets, i)
		}
	}
	return offsets
}
