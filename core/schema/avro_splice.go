package schema

import (
	"bytes"
	"encoding/binary"
	"math"
	"strconv"

	"github.com/wasmill/wasmill/core/schema/jsondoc"
)

// avroSplicer is avroWriter for the most common edit, without an index of either text. The JSON must be what avroReader has
// made, except that strings, integers and doubles outside maps may be replaced with plain ones. The original must be valid, and
// have no union with twins. After a result of false, the splicer must not be used again.
type avroSplicer struct {
	*Scratch
	rendered output // of Scratch.text
	original avroSkipper
	copied   int // the bytes of the original before this offset are in out, or are replaced
	rest     jsondoc.Cursor
	out      []byte
}

func (s *avroSplicer) record(t *avroType) bool {
	for i := range t.fields {
		if !s.field(t, i) {
			return false
		}
	}
	return (len(t.fields) > 0 || s.rest.SkipByte('{')) && s.rest.SkipByte('}')
}

// field handles a field of a record, with the brace or comma before it.
func (s *avroSplicer) field(t *avroType, i int) bool {
	f, before := &t.fields[i], byte(',')
	if i == 0 {
		before = '{'
	}
	return s.rest.SkipByte(before) && jsondoc.Skip(&s.rest, f.key) && s.rest.SkipByte(':') && s.value(f.typ)
}

func (s *avroSplicer) value(t *avroType) bool {
	k := &s.original
	if t.kind == avroUnion && k.in[k.at] < 0x80 { // avroWriter would shorten a padded index
		branch, _ := k.long()
		t = t.branches[branch]
	}
	switch t.kind {
	case avroRecord:
		return s.record(t)
	case avroString:
		if made, ok := s.rest.PlainString(); ok {
			return s.string(t, made)
		}
	case avroInt, avroLong:
		if made, ok := s.rest.PlainNumber(); ok {
			return s.integer(t, made)
		}
	case avroDouble:
		if made, ok := s.rest.PlainNumber(); ok {
			return s.double(made)
		}
	case avroArray:
		from := k.at
		if count, _ := k.long(); count > 0 && k.in[k.at-1] != 0 { // avroWriter would shorten a padded count
			return s.elements(t.items, count)
		}
		k.at = from
	default:
	}
	return s.unchanged(t)
}

// elements handles an array of one block, after its count.
func (s *avroSplicer) elements(t *avroType, count int64) bool {
	for before := byte('['); count > 0; count, before = count-1, ',' {
		if !s.rest.SkipByte(before) || !s.value(t) {
			return false
		}
	}
	k := &s.original
	k.at++
	return k.in[k.at-1] == 0 && s.rest.SkipByte(']')
}

// cut leaves out the original from an offset to the current one, and returns the output up to there.
func (s *avroSplicer) cut(from int) []byte {
	out := append(s.out, s.original.in[s.copied:from]...)
	s.copied = s.original.at
	return out
}

func (s *avroSplicer) integer(t *avroType, made []byte) bool {
	from := s.original.at
	old, _ := s.original.long()
	n, err := strconv.ParseInt(string(made), 10, 64)
	switch {
	case err != nil, t.kind == avroInt && int64(int32(n)) != n, bytes.HasPrefix(made, []byte("-0")):
		return false
	case n == old:
		return true
	}
	s.out = binary.AppendVarint(s.cut(from), n)
	return t.fitsLogicalType(n, nil)
}

func (s *avroSplicer) double(made []byte) bool {
	from := s.original.at
	s.original.at += 8
	old := binary.LittleEndian.Uint64(s.original.in[from:])
	f, _ := strconv.ParseFloat(string(made), 64) // a plain number is in range
	if math.Float64bits(f) == old {
		return true
	}
	s.out = binary.LittleEndian.AppendUint64(s.cut(from), math.Float64bits(f))
	return f != math.Float64frombits(old) // sameFloat decides the sign of a zero
}

func (s *avroSplicer) string(t *avroType, made []byte) bool {
	k := &s.original
	from := k.at
	n, _ := k.long()
	if k.at += int(n); string(k.in[k.at-int(n):k.at]) == string(made) {
		return true
	}
	s.out = append(binary.AppendVarint(s.cut(from), int64(len(made))), made...)
	return t.fitsLogicalType(int64(len(made)), made)
}

// unchanged reports whether the JSON continues with that of the next value in the original.
func (s *avroSplicer) unchanged(t *avroType) bool {
	k := &s.original
	r := avroReader{in: k.in, at: k.at, out: s.text[:0], output: s.rendered}
	r.value(t, jsondoc.Span{}, 1)
	s.text, s.rendered, k.at = r.out, r.output, r.at
	return r.err == nil && jsondoc.Skip(&s.rest, r.out)
}
