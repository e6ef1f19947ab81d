package schema

import (
	"fmt"

	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/wasmill/wasmill/core/schema/workmem"
)

// maxReasons bounds a list of incompatibilities.
const maxReasons = 20

type reasons []string

func (r *reasons) add(format string, args ...any) {
	if len(*r) < maxReasons {
		*r = append(*r, fmt.Sprintf(format, args...))
	}
}

// protoComparison follows the language guide's rules for updating a message type.
type protoComparison struct {
	reasons
	seen map[protoreflect.FullName]bool
}

// reads charges nothing, because it takes less memory than the compilation of the writer.
func (f *protoFormat) reads(_ *workmem.Meter, writer format) []string {
	old, c := writer.(*protoFormat).file, protoComparison{seen: map[protoreflect.FullName]bool{}}
	if f.file.Package() != old.Package() {
		return []string{fmt.Sprintf("package %.255q cannot read package %.255q", f.file.Package(), old.Package())}
	}
	c.messages(f.file.Messages(), old.Messages())
	return c.reasons
}

func (c *protoComparison) messages(reader, writer protoreflect.MessageDescriptors) {
	for i := range writer.Len() {
		w := writer.Get(i)
		if r := reader.ByName(w.Name()); r != nil {
			c.message(r, w)
			c.messages(r.Messages(), w.Messages())
		} else if !w.IsMapEntry() {
			c.add("the reader has no message %s", w.FullName())
		}
	}
}

func (c *protoComparison) message(reader, writer protoreflect.MessageDescriptor) {
	if c.seen[writer.FullName()] {
		return
	}
	c.seen[writer.FullName()] = true
	for i := range writer.Fields().Len() {
		w := writer.Fields().Get(i)
		switch r := reader.Fields().ByNumber(w.Number()); {
		case r != nil:
			c.field(r, w)
		case w.Cardinality() == protoreflect.Required:
			c.add("the reader lacks the required field %s", w.FullName())
		case oneofOf(w) != nil && reader.Oneofs().ByName(oneofOf(w).Name()) != nil:
			c.add("the reader lacks field %s of a oneof", w.FullName())
		}
	}
	first := map[protoreflect.OneofDescriptor]protoreflect.FieldDescriptor{} // the writer's field, by the reader's oneof
	for i := range reader.Fields().Len() {
		r := reader.Fields().Get(i)
		w := writer.Fields().ByNumber(r.Number())
		if r.Cardinality() == protoreflect.Required && (w == nil || w.Cardinality() != protoreflect.Required) {
			c.add("only the reader requires field %s", r.FullName())
		}
		if w == nil || oneofOf(r) == nil {
			continue
		}
		if other := first[oneofOf(r)]; other == nil {
			first[oneofOf(r)] = w
		} else if oneofOf(w) == nil || oneofOf(w) != oneofOf(other) {
			c.add("fields %s and %s exclude each other only in the reader", other.FullName(), w.FullName())
		}
	}
}

// oneofOf ignores the oneof that the compiler makes for an optional field.
func oneofOf(fd protoreflect.FieldDescriptor) protoreflect.OneofDescriptor {
	if oneof := fd.ContainingOneof(); oneof != nil && !oneof.IsSynthetic() {
		return oneof
	}
	return nil
}

// encodings groups the kinds that can read each other.
var encodings = map[protoreflect.Kind]protoreflect.Kind{
	protoreflect.Int32Kind: protoreflect.Int64Kind, protoreflect.Uint32Kind: protoreflect.Int64Kind,
	protoreflect.Uint64Kind: protoreflect.Int64Kind, protoreflect.BoolKind: protoreflect.Int64Kind,
	protoreflect.EnumKind: protoreflect.Int64Kind, protoreflect.Sint32Kind: protoreflect.Sint64Kind,
	protoreflect.Sfixed32Kind: protoreflect.Fixed32Kind, protoreflect.Sfixed64Kind: protoreflect.Fixed64Kind,
	protoreflect.StringKind: protoreflect.BytesKind,
}

func encodingOf(fd protoreflect.FieldDescriptor) protoreflect.Kind {
	if kind, ok := encodings[fd.Kind()]; ok {
		return kind
	}
	return fd.Kind()
}

func (c *protoComparison) field(r, w protoreflect.FieldDescriptor) {
	switch {
	case encodingOf(r) != encodingOf(w):
		c.add("field %s: %s cannot read %s", w.FullName(), r.Kind(), w.Kind())
	case r.IsMap() && w.IsMap():
		c.message(r.Message(), w.Message())
	case r.Message() != nil && r.Message().FullName() != w.Message().FullName():
		c.add("field %s: %s cannot read %s", w.FullName(), r.Message().FullName(), w.Message().FullName())
	case r.Message() != nil:
		c.message(r.Message(), w.Message())
	case r.IsList() != w.IsList() && encodingOf(r) != protoreflect.BytesKind:
		c.add("field %s is a repeated number in only one of the schemas", w.FullName())
	}
}
