package schema

import (
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/wasmill/wasmill/core/schema/jsondoc"
)

// link lets unknown fields follow the messages that a module has moved. m is the original, whose JSON is in w.old.
func (e *protoEditor) link(w *Scratch, m protoreflect.Message) (err error) {
	if w.Tracer == nil || !hasUnknown(m) {
		return nil
	}
	if err := w.Meter.Charge(tracingBytes * max(len(w.made.Nodes), len(w.old.Nodes))); err != nil {
		return err
	}
	if e.links, err = w.link(); e.links != nil {
		e.originals = map[jsondoc.Value]protoreflect.Value{}
		e.findOriginals(m, w.old.Root())
	}
	return err
}

// findOriginals adds the messages within m, whose JSON is old, to e.originals.
func (e protoEditor) findOriginals(m protoreflect.Message, old jsondoc.Value) {
	add := func(message protoreflect.Value, old jsondoc.Value) {
		e.originals[old] = message
		e.findOriginals(message.Message(), old)
	}
	for member := range old.Children {
		name, _ := member.Key()
		switch fd := e.extensions.fieldByName(m.Descriptor(), string(name)); {
		case fd == nil || fd.Message() == nil || fd.IsMap() && fd.MapValue().Message() == nil:
		case fd.IsMap():
			for entry := range member.Children {
				if key, ok := mapKeyOf(fd, entry); ok {
					add(m.Get(fd).Map().Get(key), entry)
				}
			}
		case fd.IsList():
			i := 0
			for element := range member.Children {
				add(m.Get(fd).List().Get(i), element)
				i++
			}
		default:
			add(m.Get(fd), member)
		}
	}
}

// originOf returns the message that v is known to come from, with its JSON, and otherwise previous and old.
func (e protoEditor) originOf(
	fd protoreflect.FieldDescriptor, previous protoreflect.Value, v, old jsondoc.Value,
) (protoreflect.Value, jsondoc.Value) {
	from := e.links.Origin(v)
	if !from.Exists() {
		return previous, old
	}
	if original, found := e.originals[from]; found && original.Message().Descriptor() == fd.Message() {
		return original, from
	}
	return protoreflect.Value{}, jsondoc.Value{}
}
