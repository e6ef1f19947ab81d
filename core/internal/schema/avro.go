package schema

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/avro"

	"github.com/wasmill/wasmill/core/internal/schema/jsondoc"
)

type avroKind uint8

const (
	avroNull avroKind = iota
	avroBoolean
	avroInt
	avroLong
	avroFloat
	avroDouble
	avroString
	avroBytes
	avroFixed
	avroEnum
	avroArray
	avroMap
	avroRecord
	avroUnion
)

var avroKinds = []string{
	"null", "boolean", "int", "long", "float", "double", "string", "bytes", "fixed", "enum", "array", "map", "record",
	"union",
}

// maxDecimalDigits bounds the arithmetic on decimals. Wider ones are treated as bytes.
const maxDecimalDigits = 1000

// avroType is a node of a schema with its references resolved. The library's decoder is not used for values, because it
// does not tell which bytes a field came from.
type avroType struct {
	kind             avroKind
	size             int // fixed
	precision, scale int // a decimal has a precision
	symbols          []string
	positions        map[string]int // of symbols or fields
	fields           []avroField
	items            *avroType // array and map
	branches         []*avroType
}

type avroField struct {
	name     string
	key      string // in quotes
	typ      *avroType
	fallback jsondoc.Value // replaces a removed field; zero if it is required
}

type avroFormat struct {
	parsed *avro.Schema
	root   *avroType
}

func compileAvro(source Source) (*Schema, error) {
	s, err := jsonForms(source.Text)
	if err != nil {
		return nil, err
	}
	var cache avro.SchemaCache
	for _, i := range source.Imports {
		if _, err := cache.Parse(i.Text); err != nil {
			return nil, fmt.Errorf("reference %.255q: %w", i.Name, err)
		}
	}
	parsed, err := cache.Parse(source.Text)
	if err != nil {
		return nil, err
	}
	b := avroBuilder{named: map[string]*avroType{}, defined: map[string]bool{}, identity: parsed.Canonical()}
	f := &avroFormat{parsed: parsed, root: b.build(parsed.Root(), "")}
	finite := map[*avroType]bool{}
	for name, t := range b.named {
		if !b.defined[name] {
			return nil, fmt.Errorf("type %.255q is not defined; define it before its first use", name)
		}
		if !t.isFinite(finite) {
			return nil, fmt.Errorf("record %.255q is infinitely recursive; make the recursive field optional", name)
		}
	}
	s.format, s.identity = f, b.identity
	return s, nil
}

// isFinite reports whether no record contains itself unconditionally.
func (t *avroType) isFinite(known map[*avroType]bool) bool {
	if finite, seen := known[t]; seen || t.kind != avroRecord {
		return finite || !seen
	}
	known[t] = false
	known[t] = !slices.ContainsFunc(t.fields, func(f avroField) bool { return !f.typ.isFinite(known) })
	return known[t]
}

type avroBuilder struct {
	named    map[string]*avroType
	defined  map[string]bool
	identity []byte // the canonical form, then the attributes that it omits
}

func (b *avroBuilder) build(n *avro.SchemaNode, namespace string) *avroType {
	kind := slices.Index(avroKinds, n.Type)
	if n.Type == "error" {
		kind = int(avroRecord)
	}
	if kind < 0 {
		if !strings.Contains(n.Type, ".") && b.defined[n.Type] && !b.defined[fullName(n.Type, namespace)] {
			namespace = ""
		}
		return b.lookup(fullName(n.Type, namespace))
	}
	b.identity = fmt.Appendf(b.identity, "\n%q %d %d %q %q %q %#v",
		n.LogicalType, n.Precision, n.Scale, n.Aliases, n.Doc, n.EnumDefault, n.Props)
	t := new(avroType)
	if k := avroKind(kind); k == avroRecord || k == avroEnum || k == avroFixed {
		name := fullName(n.Name, n.Namespace)
		t, b.defined[name] = b.lookup(name), true
		namespace = name[:max(0, strings.LastIndex(name, "."))]
	}
	*t = avroType{kind: avroKind(kind), size: n.Size}
	if n.LogicalType == "decimal" && n.Precision <= maxDecimalDigits {
		t.precision, t.scale = n.Precision, n.Scale
	}
	switch t.kind {
	case avroArray:
		t.items = b.build(n.Items, namespace)
	case avroMap:
		t.items = b.build(n.Values, namespace)
	case avroUnion:
		for i := range n.Branches {
			t.branches = append(t.branches, b.build(&n.Branches[i], namespace))
		}
	case avroEnum:
		t.symbols, t.positions = n.Symbols, map[string]int{}
		for i, symbol := range n.Symbols {
			t.positions[symbol] = i
		}
	case avroRecord:
		t.positions = map[string]int{}
		for i := range n.Fields {
			t.fields, t.positions[n.Fields[i].Name] = append(t.fields, b.field(&n.Fields[i], namespace)), i
		}
	default:
	}
	return t
}

func (b *avroBuilder) field(f *avro.SchemaField, namespace string) avroField {
	b.identity = fmt.Appendf(b.identity, "\n%t %#v %q %q %q %#v",
		f.HasDefault, f.Default, f.Aliases, f.Order, f.Doc, f.Props)
	field := avroField{name: f.Name, key: string(jsondoc.AppendString(nil, f.Name)), typ: b.build(&f.Type, namespace)}
	fallback := f.Default
	nullable := slices.ContainsFunc(field.typ.branches, func(t *avroType) bool { return t.kind == avroNull })
	if nullable {
		fallback = nil
	}
	if text, err := json.Marshal(fallback); err == nil && (nullable || f.HasDefault) {
		if doc := new(jsondoc.Doc); doc.Parse(text) == nil {
			field.fallback = doc.Root()
		}
	}
	return field
}

func (b *avroBuilder) lookup(name string) *avroType {
	if b.named[name] == nil {
		b.named[name] = &avroType{kind: avroRecord}
	}
	return b.named[name]
}

func fullName(name, namespace string) string {
	if namespace == "" || strings.Contains(name, ".") {
		return strings.TrimPrefix(name, ".")
	}
	return namespace + "." + name
}

func (f *avroFormat) reads(writer format) []string {
	if err := avro.CheckCompatibility(writer.(*avroFormat).parsed, f.parsed); err != nil {
		return []string{err.Error()}
	}
	return nil
}
