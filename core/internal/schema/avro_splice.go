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
	copied   int    // the bytes of the original before this offset are in out, or are replaced
	rest     []byte // of the JSON
	out      []byte
}

func (s *avroSplicer) expect(c byte) bool {
	if len(s.rest) == 0 || s.rest[0] != c {
		return false
	}
	s.rest = s.rest[1:]
	return true
}

func (s *avroSplicer) expectText(text string) bool {
	if len(s.rest) < len(text) || string(s.rest[:len(text)]) != text {
		return false
	}
	s.rest = s.rest[len(text):]
	return true
}

// record takes the fields from their places in the original, or from the current offset on if places is nil.
func (s *avroSplicer) record(t *avroType, places []jsondoc.Span) bool {
	if !s.expect('{') {
		return false
	}
	for i := range t.fields {
		f := &t.fields[i]
		if places != nil {
			s.original.at = int(places[i].From)
		}
		if i > 0 && !s.expect(',') || !s.expectText(f.key) || !s.expect(':') || !s.value(f.typ) {
			return false
		}
	}
	return s.expect('}')
}

func (s *avroSplicer) value(t *avroType) bool {
	k := &s.original
	if t.kind == avroUnion && k.in[k.at] < 0x80 { // avroWriter would shorten a padded index
		branch, _ := k.long()
		t = t.branches[branch]
	}
	switch {
	case t.kind == avroRecord:
		return s.record(t, nil)
	case t.kind == avroString && len(s.rest) > 0 && s.rest[0] == '"':
		if end := 1 + jsondoc.PlainPrefix(s.rest[1:]); end < len(s.rest) && s.rest[end] == '"' {
			made := s.rest[1:end]
			s.rest = s.rest[end+1:]
			return s.replace(t, made)
		}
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
	if r.err != nil || len(s.rest) < len(r.out) || string(s.rest[:len(r.out)]) != string(r.out) {
		return false
	}
	s.rest = s.rest[len(r.out):]
	return true
}

// finish returns the payload, if the JSON has ended.
func (s *avroSplicer) finish() ([]byte, bool) {
	return append(s.out, s.original.in[s.copied:]...), len(s.rest) == 0
}
