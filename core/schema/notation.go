package schema

import (
	"fmt"
	"slices"

	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/wasmill/wasmill/core/schema/jsondoc"
)

// notation says what a JSON string or number stands for. The same JSON is valid in several notations, so a conversion
// between them would silently change the value: "abcd" is also three bytes in base64. The zero value is any other type.
type notation struct {
	name     string
	isNumber bool
}

var (
	textNotation  = notation{name: "text"}
	bytesNotation = notation{name: "bytes"}
)

func (n notation) clashes(other notation) bool {
	return n.name != "" && other.name != "" && n.isNumber == other.isNumber && n.name != other.name
}

// checkNotation refuses a value that goes from one notation to another. Zero and the empty string are the same in all.
func checkNotation(from, to notation, v jsondoc.Value) error {
	if !from.clashes(to) || string(v.Raw()) == "0" || string(v.Raw()) == `""` {
		return nil
	}
	return fmt.Errorf("its type changes from %s to %s, which would change its meaning; "+
		"convert the value in an earlier stage, or put the stage pass,encode=json before this one to reinterpret it", from.name, to.name)
}

func (t *avroType) notation() notation {
	switch t.kind {
	case avroString, avroEnum:
		return textNotation
	case avroBytes, avroFixed:
		if t.bytesScale != "" {
			return notation{name: "a decimal of scale " + t.bytesScale + " in bytes"}
		}
		if t.precision == 0 {
			return bytesNotation
		}
	case avroInt, avroLong:
		if t.timeType != "" {
			return notation{name: t.timeType, isNumber: true}
		}
	default:
	}
	return notation{}
}

// scalarType is a kind of string or number that a field can hold.
type scalarType struct {
	notation
	exact     bool // an integer or decimal
	floatBits int
}

// scalarTypes returns those of a member and of its elements, in the order of their union.
func (m *member) scalarTypes() []scalarType {
	if m.avro != nil {
		return m.avro.scalarTypes()
	}
	if m.proto == nil {
		return nil
	}
	switch m.proto.Kind() {
	case protoreflect.StringKind, protoreflect.BytesKind:
		return []scalarType{{notation: protoNotation(m.proto)}}
	case protoreflect.FloatKind:
		return []scalarType{floatType(32)}
	case protoreflect.DoubleKind:
		return []scalarType{floatType(64)}
	case protoreflect.BoolKind, protoreflect.EnumKind, protoreflect.MessageKind, protoreflect.GroupKind:
		return nil
	default:
		return []scalarType{{notation: notation{isNumber: true}, exact: true}}
	}
}

func floatType(bits int) scalarType {
	return scalarType{notation: notation{isNumber: true}, floatBits: bits}
}

func (t *avroType) scalarTypes() (all []scalarType) {
	switch {
	case t.kind == avroArray:
		return t.items.scalarTypes()
	case t.kind == avroFloat:
		return []scalarType{floatType(32)}
	case t.kind == avroDouble:
		return []scalarType{floatType(64)}
	case t.kind == avroInt, t.kind == avroLong, t.precision > 0:
		return []scalarType{{notation: notation{t.timeType, true}, exact: true}}
	case t.kind >= avroString && t.kind <= avroEnum:
		return []scalarType{{notation: t.notation()}}
	}
	for _, branch := range t.branches {
		all = append(all, branch.scalarTypes()...)
	}
	return all
}

// isBytes reports whether a field holds one value of type bytes, or null. A compatible version can have text there.
func (m *member) isBytes() bool {
	if m.avro == nil || m.anyKey {
		return m.field != nil && m.field.Kind() == protoreflect.BytesKind && !m.field.IsList()
	}
	t := m.avro
	if null := slices.IndexFunc(t.branches, func(b *avroType) bool { return b.kind == avroNull }); null >= 0 && len(t.branches) == 2 {
		t = t.branches[1-null]
	}
	return t.kind == avroBytes && t.notation() == bytesNotation
}

func notationsOf(types []*avroType) (all []notation) {
	for _, t := range types {
		if n := t.notation(); !slices.Contains(all, n) {
			all = append(all, n)
		}
	}
	return all
}

// mayClash reports whether a conversion between two schemas has to check notations.
func mayClash(from, to []notation) bool {
	return slices.ContainsFunc(from, func(n notation) bool { return slices.ContainsFunc(to, n.clashes) })
}

func protoNotation(fd protoreflect.FieldDescriptor) notation {
	switch fd.Kind() {
	case protoreflect.StringKind:
		return textNotation
	case protoreflect.BytesKind:
		return bytesNotation
	default:
		return notation{}
	}
}

// checkMessageNotations applies checkNotation to the members of an object that are fields of both messages.
func checkMessageNotations(from, to protoreflect.MessageDescriptor, object jsondoc.Value) error {
	for member := range object.Children {
		name, _ := member.Key()
		was, is := from.Fields().ByName(protoreflect.Name(name)), to.Fields().ByName(protoreflect.Name(name))
		if was == nil || is == nil || was.IsMap() != is.IsMap() {
			continue
		}
		if err := checkFieldNotations(was, is, member); err != nil {
			return inField(string(name), err)
		}
	}
	return nil
}

func checkFieldNotations(was, is protoreflect.FieldDescriptor, v jsondoc.Value) error {
	switch {
	case is.IsMap():
		was, is = was.MapValue(), is.MapValue()
	case v.Is('"'):
		return checkNotation(protoNotation(was), protoNotation(is), v)
	case v.Is('{') && was.Message() != nil && is.Message() != nil:
		return checkMessageNotations(was.Message(), is.Message(), v)
	case !v.Is('['):
		return nil
	}
	for element := range v.Children {
		if err := checkFieldNotations(was, is, element); err != nil {
			return err
		}
	}
	return nil
}
