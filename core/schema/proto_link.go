package schema

import (
	"context"
	"slices"
	"strings"

	"github.com/bufbuild/protocompile"
	"github.com/bufbuild/protocompile/ast"
	"github.com/bufbuild/protocompile/linker"
	"github.com/bufbuild/protocompile/parser"
	"github.com/bufbuild/protocompile/reporter"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"
)

// tolerance says how far a file may depart from the rules of protoc. Confluent's registry tolerates all of these.
type tolerance int

const (
	strictly       tolerance = iota
	javaSpelling             // explicit map entries, empty oneofs and repeated imports
	ignoreOptions            // options that are undeclared or invalid, unless they affect values
	ignoreImports            // unknown imports whose types are not used
	toleranceCount           // not a level
)

// linkedProto is a compiled file, and what it took to compile it.
type linkedProto struct {
	file       linker.File
	descriptor bool  // it was not a text
	entries    bool  // the text declares map entries explicitly
	relaxed    bool  // protoc would refuse it
	stripped   bool  // options or imports were left out
	flaw       error // see Schema.Flaw
}

// protoLinker compiles one file at one level of tolerance. Imports come from the references, or are built in.
type protoLinker struct {
	texts     map[string]string // by path
	tolerance tolerance
	entries   bool // the root file declares map entries explicitly
	parsed    bool // the root file is syntactically valid
	missing   bool // a file imports one that is unknown
}

// linkProto compiles a file with the least tolerance that it needs.
func linkProto(text string, imports []Import) (linkedProto, error) {
	if err := checkNesting(text); err != nil {
		return linkedProto{}, err
	}
	l := protoLinker{texts: map[string]string{}}
	for _, i := range imports {
		l.texts[i.Name] = i.Text // direct references come after their own, and win
	}
	l.texts[rootFile] = text
	var first error
	for l.tolerance = range toleranceCount {
		file, err := l.link()
		if err == nil {
			linked := linkedProto{
				file: file, descriptor: IsDescriptor(text), entries: l.entries,
				relaxed: l.tolerance > strictly, stripped: l.tolerance >= ignoreOptions,
			}
			if l.tolerance == ignoreImports {
				linked.flaw = first
			}
			return linked, nil
		}
		if first == nil || l.entries && l.tolerance == javaSpelling { // only the first attempt knows line numbers
			first = err
		}
	}
	if l.parsed && !l.missing {
		return linkedProto{}, unusable{first}
	}
	return linkedProto{}, first
}

func (l *protoLinker) link() (linker.File, error) {
	attempt := *l // the compiler's goroutines can outlive a failure
	compiler := protocompile.Compiler{Resolver: protocompile.ResolverFunc(attempt.find), MaxParallelism: 1}
	if l.tolerance == javaSpelling {
		l.inspect()
	}
	files, err := compiler.Compile(context.Background(), rootFile)
	if err != nil {
		return nil, err
	}
	if l.tolerance > strictly { // the compiler checks numbers and labels only while it parses
		_, err = protodesc.NewFile(protodesc.ToFileDescriptorProto(files[0]), linker.ResolverFromFile(files[0]))
	}
	return files[0], err
}

// inspect notes what the root file contains.
func (l *protoLinker) inspect() {
	file, err := parseProto(rootFile, l.texts[rootFile])
	if l.parsed = err == nil; l.parsed {
		l.entries = markMapEntries(file.GetMessageType(), nil)
		l.missing = slices.ContainsFunc(file.GetDependency(), l.isUnknown)
	}
}

func (l *protoLinker) isUnknown(path string) bool {
	if _, ok := l.texts[path]; ok {
		return false
	}
	_, err := builtinProto.FindFileByPath(path)
	return err != nil
}

func (l *protoLinker) find(path string) (found protocompile.SearchResult, err error) {
	text, ok := l.texts[path]
	switch {
	case !ok:
		return builtinProto.FindFileByPath(path)
	case path == rootFile && IsDescriptor(text):
		found.Proto, err = parseDescriptor(text)
	case l.tolerance == strictly:
		found.Source = strings.NewReader(text)
	default:
		found.Proto, err = parseProto(path, text)
	}
	if err != nil || l.tolerance == strictly {
		return found, err
	}
	markMapEntries(found.Proto.GetMessageType(), nil)
	dropImports(found.Proto, func(path string) bool { return l.tolerance >= ignoreImports && l.isUnknown(path) })
	if l.tolerance >= ignoreOptions {
		dropOptions(found.Proto.ProtoReflect())
	}
	return found, nil
}

