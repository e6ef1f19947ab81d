package schema

import (
	"bytes"
	"cmp"
	"errors"
	"iter"
	"slices"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"

	"github.com/wasmill/wasmill/core/schema/jsondoc"
	"github.com/wasmill/wasmill/core/schema/workmem"
)

// encode applies the differences between two JSON forms to the original message, which keeps its unknown fields.
func (f *protoFormat) encode(w *Scratch, dst, text, original []byte) ([]byte, error) {
	return f.encodeSome(w, dst, text, &keptFields{payload: original})
}

// encodeSome is encode for JSON that may omit some fields of the original, which is kept.payload.
func (f *protoFormat) encodeSome(w *Scratch, dst, text []byte, kept *keptFields) ([]byte, error) {
	original := kept.payload
	if err := index(w.Meter, &w.made, text); err != nil {
		return nil, err
	}
	if plan, at := f.planFor(original); plan != nil {
		if out, ok := plan.write(w, append(dst, original[:at]...), kept); ok {
			return out, nil
		}
	}
	m, indexes, err := f.parse(w.Meter, original)
	if err != nil {
		return nil, err
	}
	p := f.printer(w.Meter, w.text[:0], original)
	if err := p.message(m); err != nil {
		return nil, err
	}
	w.text = p.out
	if err := index(w.Meter, &w.old, w.text); err != nil {
		return nil, err
	}
	if err := w.Meter.Charge(pairingBytes*max(len(w.made.Nodes), len(w.old.Nodes)) + 2*(len(text)+len(original))); err != nil {
		return nil, err
	}
	others := map[protoreflect.FieldDescriptor]protoreflect.Value{}
	for i, isChosen := range kept.chosen {
		if fd := m.Descriptor().Fields().Get(i); !isChosen && m.Has(fd) {
			others[fd] = m.Get(fd)
		}
	}
	e := protoEditor{extensions: f.extensions, memory: w.Meter}
	if err := e.link(w, m); err != nil {
		return nil, err
	}
	if err := e.updateMessage(m, w.made.Root(), w.old.Root()); err != nil {
		return nil, err
	}
	for fd, value := range others {
		m.Set(fd, value)
	}
	out, err := proto.MarshalOptions{Deterministic: true}.MarshalAppend(append(dst, indexes...), m)
	if err == nil && (len(out) > maxProtoFields || len(w.made.Nodes) > maxProtoDepth) { // it may exceed a limit now
		err = f.check(w, out[len(dst):])
	}
	return out, err
}

func (f *protoFormat) create(w *Scratch, dst, text []byte) ([]byte, error) {
	message, indexes, err := f.firstMessage()
	if err != nil {
		return nil, err
	}
	return f.createMessage(w, append(dst, indexes...), text, message)
}

func (f *protoFormat) firstMessage() (_ protoreflect.MessageDescriptor, indexes []byte, _ error) {
	indexes = []byte{0} // the empty path
	found, _, err := f.messagesOf(nil, indexes)
	if err != nil {
		return nil, nil, err
	}
	return found[0], indexes, nil
}

// createMessage appends a message without its indexes.
func (f *protoFormat) createMessage(w *Scratch, dst, text []byte, message protoreflect.MessageDescriptor) ([]byte, error) {
	if err := cmp.Or(index(w.Meter, &w.made, text), w.Meter.Charge(2*len(text))); err != nil {
		return nil, err
	}
	if out, ok := f.plans()[message].write(w, dst, &keptFields{}); ok {
		return out, nil
	}
	m := dynamicpb.NewMessage(message)
	if err := (protoEditor{extensions: f.extensions, memory: w.Meter}).updateMessage(m, w.made.Root(), jsondoc.Value{}); err != nil {
		return nil, err
	}
	return proto.MarshalOptions{Deterministic: true}.MarshalAppend(dst, m)
}

// protoEditor changes messages to match their JSON.
type protoEditor struct {
	extensions *protoExtensions
	memory     *workmem.Meter
	links      *jsondoc.Links                       // nil unless the original has unknown fields
	originals  map[jsondoc.Value]protoreflect.Value // its nested messages, by their JSON; nil without links
}

