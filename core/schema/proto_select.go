package schema

import (
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/wasmill/wasmill/core/schema/jsondoc"
)

// protoSelection is the selectedFormat of the first message of a file. It covers only canonical payloads; see protoPlan.
type protoSelection struct {
	format *protoFormat
	plan   *protoPlan
	chosen []bool       // by the index of the field
	fields []*protoStep // the chosen ones, in the order of the JSON
}

func (f *protoFormat) selection(names []string, renames *Renames) *Selection {
	if f.file.Messages().Len() == 0 {
		return nil
	}
	message := f.file.Messages().Get(0)
	if renames != nil && renames.incomplete[protoObject{message, f.extensions}] {
		return nil
	}
	s := &protoSelection{format: f, plan: f.plans()[message], chosen: make([]bool, message.Fields().Len())}
	for _, name := range names {
		if fd := message.Fields().ByName(protoreflect.Name(name)); fd != nil {
			s.chosen[fd.Index()] = true
		}
	}
	for i, chosen := range s.chosen {
		if chosen {
			s.fields = append(s.fields, &s.plan.fields[i])
		}
	}
	return &Selection{format: s, stamp: f.stamp, fields: len(s.plan.marshaled)}
}

func (s *protoSelection) locate(bounds []int32, payload []byte, budget int) (left int, ok bool) {
	c := protoChecker{budget: budget}
	ok = len(payload) > 0 && payload[0] == 0 && c.message(s.plan, payload, 1, 0, bounds)
	return c.budget, ok
}

// placeIn returns the range of a top-level field. It is empty for a field that no canonical payload has.
func (f *protoStep) placeIn(index Index) jsondoc.Span {
	if f.position < 0 {
		return jsondoc.Span{}
	}
	return index.field(f.position)
}

func (s *protoSelection) appendJSON(w *Scratch, dst, payload []byte, index Index) ([]byte, error) {
	var p plannedPrinter
	p.begin(w, append(dst, '{'), outputFor(w.Meter, dst, payload))
	for _, f := range s.fields {
		if err := p.member(f, payload, f.placeIn(index)); err != nil {
			return p.out, err
		}
	}
	return append(p.out, '}'), nil
}

func (s *protoSelection) encode(w *Scratch, dst, text, payload []byte, index Index) ([]byte, error) {
	return s.format.encodeSome(w, dst, text, &keptFields{payload, s.chosen, index})
}

func (s *protoSelection) splice(w *Scratch, dst, text, payload []byte, index Index) (_ []byte, ok bool) {
	splicer := protoSplicer{rest: text, out: dst}
	splicer.printer.begin(w, w.text, outputFor(w.Meter, nil, payload))
	if !s.plan.ordered || !splicer.rest.SkipByte('{') {
		return nil, false
	}
	copied, members := int32(0), 0
	for _, f := range s.fields {
		place := f.placeIn(index)
		if f.position >= 0 {
			splicer.out, copied = append(splicer.out, payload[copied:place.From]...), place.To
		}
		before := len(splicer.out)
		if !splicer.member(f, payload, place, &members) {
			return nil, false
		}
		w.spliced.resize(f.position, len(splicer.out)-before-int(place.To-place.From))
	}
	w.text = splicer.printer.out
	return append(splicer.out, payload[copied:]...), string(splicer.rest) == "}"
}

// protoSplicer is avroSplicer for canonical payloads: the JSON must be what plannedPrinter has made, except that strings outside
// lists may be replaced with plain ones.
type protoSplicer struct {
	printer plannedPrinter
	rest    jsondoc.Cursor
	out     []byte
}

func (s *protoSplicer) object(plan *protoPlan, in []byte, at int) bool {
	members := 0
	return plan.ordered && s.rest.SkipByte('{') && s.printer.eachField(plan, in, at, func(f *protoStep, place jsondoc.Span) bool {
		return s.member(f, in, place, &members)
	}) && s.rest.SkipByte('}')
}

// member handles a field with its name. members counts those of the object so far.
func (s *protoSplicer) member(f *protoStep, in []byte, place jsondoc.Span, members *int) bool {
	if !f.isShown(place) {
		return true
	}
	*members++
	return (*members == 1 || s.rest.SkipByte(',')) && jsondoc.Skip(&s.rest, f.key) && s.field(f, in[:place.To], int(place.From))
}

// field handles one that is the end of in.
func (s *protoSplicer) field(f *protoStep, in []byte, at int) bool {
	switch {
	case f.list:
	case f.kind == protoreflect.StringKind:
		if made, ok := s.rest.PlainString(); ok {
			if len(made) > 0 || f.presence {
				s.out = protowire.AppendBytes(protowire.AppendVarint(s.out, f.tag), made)
			}
			return true
		}
	case f.kind == protoreflect.MessageKind && at < len(in):
		length, end := delimited(in, at+f.tagBytes)
		s.out = protowire.AppendVarint(s.out, f.tag)
		start := len(s.out)
		ok := s.object(f.message, in, end-int(length))
		s.out = insertLength(s.out, start)
		return ok
	}
	s.printer.out, s.out = s.printer.out[:0], append(s.out, in[at:]...)
	return s.printer.values(f, in, at) == nil && jsondoc.Skip(&s.rest, s.printer.out)
}
