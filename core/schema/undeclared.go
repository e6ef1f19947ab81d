package schema

import (
	"errors"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/wasmill/wasmill/core/schema/workmem"
)

var errDropsUndeclared = errors.New("it has a Protobuf field that its schema does not declare, which the conversion would " +
	"drop; produce with the schema that has the field, or put prune: before the value of encode")

// CheckDeclared refuses a Protobuf value with unknown fields in a message that a mapping copies. JSON cannot hold them.
func (r *Renames) CheckDeclared(memory *workmem.Meter, value []byte, mapping *Mapping) error {
	f, ok := r.schema.format.(*protoFormat)
	if !ok || len(mapping.Moves) == 0 {
		return nil
	}
	var one [1]protoreflect.MessageDescriptor
	candidates, body, err := f.messagesOf(one[:0], value[headerSize:])
	if err != nil || len(candidates) == 1 && f.declaresAll(candidates[0], body, 0) {
		return err
	}
	m, _, err := f.parse(memory, value[headerSize:])
	if err != nil {
		return err
	}
	for _, move := range mapping.Moves {
		for _, keys := range move.From {
			if !move.Replaces && hasUnknownAt(m, r.root, keys) {
				return errDropsUndeclared
			}
		}
	}
	return nil
}

// declaresAll reports whether an encoded message certainly has no unknown field. It is much faster than parsing.
func (f *protoFormat) declaresAll(message protoreflect.MessageDescriptor, b []byte, depth int) bool {
	for len(b) > 0 {
		number, kind, tag := protowire.ConsumeTag(b)
		if tag < 0 {
			return false
		}
		fd, n := f.extensions.fieldByNumber(message, number), protowire.ConsumeFieldValue(number, kind, b[tag:])
		if fd == nil || n < 0 || kind == protowire.StartGroupType || fd.Kind() == protoreflect.GroupKind ||
			kind != wireType(fd.Kind()) && (kind != protowire.BytesType || !fd.IsList()) {
			return false
		}
		if fd.Message() != nil {
			if content, _ := protowire.ConsumeBytes(b[tag:]); depth == maxProtoDepth || !f.declaresAll(fd.Message(), content, depth+1) {
				return false
			}
		}
		b = b[tag+n:]
	}
	return true
}

// hasUnknownAt is hasUnknown for the messages that keys lead to.
func hasUnknownAt(m protoreflect.Message, outer *view, keys []string) (found bool) {
	if len(keys) == 0 {
		return hasUnknown(m)
	}
	for fd, value := range m.Range {
		v, rest := outer.child(m.Descriptor().FullName(), string(fd.Name())), keys[1:]
		switch {
		case fd.Message() == nil || !v.answersTo(string(fd.Name()), keys[0]) || fd.IsMap() && fd.MapValue().Message() == nil:
		case fd.IsMap():
			for key, entry := range value.Map().Range {
				if len(rest) == 0 || rest[0] == key.String() {
					found = found || hasUnknownAt(entry.Message(), v.child(fd.Message().FullName(), key.String()), rest[min(1, len(rest)):])
				}
			}
		case fd.IsList():
			for i := range value.List().Len() {
				found = found || hasUnknownAt(value.List().Get(i).Message(), v, rest)
			}
		default:
			found = found || hasUnknownAt(value.Message(), v, rest)
		}
	}
	return found
}