func (e protoEditor) updateMessage(m protoreflect.Message, v, old jsondoc.Value) error {
	if !v.Is('{') {
		return typeError("message")
	}
	set := map[protoreflect.Descriptor]bool{} // fields and oneofs
	for member, origin := range v.Pairs(old) {
		name, _ := member.Key()
		fd := e.extensions.fieldByName(m.Descriptor(), string(name))
		if fd == nil {
			return unknownField(member.RawKey())
		}
		if member.Is('n') {
			continue
		}
		var err error
		switch oneof := fd.ContainingOneof(); {
		case set[fd]:
			err = errRepeatedField
		case oneof != nil && set[oneof]:
			err = errors.New("another field of its oneof is set too")
		case !e.links.Same(member, origin.Value):
			err = e.updateField(m, fd, member, origin.Value)
		}
		if err != nil {
			return inField(string(name), err)
		}
		set[fd], set[fd.ContainingOneof()] = true, true
	}
	for fd := range m.Range {
		if !set[fd] {
			m.Clear(fd)
		}
	}
	return nil
}

func (e protoEditor) updateField(m protoreflect.Message, fd protoreflect.FieldDescriptor, v, old jsondoc.Value) (err error) {
	made := m.NewField(fd)
	switch {
	case fd.IsList():
		err = e.fillList(fd, made.List(), m.Get(fd).List(), v, old)
	case fd.IsMap():
		err = e.fillMap(fd, made.Map(), m.Get(fd).Map(), v, old)
	default:
		made, err = e.protoValue(fd, made, m.Get(fd), v, old)
	}
	if err == nil {
		m.Set(fd, made)
	}
	return err
}

func (e protoEditor) fillList(fd protoreflect.FieldDescriptor, list, was protoreflect.List, v, old jsondoc.Value) error {
	if !v.Is('[') {
		return typeError("list")
	}
	if fd.Message() != nil && old.Exists() {
		tracing := tracingBytes * max(v.Count(), old.Count())
		defer e.memory.Refund(tracing)
		if err := e.memory.Charge(tracing); err != nil {
			return err
		}
	}
	pairs, err := e.elementPairs(fd, was, v, old)
	if err != nil {
		return err
	}
	for element, origin := range pairs {
		var previous protoreflect.Value
		if origin.Exists() {
			previous = was.Get(origin.Position)
		}
		made, err := e.protoValue(fd, list.NewElement(), previous, element, origin.Value)
		if err != nil {
			return err
		}
		list.Append(made)
	}
	return nil
}

// elementPairs is v.Pairs for a list. An element gets the unknown fields of another only if it was made from it.
func (e protoEditor) elementPairs(
	fd protoreflect.FieldDescriptor, was protoreflect.List, v, old jsondoc.Value,
) (iter.Seq2[jsondoc.Value, jsondoc.Origin], error) {
	classes, byUnknown := map[int]uint64{}, map[string]uint64{}
	for i := 0; fd.Message() != nil && old.Exists() && i < was.Len(); i++ {
		element := was.Get(i).Message()
		if unknown := string(element.GetUnknown()); hasUnknownWithin(element) {
			classes[i] = uint64(i) + 1
		} else if unknown != "" {
			byUnknown[unknown] = cmp.Or(byUnknown[unknown], uint64(i)+1)
			classes[i] = byUnknown[unknown]
		}
	}
	if len(classes) == 0 {
		return v.Pairs(old), nil
	}
	steps := 1<<16 + 16*(len(v.Raw())+len(old.Raw()))
	origins := e.links.Origins(v, old, jsondoc.Hidden{
		Class:      func(o jsondoc.Origin) uint64 { return classes[o.Position] },
		Confusable: func(_, _ jsondoc.Value) bool { return true }, // they have the same type
	}, &steps)
	if steps < 0 || slices.ContainsFunc(origins, func(of []jsondoc.Origin) bool { return len(of) > 1 }) {
		return nil, errUnclearElement
	}
	return func(yield func(jsondoc.Value, jsondoc.Origin) bool) {
		for i, element := range slices.Collect(v.Children) {
			var origin jsondoc.Origin
			if len(origins[i]) == 1 {
				origin = origins[i][0]
			}
			if !yield(element, origin) {
				return
			}
		}
	}, nil
}

var errUnclearElement = errors.New("an element would lose its unknown fields, because its original cannot be determined; " +
	unclearRemedy)

