package schema

import (
	"encoding/binary"

	"github.com/wasmill/wasmill/core/internal/schema/jsondoc"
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

// record takes the fields from their places in the original, or from the current offset on if places is nil.
func (s *avroSplicer) record(t *avroType, places []jsondoc.Span) bool {
	if !s.rest.SkipByte('{') {
		return false
	}
	for i := range t.fields {
		f := &t.fields[i]
		if places != nil {
			s.original.at = int(places[i].From)
		}
		if i > 0 && !s.rest.SkipByte(',') || !jsondoc.Skip(&s.rest, f.key) || !s.rest.SkipByte(':') || !s.value(f.typ) {
			return false
		}
	}
	return s.rest.SkipByte('}')
}

func (s *avroSplicer) value(t *avroType) bool {
	k := &s.original
	if t.kind == avroUnion && k.in[k.at] < 0x80 { // avroWriter would shorten a padded index
		branch, _ := k.long()
		t = t.branches[branch]
	}
	switch t.kind {
	case avroRecord:
		return s.record(t, nil)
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

// finish returns the payload, if the JSON has ended.
func (s *avroSplicer) finish() ([]byte, bool) {
	return append(s.out, s.original.in[s.copied:]...), len(s.rest) == 0
}
