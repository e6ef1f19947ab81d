package schema

import (
	"bytes"
	"slices"

	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/wasmill/wasmill/core/schema/jsondoc"
)

// printPlanned is print for a result of planFor.
func (p *protoPrinter) printPlanned(plan *protoPlan, payload []byte, at int) ([]byte, error) {
	places := make([]jsondoc.Span, 0, 32)
	planned := plannedPrinter{*p, &places}
	err := planned.object(plan, payload, at)
	return planned.out, err
}

// plannedPrinter is protoPrinter for canonical payloads.
type plannedPrinter struct {
	protoPrinter
	places *[]jsondoc.Span // see Scratch.places
}

// begin prepares a zero printer in place. A copy of a new one would take as long as printing a field.
func (p *plannedPrinter) begin(w *Scratch, out []byte, limits output) {
	p.out, p.output, p.places = out, limits, &w.places
}

// eachField visits the places of the fields in the end of in, until visit returns false.
func (p *plannedPrinter) eachField(plan *protoPlan, in []byte, at int, visit func(f *protoStep, place jsondoc.Span) bool) (all bool) {
	base := len(*p.places)
	*p.places, all = plan.locate(*p.places, in, at), true
	for i := 0; all && i < len(plan.fields); i++ {
		all = visit(&plan.fields[i], (*p.places)[base+i])
	}
	*p.places = (*p.places)[:base]
	return all
}

// isShown reports whether the JSON has a field.
func (f *protoStep) isShown(place jsondoc.Span) bool { return place.From < place.To || !f.presence }

func (p *plannedPrinter) object(plan *protoPlan, in []byte, at int) (err error) {
	p.out = append(p.out, '{')
	p.eachField(plan, in, at, func(f *protoStep, place jsondoc.Span) bool {
		err = p.member(f, in, place)
		return err == nil
	})
	p.out = append(p.out, '}')
	return err
}

func (p *plannedPrinter) member(f *protoStep, in []byte, place jsondoc.Span) error {
	if !f.isShown(place) {
		return nil
	}
	p.separate()
	p.out = append(p.out, f.key...)
	return p.values(f, in[:place.To], int(place.From))
}

// values prints a field, which is the end of in.
func (p *plannedPrinter) values(f *protoStep, in []byte, at int) (err error) {
	tagBytes := f.tagBytes
	switch {
	case f.isMap:
		return p.entries(f, in, at)
	case !f.list && at == len(in) && f.message != nil: // the value of a map entry
		return p.object(f.message, nil, 0)
	case !f.list && at == len(in):
		return p.single(f.descriptor, f.descriptor.Default())
	case !f.list:
		_, err = p.value(f, in, at+tagBytes)
		return err
	case f.packed && at < len(in):
		length, end := delimited(in, at+tagBytes)
		at, tagBytes = end-int(length), 0
	}
	for p.out = append(p.out, '['); at < len(in) && err == nil; {
		p.separate()
		at, err = p.value(f, in, at+tagBytes)
	}
	p.out = append(p.out, ']')
	return err
}

func (p *plannedPrinter) value(f *protoStep, in []byte, at int) (end int, err error) {
	end = f.shortText(in, at)
	value := uint64(end - at - 1)
	if end == 0 {
		value, end = f.read(in, at)
	}
	switch f.kind {
	case protoreflect.MessageKind:
		return end, p.object(f.message, in[:end], end-int(value))
	case protoreflect.StringKind:
		if text := in[end-int(value) : end]; jsondoc.PlainPrefix(text) == len(text) {
			p.out = append(append(append(p.out, '"'), text...), '"')
			return end, p.admit(len(p.out))
		}
	default:
	}
	return end, p.single(f.descriptor, f.scalar(value, in, end))
}

// mapEntry is an entry of a map with string keys. Its value is the field at the end of in.
type mapEntry struct {
	key, in []byte
	at      int
}

// mapEntryBytes is the size of a mapEntry, and at least that of a mapMember.
const mapEntryBytes = 56

// entries prints a map, which is the end of in. The last entry of a key counts.
func (p *plannedPrinter) entries(f *protoStep, in []byte, at int) error {
	keyField, valueField := &f.message.fields[entryKey], &f.message.fields[entryValue]
	all := make([]mapEntry, 0, 8)
	for at < len(in) {
		length, end := delimited(in, at+f.tagBytes)
		e := mapEntry{in: in[:end], at: end - int(length)}
		if length > 0 && uint64(in[e.at]) == keyField.tag {
			length, e.at = delimited(in, e.at+keyField.tagBytes)
			e.key = in[e.at-int(length) : e.at]
		}
		if err := p.meter.Charge(growth * mapEntryBytes); err != nil {
			return err
		}
		all, at = append(all, e), end
	}
	slices.SortStableFunc(all, func(a, b mapEntry) int { return bytes.Compare(a.key, b.key) })
	p.out = append(p.out, '{')
	for i, e := range all {
		if i+1 < len(all) && bytes.Equal(e.key, all[i+1].key) {
			continue
		}
		if err := admitString(&p.output, len(p.out), e.key); err != nil {
			return err
		}
		p.separate()
		p.out = append(jsondoc.AppendString(p.out, e.key), ':')
		if err := p.values(valueField, e.in, e.at); err != nil {
			return err
		}
	}
	p.out = append(p.out, '}')
	return nil
}
