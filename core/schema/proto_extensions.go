package schema

import (
	"cmp"
	"slices"

	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/dynamicpb"
)

// protoExtensions are the extension fields that a file and its imports declare. It does not change once it is built.
type protoExtensions struct {
	types protoregistry.Types
	of    map[protoreflect.FullName][]protoExtension // by extended message, in the order of their numbers
}

type protoExtension struct {
	field protoreflect.FieldDescriptor
	name  string // in JSON: the field's name, or its full name in brackets if the message has that name twice
}

type protoScope interface {
	Messages() protoreflect.MessageDescriptors
	Extensions() protoreflect.ExtensionDescriptors
}

func extensionsOf(file protoreflect.FileDescriptor) *protoExtensions {
	e := &protoExtensions{of: map[protoreflect.FullName][]protoExtension{}}
	e.addFile(file, map[string]bool{})
	for _, list := range e.of {
		slices.SortFunc(list, func(a, b protoExtension) int { return cmp.Compare(a.field.Number(), b.field.Number()) })
		uses := map[protoreflect.Name]int{}
		for _, x := range list {
			uses[x.field.Name()]++
		}
		for i, x := range list {
			if name := x.field.Name(); uses[name] > 1 || x.field.ContainingMessage().Fields().ByName(name) != nil {
				list[i].name = "[" + string(x.field.FullName()) + "]"
			}
		}
	}
	return e
}

func (e *protoExtensions) addFile(file protoreflect.FileDescriptor, seen map[string]bool) {
	if seen[file.Path()] {
		return
	}
	seen[file.Path()] = true
	e.addScope(file)
	for i := range file.Imports().Len() {
		e.addFile(file.Imports().Get(i).FileDescriptor, seen)
	}
}

func (e *protoExtensions) addScope(scope protoScope) {
	for i := range scope.Extensions().Len() {
		t := dynamicpb.NewExtensionType(scope.Extensions().Get(i))
		if field := t.TypeDescriptor(); e.types.RegisterExtension(t) == nil { // the compiler has refused conflicts
			extended := field.ContainingMessage().FullName()
			e.of[extended] = append(e.of[extended], protoExtension{field, string(field.Name())})
		}
	}
	for i := range scope.Messages().Len() {
		e.addScope(scope.Messages().Get(i))
	}
}

// fieldByName finds a field or an extension by its name in JSON.
func (e *protoExtensions) fieldByName(m protoreflect.MessageDescriptor, name string) protoreflect.FieldDescriptor {
	if field := m.Fields().ByName(protoreflect.Name(name)); field != nil {
		return field
	}
	for _, x := range e.of[m.FullName()] {
		if x.name == name {
			return x.field
		}
	}
	return nil
}

func (e *protoExtensions) fieldByNumber(m protoreflect.MessageDescriptor, n protoreflect.FieldNumber) protoreflect.FieldDescriptor {
	if field := m.Fields().ByNumber(n); field != nil {
		return field
	}
	if t, err := e.types.FindExtensionByNumber(m.FullName(), n); err == nil {
		return t.TypeDescriptor()
	}
	return nil
}