// parseProto converts a text to a descriptor without validating it. Options are left uninterpreted.
func parseProto(path, text string) (*descriptorpb.FileDescriptorProto, error) {
	handler := reporter.NewHandler(nil)
	file, err := parser.Parse(path, strings.NewReader(text), handler)
	if err != nil {
		return nil, err
	}
	err = ast.Walk(file, &ast.SimpleVisitor{DoVisitMessageNode: func(m *ast.MessageNode) error {
		m.Decls = slices.DeleteFunc(slices.Clone(m.Decls), func(e ast.MessageElement) bool {
			oneof, ok := e.(*ast.OneofNode)
			return ok && len(oneof.Decls) == 0
		})
		return nil
	}})
	if err != nil {
		return nil, err
	}
	result, err := parser.ResultFromAST(file, false, handler)
	if err != nil {
		return nil, err
	}
	return result.FileDescriptorProto(), nil
}

func isOption(o *descriptorpb.UninterpretedOption, names ...string) bool {
	return len(o.GetName()) > 0 && !o.GetName()[0].GetIsExtension() && slices.Contains(names, o.GetName()[0].GetNamePart())
}

// markMapEntries interprets the option map_entry of messages, and reports whether any has it. A message that protoc
// would not have generated for one of the parent's fields stays an ordinary message, which has the same encoding.
func markMapEntries(messages []*descriptorpb.DescriptorProto, fields []*descriptorpb.FieldDescriptorProto) (found bool) {
	for _, m := range messages {
		options := m.GetOptions().GetUninterpretedOption()
		if at := slices.IndexFunc(options, func(o *descriptorpb.UninterpretedOption) bool { return isOption(o, "map_entry") }); at >= 0 {
			found = true
			if options[at].GetIdentifierValue() == "true" && isEntryOf(m, fields) {
				m.Options.MapEntry = new(true)
			}
			m.Options.UninterpretedOption = slices.Delete(options, at, at+1)
		}
		found = markMapEntries(m.GetNestedType(), m.GetField()) || found
	}
	return found
}

func isEntryOf(m *descriptorpb.DescriptorProto, fields []*descriptorpb.FieldDescriptorProto) bool {
	parts := m.GetField()
	if len(parts) != 2 || len(m.GetOneofDecl()) > 0 || parts[0].GetName() != "key" || parts[0].GetNumber() != 1 ||
		parts[1].GetName() != "value" || parts[1].GetNumber() != 2 || parts[0].GetTypeName() != "" {
		return false
	}
	users := slices.DeleteFunc(slices.Clone(fields), func(f *descriptorpb.FieldDescriptorProto) bool {
		return !strings.HasSuffix("."+f.GetTypeName(), "."+m.GetName())
	})
	if len(users) != 1 || users[0].GetLabel() != descriptorpb.FieldDescriptorProto_LABEL_REPEATED {
		return false
	}
	name := users[0].GetJsonName() + "Entry"
	return m.GetName() == strings.ToUpper(name[:1])+name[1:]
}

// dropImports removes repeated imports, and those that drop selects.
func dropImports(file *descriptorpb.FileDescriptorProto, drop func(path string) bool) {
	paths, public, kept := file.GetDependency(), map[string]bool{}, map[string]bool{}
	for i, path := range paths {
		public[path] = public[path] || slices.Contains(file.GetPublicDependency(), int32(i))
	}
	file.Dependency, file.PublicDependency, file.WeakDependency = nil, nil, nil
	for _, path := range paths {
		if kept[path] || drop(path) {
			continue
		}
		if kept[path] = true; public[path] {
			file.PublicDependency = append(file.PublicDependency, int32(len(file.GetDependency())))
		}
		file.Dependency = append(file.Dependency, path)
	}
}

// dropOptions removes the uninterpreted options that do not affect values from a descriptor and its parts.
func dropOptions(m protoreflect.Message) {
	for fd, v := range m.Range {
		switch {
		case fd.Message() == nil || fd.IsMap():
		case !fd.IsList():
			dropOptions(v.Message())
		default:
			list, kept := v.List(), 0
			for i := range list.Len() {
				item := list.Get(i)
				o, ok := item.Message().Interface().(*descriptorpb.UninterpretedOption)
				if !ok || isOption(o, "default", "packed", "allow_alias", "features") {
					dropOptions(item.Message())
					list.Set(kept, item)
					kept++
				}
			}
			list.Truncate(kept)
		}
	}
}
