package schema

import (
	"math"
	"slices"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// MayOverride reports whether a valid value may have a field that a later one replaces, as in concatenated Protobuf messages.
// The JSON omits such a field, and Encode removes it.
func (s *Schema) MayOverride(value []byte) bool {
	f, ok := s.format.(*protoFormat)
	if !ok {
		return false
	}
	var one [1]protoreflect.MessageDescriptor
	candidates, body, _ := f.messagesOf(one[:0], value[headerSize:]) // an invalid value has none
	return slices.ContainsFunc(candidates, func(m protoreflect.MessageDescriptor) bool { return f.mayOverride(m, body, 0) })
}

// protoSlot is a place that holds one value: a field, the first field of a oneof, or a key of a map.
type protoSlot struct {
	field protowire.Number
	key   string
}

func (f *protoFormat) mayOverride(message protoreflect.MessageDescriptor, b []byte, depth int) bool {
	taken := map[protoSlot]bool{}
	for len(b) > 0 && depth <= maxProtoDepth {
		number, _, content, n := nextField(b)
		if n < 0 {
			break
		}
		b = b[n:]
		fd := f.extensions.fieldByNumber(message, number)
		if fd == nil {
			continue
		}
		if !fd.IsList() {
			slot := slotOf(fd, content)
			if taken[slot] {
				return true
			}
			taken[slot] = true
		}
		if fd.Message() != nil && f.mayOverride(fd.Message(), content, depth+1) {
			return true
		}
	}
	return false
}

func slotOf(fd protoreflect.FieldDescriptor, content []byte) protoSlot {
	if oneof := fd.ContainingOneof(); oneof != nil {
		fd = oneof.Fields().Get(0)
	}
	slot := protoSlot{field: fd.Number()}
	if fd.IsMap() {
		slot.key = comparableKey(fd.MapKey().Kind(), content)
	}
	return slot
}

// comparableKey returns the same text for all encodings of the key in a map entry.
func comparableKey(kind protoreflect.Kind, entry []byte) (key string) {
	for len(entry) > 0 {
		number, wire, content, n := nextField(entry)
		if n < 0 {
			break
		}
		if entry = entry[n:]; number != 1 || wire != wireType(kind) { // a key of another type is an unknown field
			continue
		}
		switch value, _ := protowire.ConsumeVarint(content); kind {
		case protoreflect.BoolKind:
			content = protowire.AppendVarint(nil, min(value, 1))
		case protoreflect.Int32Kind, protoreflect.Uint32Kind, protoreflect.Sint32Kind:
			content = protowire.AppendVarint(nil, value&math.MaxUint32)
		case protoreflect.Int64Kind, protoreflect.Uint64Kind, protoreflect.Sint64Kind:
			content = protowire.AppendVarint(nil, value)
		default:
		}
		key = strings.TrimRight(string(content), "\x00") // a missing key is zero
	}
	return key
}

// nextField returns the first field, without its tag and delimiters. The size is negative if the field is invalid.
func nextField(b []byte) (number protowire.Number, wire protowire.Type, content []byte, size int) {
	number, wire, size = protowire.ConsumeField(b)
	if size < 0 {
		return 0, 0, nil, size
	}
	switch _, _, tag := protowire.ConsumeTag(b); wire {
	case protowire.BytesType:
		content, _ = protowire.ConsumeBytes(b[tag:])
	case protowire.StartGroupType:
		content, _ = protowire.ConsumeGroup(number, b[tag:])
	default:
		content = b[tag:size]
	}
	return number, wire, content, size
}
