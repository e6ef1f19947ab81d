package schema

import (
	"errors"
	"math"
	"slices"

	"github.com/wasmill/wasmill/core/schema/jsondoc"
)

// avroSelection is the selectedFormat of an Avro record.
type avroSelection struct {
	whole     *avroFormat
	part      avroFormat // a record of the selected fields
	positions []int      // of those in the whole record, ascending
}

func (f *avroFormat) selection(names []string) *Selection {
	if f.root.kind != avroRecord {
		return nil
	}
	root := &avroType{kind: avroRecord, name: f.root.name, positions: map[string]int{}}
	sel := &avroSelection{whole: f, part: avroFormat{root: root}}
	for _, name := range names {
		if at, ok := f.root.positions[name]; ok && !slices.Contains(sel.positions, at) {
			sel.positions = append(sel.positions, at)
		}
	}
	slices.Sort(sel.positions)
	for i, at := range sel.positions {
		field := f.root.fields[at]
		if field.typ.ambiguous { // the effort that is allowed for it depends on the length of the whole text
			return nil
		}
		root.fields, root.positions[field.name] = append(root.fields, field), i
	}
	return &Selection{format: sel, stamp: f.stamp, fields: len(f.root.fields)}
}

func (s *avroSelection) locate(bounds []int32, payload []byte, budget int) (left int, ok bool) {
	k := avroSkipper{in: payload, budget: budget}
	bounds[0] = 0
	ok = k.fields(s.whole.root.fields, 1, bounds[1:]) && k.at == len(payload)
	return k.budget, ok
}

func (s *avroSelection) appendJSON(w *Scratch, dst, payload []byte, index Index) ([]byte, error) {
	r := avroReader{in: payload} // see plannedPrinter.begin
	r.out, r.output = append(dst, '{'), outputFor(w.Meter, dst, payload)
	for i, position := range s.positions {
		f := &s.part.root.fields[i]
		if i > 0 {
			r.out = append(r.out, ',')
		}
		r.out, r.at = append(append(r.out, f.key...), ':'), int(index.field(position).From)
		if r.value(f.typ, jsondoc.Span{}, 1); r.err != nil {
			return r.out, inField(f.name, r.err)
		}
	}
	return append(r.out, '}'), nil
}

func (s *avroSelection) encode(w *Scratch, dst, text, payload []byte, index Index) (_ []byte, err error) {
	w.part = w.part[:0]
	for _, position := range s.positions {
		old := index.field(position)
		w.part = append(w.part, payload[old.From:old.To]...)
	}
	if w.changed, err = s.part.encode(w, w.changed[:0], text, w.part); err != nil {
		return nil, err
	}
	if err := w.Meter.Charge(growth * (len(payload) + len(w.changed))); err != nil {
		return nil, err
	}
	made, copied := avroSkipper{in: w.changed, budget: math.MaxInt, trusted: true}, int32(0)
	for i, position := range s.positions {
		old, from := index.field(position), made.at
		if !made.value(s.part.root.fields[i].typ, 1) {
			return nil, errors.New("an encoded field cannot be read")
		}
		dst, copied = append(append(dst, payload[copied:old.From]...), w.changed[from:made.at]...), old.To
	}
	return append(dst, payload[copied:]...), nil
}

func (s *avroSelection) splice(w *Scratch, dst, text, payload []byte, index Index) (_ []byte, ok bool) {
	if len(s.positions) == 0 {
		return nil, false
	}
	splicer := avroSplicer{Scratch: w, rendered: outputFor(w.Meter, nil, payload), original: avroSkipper{in: payload}, rest: text, out: dst}
	for i, position := range s.positions {
		lead := len(splicer.out) - splicer.copied
		if splicer.original.at = int(index.field(position).From); !splicer.field(s.part.root, i) {
			return nil, false
		}
		w.spliced.resize(position, len(splicer.out)-splicer.copied-lead)
	}
	return append(splicer.out, payload[splicer.copied:]...), string(splicer.rest) == "}"
}
