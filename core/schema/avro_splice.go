package schema

import (
	"encoding/binary"

	"github.com/wasmill/wasmill/core/schema/jsondoc"
)

// avroSplicer is avroWriter for the most common edit, without an index of either text. The JSON must be what avroReader has
// made, except that strings in records and unions may be replaced with plain ones. The original must be valid, and have no
// union with twins. After a result of false, the splicer must not be used again.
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
			return s.replace(t, made)
		}
	default:
	}
	return s.unchanged(t)
}

// replace handles a string.
func (s *avroSplicer) replace(t *avroType, made []byte) bool {
	k := &s.original
	from := k.at
	n, _ := k.long()
	if k.at += int(n); string(k.in[k.at-int(n):k.at]) == string(made) {
		return true
	}
	s.out = append(binary.AppendVarint(append(s.out, k.in[s.copied:from]...), int64(len(made))), made...)
	s.copied = k.at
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
