package schema

import (
	"errors"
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

// presence is the set of the states that a field can have in the values of a schema.
type presence uint8

const (
	alwaysSet presence = 1 << iota
	optional           // it can be null in Avro, or has presence in Protobuf
	undefined          // its record or message has no such field
)

// CanBeUnset reports whether a field that is missing or null in the JSON of a value is unset. That is so for an optional field, and
// for one that only some branches of a union have. A field that the schema lacks altogether is unset unless the output converts to
// another format, which can add it. The path has names in any case, separated by dots. It passes through arrays and the values of maps.
func (s *Schema) CanBeUnset(value []byte, path string, converts bool) bool {
	var p presence
	switch f := s.format.(type) {
	case *avroFormat:
		p = f.root.presence(path)
	case *protoFormat:
		if message, err := f.messageOf(nil, value[headerSize:]); err == nil {
			p = protoPresence(message, path)
		}
	}
	if p == undefined {
		return !converts
	}
	return p&(optional|undefined) != 0
}

func (t *avroType) presence(path string) (p presence) {
	switch {
	case t.kind == avroUnion:
		for _, b := range t.branches {
			p |= b.presence(path)
		}
	case t.kind == avroArray, t.kind == avroMap:
		return t.items.presence(path)
	case path == "" && t.kind == avroNull:
		return optional
	case path == "":
		return alwaysSet
	case t.kind == avroRecord:
		name, rest, _ := strings.Cut(path, ".")
		p = undefined
		for i := range t.fields {
			if f := &t.fields[i]; strings.EqualFold(f.name, name) {
				p = p&^undefined | f.typ.presence(rest)
			}
		}
	}
	return p
}

func protoPresence(message protoreflect.MessageDescriptor, path string) presence {
	name, rest, _ := strings.Cut(path, ".")
	for i, fields := 0, message.Fields(); i < fields.Len(); i++ {
		fd := fields.Get(i)
		if !strings.EqualFold(string(fd.Name()), name) {
			continue
		}
		if rest == "" && fd.HasPresence() {
			return optional
		}
		if fd.IsMap() {
			fd = fd.MapValue()
		}
		if rest == "" || fd.Message() == nil {
			return alwaysSet
		}
		return protoPresence(fd.Message(), rest)
	}
	return undefined
}