func (e protoEditor) fillMap(fd protoreflect.FieldDescriptor, entries, was protoreflect.Map, v, old jsondoc.Value) error {
	if !v.Is('{') {
		return typeError("map")
	}
	for member, origin := range v.Pairs(old) {
		key, ok := mapKeyOf(fd, member)
		if !ok {
			return typeError("map with " + fd.MapKey().Kind().String() + " keys")
		}
		made, err := e.protoValue(fd.MapValue(), entries.NewValue(), was.Get(key), member, origin.Value)
		if err != nil {
			return err
		}
		entries.Set(key, made)
	}
	return nil
}

// mapKeyOf returns the key for a member of the JSON of a map.
func mapKeyOf(fd protoreflect.FieldDescriptor, member jsondoc.Value) (protoreflect.MapKey, bool) {
	name, ok := member.Key()
	key := protoreflect.ValueOfString(string(name))
	if fd.MapKey().Kind() != protoreflect.StringKind {
		var doc jsondoc.Doc
		if ok = doc.Parse(name) == nil; ok {
			key, ok = protoScalar(fd.MapKey(), doc.Root(), jsondoc.Value{})
		}
	}
	return key.MapKey(), ok
}

// protoValue converts v. empty is a new value of the type. previous is the value that old came from, if that exists.
func (e protoEditor) protoValue(
	fd protoreflect.FieldDescriptor, empty, previous protoreflect.Value, v, old jsondoc.Value,
) (protoreflect.Value, error) {
	previous, old = e.originOf(fd, previous, v, old)
	if e.links.Same(v, old) {
		return previous, nil
	}
	if err := e.memory.Charge(protoElementBytes); err != nil {
		return empty, err
	}
	if fd.Message() != nil {
		copied := 0 // each level copies the levels below it
		if old.Exists() {
			copied = old.Count()*protoFieldBytes + bytes.Count(old.Raw(), []byte{'{'})*protoMessageBytes + len(old.Raw())
		}
		defer e.memory.Refund(copied)
		if err := e.memory.Charge(protoMessageBytes + copied); err != nil {
			return empty, err
		}
		if old.Exists() {
			proto.Merge(empty.Message().Interface(), previous.Message().Interface())
		}
		return empty, e.updateMessage(empty.Message(), v, old)
	}
	if made, ok := protoScalar(fd, v, old); ok {
		return made, nil
	}
	return empty, typeError(fd.Kind().String())
}

func protoScalar(fd protoreflect.FieldDescriptor, v, old jsondoc.Value) (protoreflect.Value, bool) {
	switch fd.Kind() {
	case protoreflect.BoolKind:
		return protoreflect.ValueOfBool(v.Is('t')), v.Is('t') || v.Is('f')
	case protoreflect.Int32Kind, protoreflect.Sint32Kind, protoreflect.Sfixed32Kind:
		n, ok := v.Int(32)
		return protoreflect.ValueOfInt32(int32(n)), ok
	case protoreflect.Int64Kind, protoreflect.Sint64Kind, protoreflect.Sfixed64Kind:
		n, ok := v.Int(64)
		return protoreflect.ValueOfInt64(n), ok
	case protoreflect.Uint32Kind, protoreflect.Fixed32Kind:
		n, ok := v.Uint(32)
		return protoreflect.ValueOfUint32(uint32(n)), ok
	case protoreflect.Uint64Kind, protoreflect.Fixed64Kind:
		n, ok := v.Uint(64)
		return protoreflect.ValueOfUint64(n), ok
	case protoreflect.FloatKind:
		f, ok := sameFloat(v, old, 32)
		return protoreflect.ValueOfFloat32(float32(f)), ok
	case protoreflect.DoubleKind:
		f, ok := sameFloat(v, old, 64)
		return protoreflect.ValueOfFloat64(f), ok
	case protoreflect.BytesKind:
		b, ok := v.Bytes()
		return protoreflect.ValueOfBytes(b), ok
	case protoreflect.EnumKind:
		name, _ := v.Text()
		if known := fd.Enum().Values().ByName(protoreflect.Name(name)); known != nil {
			return protoreflect.ValueOfEnum(known.Number()), true
		}
		n, ok := v.Int(32)
		number := protoreflect.EnumNumber(n)
		return protoreflect.ValueOfEnum(number), ok && (!fd.Enum().IsClosed() || fd.Enum().Values().ByNumber(number) != nil)
	default:
		text, ok := v.Text()
		return protoreflect.ValueOfString(string(text)), ok
	}
}
