package apigen

import (
	"cmp"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"reflect"
	"strconv"
	"strings"
)

// declarations holds the types and constants of core/api. They come from its source, because reflection sees neither
// comments nor constants.
type declarations struct {
	types     map[string]*ast.TypeSpec
	constants map[string][]constant // each block, by the name of its first constant and by the name of its type
}

type constant struct{ value, comment string }

// field is a member of a JSON object.
type field struct {
	key, comment string
	typ          ast.Expr
	omittable    bool
	options      options
}

// options is a schema tag, which the documentation of core/api describes.
type options map[string]string

func (o options) has(name string) bool {
	_, ok := o[name]
	return ok
}

func parseDeclarations(repository fs.FS) (declarations, error) {
	d := declarations{types: map[string]*ast.TypeSpec{}, constants: map[string][]constant{}}
	names, err := fs.Glob(repository, "core/api/*.go")
	if err != nil {
		return d, err
	}
	for _, name := range names {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		text, err := fs.ReadFile(repository, name)
		if err != nil {
			return d, err
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, text, parser.ParseComments)
		if err != nil {
			return d, err
		}
		for _, declaration := range file.Decls {
			if block, ok := declaration.(*ast.GenDecl); ok {
				d.add(block)
			}
		}
	}
	return d, nil
}

func (d declarations) add(block *ast.GenDecl) {
	var constants []constant
	for _, spec := range block.Specs {
		switch spec := spec.(type) {
		case *ast.TypeSpec:
			spec.Doc = cmp.Or(spec.Doc, block.Doc)
			d.types[spec.Name.Name] = spec
		case *ast.ValueSpec:
			if block.Tok == token.CONST && len(spec.Values) == 1 {
				constants = append(constants, constant{stringValue(spec.Values[0]), prose(spec.Comment)})
			}
		}
	}
	if len(constants) > 0 {
		first := block.Specs[0].(*ast.ValueSpec)
		d.constants[first.Names[0].Name] = constants
		if t, ok := first.Type.(*ast.Ident); ok {
			d.constants[t.Name] = append(d.constants[t.Name], constants...)
		}
	}
}

// fields lists the members of a struct type, including those of embedded structs.
func (d declarations) fields(name string) (fields []field) {
	spec := d.types[name]
	if spec == nil {
		return nil
	}
	structure, ok := spec.Type.(*ast.StructType)
	if !ok {
		return nil
	}
	for _, f := range structure.Fields.List {
		if embedded, ok := f.Type.(*ast.Ident); ok && f.Names == nil && f.Tag == nil {
			fields = append(fields, d.fields(embedded.Name)...)
			continue
		}
		tag := reflect.StructTag(stringValue(f.Tag))
		key, flags, _ := strings.Cut(tag.Get("json"), ",")
		if key == "" || key == "-" {
			continue
		}
		o := options{}
		for option := range strings.FieldsSeq(tag.Get("schema")) {
			name, value, _ := strings.Cut(option, "=")
			o[name] = value
		}
		fields = append(fields, field{key, prose(cmp.Or(f.Doc, f.Comment)), f.Type, strings.Contains(flags, "omit"), o})
	}
	return fields
}

// stringValue returns "" for anything but a string literal.
func stringValue(e ast.Expr) string {
	literal, _ := e.(*ast.BasicLit)
	if literal == nil {
		return ""
	}
	value, _ := strconv.Unquote(literal.Value)
	return value
}

// prose returns the first paragraph of a comment as one line.
func prose(comment *ast.CommentGroup) string {
	first, _, _ := strings.Cut(comment.Text(), "\n\n")
	return strings.Join(strings.Fields(first), " ")
}
