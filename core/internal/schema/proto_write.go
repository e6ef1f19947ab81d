package schema

import (
	"errors"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"

	"github.com/wasmill/wasmill/core/internal/schema/jsondoc"
)

// encode applies the differences between two JSON forms to the original message, which keeps its unknown fields.
func (f *protoFormat) encode(w *Scratch, dst, text, original []byte) ([]byte, error) {
	if err := w.made.Parse(text); err != nil {
		return nil, err
	}
	m, indexes, err := f.parse(original)
	if err != nil {
		return nil, err
	}
	p := protoPrinter{out: w.text[:0], limit: jsonLimit(original)}
	if err := p.message(m); err != nil {
		return nil, err
	}
	w.text = p.out
	if err := w.old.Parse(w.text); err != nil {
		return nil, err
	}
	if err := updateMessage(m, w.made.Root(), w.old.Root()); err != nil {
		return nil, err
	}
	out, err := proto.MarshalOptions{Deterministic: true}.MarshalAppend(append(dst, indexes...), m)
	if err == nil && (len(out) > maxProtoFields || len(w.made.Nodes) > maxProtoDepth) { // it may exceed a limit now
		err = f.check(w, out[len(dst):])
	}
	return out, err
}

func (f *protoFormat) create(w *Scratch, dst, text []byte) ([]byte, error) {
	first := []byte{0} // the empty path of indexes
	descriptor, _, err := f.messageOf(first)
	if err != nil {
		return nil, err
	}
	if err := w.made.Parse(text); err != nil {
		return nil, err
	}
	m := dynamicpb.NewMessage(descriptor)
	if err := updateMessage(m, w.made.Root(), jsondoc.Value{}); err != nil {
		return nil, err
	}
	return proto.MarshalOptions{Deterministic: true}.MarshalAppend(append(dst, first...), m)
}

func updateMessage(m protoreflect.Message, v, old jsondoc.Value) error {
	if !v.Is('{') {
		return typeError("message")
	}
	fields := m.Descriptor().Fields()
	set := map[protoreflect.Descriptor]bool{} // fields and oneofs
	for member, origin := range v.Pairs(old) {
		name, _ := member.Key()
		fd := fields.ByName(protoreflect.Name(name))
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
		case !member.Same(origin.Value):
			err = updateField(m, fd, member, origin.Value)
		}
		if err != nil {
			return inField(string(name), err)
		}
		set[fd], set[fd.ContainingOneof()] = true, true
	}
	for fd := range m.Range {
		if !set[fd] && !fd.IsExtension() {
			m.Clear(fd)
		}
	}
	return nil
}

func updateField(m protoreflect.Message, fd protoreflect.FieldDescriptor, v, old jsondoc.Value) (err error) {
	made := m.NewField(fd)
	switch {
	case fd.IsList():
		err = fillList(fd, made.List(), m.Get(fd).List(), v, old)
	case fd.IsMap():
		err = fillMap(fd, made.Map(), m.Get(fd).Map(), v, old)
	default:
		made, err = protoValue(fd, made, m.Get(fd), v, old)
	}
	if err == nil {
		m.Set(fd, made)
	}
	return err
}

func fillList(fd protoreflect.FieldDescriptor, list, was protoreflect.List, v, old jsondoc.Value) error {
	if !v.Is('[') {
		return typeError("list")
	}
	for element, origin := range v.Pairs(old) {
		var previous protoreflect.Value
		if origin.Exists() {
			previous = was.Get(origin.Position)
		}
		made, err := protoValue(fd, list.NewElement(), previous, element, origin.Value)
		if err != nil {
			return err
		}
		list.Append(made)
	}
	return nil
}

func fillMap(fd protoreflect.FieldDescriptor, entries, was protoreflect.Map, v, old jsondoc.Value) error {
	if !v.Is('{') {
		return typeError("map")
	}
	for member, origin := range v.Pairs(old) {
		name, ok := member.Key()
		key := protoreflect.ValueOfString(string(name))
		if fd.MapKey().Kind() != protoreflect.StringKind {
			var doc jsondoc.Doc
			if ok = doc.Parse(name) == nil; ok {
				key, ok = protoScalar(fd.MapKey(), doc.Root(), jsondoc.Value{})
			}
		}
		if !ok {
			return typeError("map with " + fd.MapKey().Kind().String() + " keys")
		}
		made, err := protoValue(fd.MapValue(), entries.NewValue(), was.Get(key.MapKey()), member, origin.Value)
		if err != nil {
			return err
		}
		entries.Set(key.MapKey(), made)
	}
	return nil
}

// protoValue converts v. empty is a new value of the type. previous is the value that old came from, if that exists.
func protoValue(
	fd protoreflect.FieldDescriptor, empty, previous protoreflect.Value, v, old jsondoc.Value,
) (protoreflect.Value, error) {
	if v.Same(old) {
		return previous, nil
	}
	if fd.Message() != nil {
		if old.Exists() {
			proto.Merge(empty.Message().Interface(), previous.Message().Interface())
		}
		return empty, updateMessage(empty.Message(), v, old)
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
