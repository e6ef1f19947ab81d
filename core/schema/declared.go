package schema

import (
	"errors"
	"slices"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/wasmill/wasmill/core/schema/jsondoc"
)

// link connects w.made with w.old. It returns nil if the origins are unknown.
func (w *Scratch) link() (*jsondoc.Links, error) {
	if w.Tracer == nil {
		return nil, nil
	}
	of, inputs, err := w.Tracer.Origins()
	if of == nil {
		return nil, err
	}
	if len(w.unpruned) > 0 && &w.made.Text[0] == &w.pruned[0] {
		kept := make([]int32, len(w.unpruned))
		for i, number := range w.unpruned {
			kept[i] = of[number]
		}
		of = kept
	}
	if links := jsondoc.Link(&w.made, &w.old, of, inputs); links != nil {
		return links, nil
	}
	return nil, errors.New("its objects cannot be matched with those of the original")
}

// CanBeUnset reports whether a value has a field that can be null in Avro, or has presence in Protobuf. The path has names in any
// case, separated by dots. It passes through arrays and the values of maps.
func (s *Schema) CanBeUnset(value []byte, path string) bool {
	switch f := s.format.(type) {
	case *avroFormat:
		return f.root.canBeNull(path)
	case *protoFormat:
		message, err := f.messageOf(nil, value[headerSize:])
		return err == nil && hasPresence(message, path)
	}
	return false
}

func (t *avroType) canBeNull(path string) bool {
	switch t.kind {
	case avroUnion:
		return slices.ContainsFunc(t.branches, func(b *avroType) bool { return b.canBeNull(path) })
	case avroArray, avroMap:
		return t.items.canBeNull(path)
	case avroRecord:
		name, rest, _ := strings.Cut(path, ".")
		for i := range t.fields {
			if f := &t.fields[i]; strings.EqualFold(f.name, name) && f.typ.canBeNull(rest) {
				return true
			}
		}
	default:
	}
	return t.kind == avroNull && path == ""
}

func hasPresence(message protoreflect.MessageDescriptor, path string) bool {
	name, rest, _ := strings.Cut(path, ".")
	for i, fields := 0, message.Fields(); i < fields.Len(); i++ {
		fd := fields.Get(i)
		if !strings.EqualFold(string(fd.Name()), name) {
			continue
		}
		if rest == "" {
			return fd.HasPresence()
		}
		if fd.IsMap() {
			fd = fd.MapValue()
		}
		return fd.Message() != nil && hasPresence(fd.Message(), rest)
	}
	return false
}
