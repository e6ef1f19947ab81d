package schema

import (
	"fmt"
	"maps"
	"slices"

	"github.com/santhosh-tekuri/jsonschema/v6"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/wasmill/wasmill/core/schema/workmem"
)

// object is a kind of object in the JSON form of a schema's values. Implementations are comparable.
type object interface{ members() []member }

// member is a field of an object, or all entries of a map.
type member struct {
	name    string
	anyKey  bool
	aliases []string                     // Avro
	field   protoreflect.FieldDescriptor // Protobuf
	objects func() []object              // that the value, or its elements, can be

	// The type of the value, in its language.
	avro  *avroType
	proto protoreflect.FieldDescriptor
}

// root returns the type of whole values. message is that of a Protobuf value; see messageOf.
func (s *Schema) root(message object) member {
	if message != nil {
		return member{objects: func() []object { return []object{message} }}
	}
	m := member{objects: s.format.roots}
	if f, ok := s.format.(*avroFormat); ok {
		m.avro = f.root
	}
	return m
}

// anyObject is a value about which the schema says nothing.
type anyObject struct{}

func anyObjects() []object { return []object{anyObject{}} }

func (anyObject) members() []member { return []member{{anyKey: true, objects: anyObjects}} }

func (*opaqueFormat) roots() []object { return anyObjects() }

func (f *avroFormat) roots() []object { return f.root.objects() }

func (t *avroType) objects() (all []object) {
	switch t.kind {
	case avroRecord, avroMap:
		return []object{t}
	case avroArray:
		return t.items.objects()
	default:
		for _, branch := range t.branches {
			all = append(all, branch.objects()...)
		}
		return all
	}
}

func (t *avroType) members() []member {
	if t.kind == avroMap {
		return []member{{anyKey: true, objects: t.items.objects, avro: t.items}}
	}
	all := make([]member, len(t.fields))
	for i, f := range t.fields {
		all[i] = member{name: f.name, aliases: f.aliases, objects: f.typ.objects, avro: f.typ}
	}
	return all
}

// protoObject is a message, or the map whose entries are of that type.
type protoObject struct {
	message    protoreflect.MessageDescriptor
	extensions *protoExtensions
}

func (f *protoFormat) roots() (all []object) {
	var add func(protoreflect.MessageDescriptors)
	add = func(level protoreflect.MessageDescriptors) {
		for i := range level.Len() {
			if m := level.Get(i); !m.IsMapEntry() {
				all = append(all, protoObject{m, f.extensions})
				add(m.Messages())
			}
		}
	}
	add(f.file.Messages())
	return all
}

func (o protoObject) members() (all []member) {
	fields := o.message.Fields()
	if o.message.IsMapEntry() {
		value := o.member("", fields.ByNumber(2))
		value.anyKey, value.field = true, nil
		return []member{value}
	}
	for i := range fields.Len() {
		all = append(all, o.member(string(fields.Get(i).Name()), fields.Get(i)))
	}
	for _, x := range o.extensions.of[o.message.FullName()] {
		all = append(all, o.member(x.name, x.field))
	}
	return all
}

func (o protoObject) member(name string, field protoreflect.FieldDescriptor) member {
	return member{name: name, field: field, proto: field, objects: func() []object {
		if field.Message() == nil {
			return nil
		}
		return []object{protoObject{field.Message(), o.extensions}}
	}}
}

// jsonObject is a subschema that describes properties.
type jsonObject struct{ *jsonschema.Schema }

func (f *jsonFormat) roots() []object { return jsonObjects(f.root) }

// jsonObjects collects the objects of a subschema, of those that apply to the same value, and of their elements.
func jsonObjects(root *jsonschema.Schema) (all []object) {
	seen := map[*jsonschema.Schema]bool{}
	for queue := []*jsonschema.Schema{root}; len(queue) > 0; queue = queue[1:] {
		s := queue[0]
		if s == nil || seen[s] {
			continue
		}
		seen[s] = true
		inner := jsonParts(s)
		queue = append(queue, inner...)
		switch {
		case len(jsonObject{s}.members()) > 0:
			all = append(all, jsonObject{s})
		case len(inner) > 0, s.Bool != nil && !*s.Bool:
		case s.Types == nil || slices.ContainsFunc(s.Types.ToStrings(), func(t string) bool { return t == "object" || t == "array" }):
			all = append(all, anyObject{})
		}
	}
	return all
}

func jsonParts(s *jsonschema.Schema) []*jsonschema.Schema {
	one, _ := s.Items.(*jsonschema.Schema)
	tuple, _ := s.Items.([]*jsonschema.Schema)
	additional, _ := s.AdditionalItems.(*jsonschema.Schema)
	parts := slices.Concat(s.AllOf, s.AnyOf, s.OneOf, s.PrefixItems, tuple, slices.Collect(maps.Values(s.DependentSchemas)),
		[]*jsonschema.Schema{s.Ref, s.RecursiveRef, s.Then, s.Else, s.Items2020, one, additional})
	if s.DynamicRef != nil {
		parts = append(parts, s.DynamicRef.Ref)
	}
	return slices.DeleteFunc(parts, func(part *jsonschema.Schema) bool { return part == nil })
}

// isOpen reports whether an object can have fields besides its members.
func isOpen(o object) bool {
	s, ok := o.(jsonObject)
	return ok && (s.AdditionalProperties == true || s.AdditionalProperties == nil && s.UnevaluatedProperties == nil)
}

func (o jsonObject) members() (all []member) {
	add := func(name string, anyKey bool, s *jsonschema.Schema) {
		all = append(all, member{name: name, anyKey: anyKey, objects: func() []object { return jsonObjects(s) }})
	}
	for name, s := range o.Properties {
		add(name, false, s)
	}
	for _, s := range o.PatternProperties {
		add("", true, s)
	}
	if s, ok := o.AdditionalProperties.(*jsonschema.Schema); ok {
		add("", true, s)
	}
	return all
}

// FieldIdentities returns what identifies each top-level field of a value in other versions of the schema, besides its
// name: Avro aliases, or "#" and the name of its Protobuf message and its number.
func (s *Schema) FieldIdentities(m *workmem.Meter, value []byte) (map[string][]string, error) {
	message, err := s.messageOf(m, value)
	if err != nil {
		return nil, err
	}
	identities := map[string][]string{}
	for _, o := range s.root(message).objects() {
		for _, field := range o.members() {
			if field.field != nil {
				identities[field.name] = []string{fmt.Sprint("#", typeName(o), " ", field.field.Number())}
			} else if !field.anyKey {
				identities[field.name] = field.aliases
			}
		}
	}
	return identities, nil
}
